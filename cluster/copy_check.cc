#include "cluster/copy_check.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/async/when_all.h"
#include "base/needs_operator.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/sealed_file.h"
#include "gossip/message.h"
#include "rpc/verbs/copies.h"

namespace tholos::cluster {
namespace {

constexpr absl::Duration kIdentifyTimeout = absl::Seconds(1);
constexpr size_t kTurnsBetweenFormerChecks = 30;
constexpr absl::Duration kRefusalKept = absl::Milliseconds(200);
constexpr absl::Duration kIdleAdmissionKept = absl::Minutes(1);

SealedFile CopyMarker(const std::string& directory) {
  return {.path = CopyMarkerPath(directory), .magic = "THOLCOPY", .bytes_max = 64 << 10};
}

absl::Status CopyRefusal(const std::string& directory, const std::string& original) {
  return base::ForOperator(absl::FailedPreconditionError(
      base::StrCat(directory, " is a copy of a running node's data directory: ", original,
                   ". To start copies as a new cluster, give them another `cluster_name`, and set "
                   "`copy_of` to the old name. To move the node here, "
                   "stop it for good, copy its directory again, and remove ",
                   CopyMarkerPath(directory), " (docs/guides/copy-a-cluster.md)")));
}

}  // namespace

std::string CopyMarkerPath(const std::string& directory) { return directory + "/is-a-copy"; }

base::Task<absl::Status> CheckNoCopyMarker(base::FileSystem& fs, std::string directory) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto original, co_await ReadSealed(fs, CopyMarker(directory)));
  co_return original.has_value() ? CopyRefusal(directory, *original) : absl::OkStatus();
}

CopyCheck::CopyCheck(Options options, Deps deps)
    : options_(std::move(options)),
      deps_(deps),
      clock_(base::Loop::Current().clock()),
      self_(deps.gossiper.state().self()),
      warnings_(clock_, deps.log) {}

void CopyCheck::RegisterHandlers() {
  deps_.transport.Handle(rpc::kIdentifyVerb, std::bind_front(&CopyCheck::HandleIdentify, this));
  deps_.transport.Handle(rpc::kFindDuplicateVerb,
                         std::bind_front(&CopyCheck::HandleFindDuplicate, this));
}

// --- who runs where -------------------------------------------------------------------------------

ProcessIdentity CopyCheck::Self() const {
  return {deps_.metadata.log().id(), self_, options_.nonce, is_starting_};
}

std::optional<base::Endpoint> CopyCheck::RecordedAddress(const ring::NodeId& node) const {
  const auto& members = deps_.metadata.metadata()->members;
  if (!members.contains(node)) return std::nullopt;
  return members.at(node).node.internode;
}

bool CopyCheck::HasOwnLog(const ProcessIdentity& process) const {
  return process.log.IsNil() || process.log == deps_.metadata.log().id();
}

bool CopyCheck::RunsAs(const absl::StatusOr<ProcessIdentity>& found,
                       const ring::NodeId& node) const {
  return found.ok() && found->node == node && HasOwnLog(*found);
}

base::Task<absl::StatusOr<std::string>> CopyCheck::HandleIdentify(rpc::Incoming message) {
  base::Reader in(message.body);
  const uint64_t their_epoch = in.Varint();
  THOLOS_CO_RETURN_IF_ERROR(in.status("a request for the identity of a process"));
  const Metadata& now = *deps_.metadata.metadata();
  ProcessIdentity self = Self();
  self.epoch = now.epoch;
  self.log_hash = deps_.metadata.HashAt(std::min(now.epoch, their_epoch)).value_or(0);
  for (const auto& [id, member] : now.members) self.addresses[id] = member.node.internode;
  co_return Encode(self);
}

base::Task<absl::StatusOr<ProcessIdentity>> CopyCheck::Identify(base::Endpoint address) {
  if (address == deps_.transport.self()) co_return Self();
  std::string body;
  base::PutVarint(&body, deps_.metadata.metadata()->epoch);
  const auto response = co_await deps_.transport.Call(
      {.to = address, .verb = rpc::kIdentifyVerb, .body = std::move(body)},
      clock_.Now() + kIdentifyTimeout);
  if (!response.ok()) co_return response.status();
  co_return DecodeProcessIdentity(*response);
}

base::Task<Duplicate> CopyCheck::FindDuplicate(ProcessIdentity process, base::Endpoint address,
                                               bool is_newcomer) {
  const std::optional<base::Endpoint> recorded = RecordedAddress(process.node);
  if (!recorded.has_value() || !HasOwnLog(process)) co_return Duplicate();
  std::set<base::Endpoint> candidates = {*recorded};
  if (is_newcomer) candidates.insert(deps_.gossiper.AddressOf(process.node).value_or(*recorded));
  // A copy that has the original's settings too advertises the original's address.
  if (!process.is_starting) candidates.erase(address);
  Duplicate result;
  for (const base::Endpoint& candidate : candidates) {
    const absl::StatusOr<ProcessIdentity> found = co_await Identify(candidate);
    if (RunsAs(found, process.node) && found->nonce != process.nonce &&
        (!found->is_starting || (is_newcomer && candidate == *recorded)))
      co_return Duplicate{Duplicate::State::kRunning, candidate.ToString()};
    const bool is_silent =
        !found.ok() && (!absl::IsUnavailable(found.status()) || rpc::IsBrokenOff(found.status()));
    if (is_silent && candidate != address && deps_.gossiper.IsReachable(process.node) &&
        deps_.gossiper.AddressOf(process.node) == candidate)
      result = {Duplicate::State::kSilent, candidate.ToString()};
  }
  co_return result;
}

base::Task<absl::StatusOr<std::string>> CopyCheck::HandleFindDuplicate(rpc::Incoming message) {
  THOLOS_CO_ASSIGN_OR_RETURN(const ProcessIdentity process, DecodeProcessIdentity(message.body));
  co_return Encode(co_await FindDuplicate(process, message.from, process.is_starting));
}

// --- the peers' side ------------------------------------------------------------------------------

base::Task<absl::Status> CopyCheck::Admit(base::Endpoint peer, std::optional<ring::NodeId> node) {
  const Metadata& now = *deps_.metadata.metadata();
  const bool is_recorded = std::ranges::any_of(now.members, [&](const auto& member) {
    return member.second.node.internode == peer && member.first == node.value_or(member.first);
  });
  if (is_recorded || !now.members.contains(self_) || peer == deps_.transport.self() ||
      options_.faults.Has("copies_admitted"))
    return base::Task<absl::Status>::Ready(absl::OkStatus());
  return AdmitUnrecorded(std::move(peer), node);
}

base::Task<absl::Status> CopyCheck::AdmitUnrecorded(base::Endpoint peer,
                                                    std::optional<ring::NodeId> node) {
  std::erase_if(admissions_, [&](const auto& each) {
    const Admission& known = *each.second;
    return known.done.is_set() &&
           (known.expires <= clock_.Now() || known.recorded != RecordedAddress(known.node) ||
            (each.first == peer && known.node != node.value_or(known.node)));
  });
  const bool is_new = !admissions_.contains(peer);
  if (is_new && admissions_.size() >= gossip::kEndpointsMax)
    co_return absl::UnavailableError("too many unknown nodes are calling");
  if (is_new) admissions_[peer] = std::make_shared<Admission>();
  const std::shared_ptr<Admission> admission = admissions_.at(peer);
  if (is_new) {
    admission->verdict = co_await Examine(peer, admission.get());
    admission->expires = clock_.Now() + kRefusalKept;
    admission->done.Set();
  }
  co_await admission->done.Wait();
  if (admission->verdict.ok()) admission->expires = clock_.Now() + kIdleAdmissionKept;
  co_return admission->verdict;
}

base::Task<absl::Status> CopyCheck::Examine(base::Endpoint peer, Admission* admission) {
  const auto refuse = [&](std::string_view why) {
    const std::string message = base::StrCat("refused the node at ", peer.ToString(), ": ", why);
    warnings_.Warning("cluster", message);
    return absl::UnavailableError(message);
  };
  const uint64_t epoch = deps_.metadata.metadata()->epoch;
  const absl::StatusOr<ProcessIdentity> process = co_await Identify(peer);
  if (!process.ok())
    co_return absl::UnavailableError(base::StrCat(
        "the node at ", peer.ToString(), " is not identified yet: ", process.status().message()));
  admission->node = process->node;
  admission->recorded = RecordedAddress(process->node);
  if (!HasOwnLog(*process))
    co_return admission->recorded.has_value()
        ? refuse("it has the host id of a member, but belongs to another cluster")
        : absl::OkStatus();

  const Duplicate duplicate = co_await FindDuplicate(*process, peer, /*is_newcomer=*/true);
  if (duplicate.state == Duplicate::State::kRunning)
    co_return refuse("its data directory is a copy of that of the node at " + duplicate.address);
  if (duplicate.state == Duplicate::State::kSilent)
    co_return refuse("its earlier process at " + duplicate.address + " may still run");

  // Its own original is down, or it has none. It may still bring the log of a set of copies.
  const uint64_t own_hash = deps_.metadata.HashAt(std::min(epoch, process->epoch)).value_or(0);
  const bool has_forked = own_hash != 0 && process->log_hash != 0 && own_hash != process->log_hash;
  std::vector<base::Task<bool>> checks;
  for (const auto& [node, address] : process->addresses) {
    if (has_forked || process->epoch > epoch)
      checks.push_back(DisplacesRunningNode(node, address, process->epoch, has_forked));
  }
  if (std::ranges::count(co_await base::WhenAll(std::move(checks)), true) > 0)
    co_return refuse("it belongs to a set of copies of running nodes");
  co_return absl::OkStatus();
}

// A peer's log, which ends at `epoch`, has `node` at `claimed`.
base::Task<bool> CopyCheck::DisplacesRunningNode(ring::NodeId node, base::Endpoint claimed,
                                                 uint64_t epoch, bool has_forked) {
  const base::Endpoint recorded = RecordedAddress(node).value_or(claimed);
  if (recorded == claimed) co_return false;
  const auto original = co_await Identify(recorded);
  if (!RunsAs(original, node)) co_return false;
  const auto other = co_await Identify(claimed);
  if (RunsAs(other, node)) co_return other->nonce != original->nonce;
  // The node may have moved away and back. Then this cluster's leader has that entry too.
  co_return has_forked ||
      ((co_await deps_.metadata.log().ReadBarrier(clock_.Now() + kIdentifyTimeout)).ok() &&
       deps_.metadata.metadata()->epoch < epoch);
}

// --- the node's own side --------------------------------------------------------------------------

std::vector<base::Endpoint> CopyCheck::PeerAddresses(bool only_unreachable) const {
  const Metadata& now = *deps_.metadata.metadata();
  std::vector<base::Endpoint> peers;
  for (const auto& [id, member] : now.members) {
    if (id != self_ && member.node.internode != deps_.transport.self() && !now.RemovesAsDead(id) &&
        !(only_unreachable && deps_.gossiper.IsReachable(id)))
      peers.push_back(member.node.internode);
  }
  return peers;
}

// A peer without a usable response has no objection. It still makes its own check before it admits this node.
base::Task<Duplicate> CopyCheck::AskPeer(base::Endpoint peer, absl::Duration timeout) {
  const auto response = co_await deps_.transport.Call(
      {.to = std::move(peer), .verb = rpc::kFindDuplicateVerb, .body = Encode(Self())},
      clock_.Now() + timeout);
  co_return response.ok() ? DecodeDuplicate(*response).value_or(Duplicate()) : Duplicate();
}

base::Task<Duplicate> CopyCheck::FindOwnDuplicate(std::vector<base::Endpoint> peers) {
  const std::optional<base::Endpoint> recorded = RecordedAddress(self_);
  if (!recorded.has_value() || options_.faults.Has("copy_keeps_running")) co_return Duplicate();
  // After a move, a peer must have the time to find the old address silent.
  const absl::Duration timeout = kIdentifyTimeout * (*recorded == deps_.transport.self() ? 1 : 2);
  std::vector<base::Task<Duplicate>> searches;
  searches.push_back(FindDuplicate(Self(), deps_.transport.self(), is_starting_));
  for (base::Endpoint& peer : peers) searches.push_back(AskPeer(std::move(peer), timeout));
  co_return std::ranges::max(co_await base::WhenAll(std::move(searches)), {}, &Duplicate::state);
}

base::Task<absl::Status> CopyCheck::MarkAsCopy(std::string original) {
  original =
      base::StrCat("node ", self_.ToString(), " of the cluster \"",
                   deps_.metadata.metadata()->cluster_name, "\" was found running at ", original);
  if (const absl::Status marked =
          co_await WriteSealed(deps_.fs, CopyMarker(options_.directory), original);
      !marked.ok())
    deps_.log.Warning("cluster", base::StrCat("the data directory could not be marked as a copy: ",
                                              marked.message()));
  co_return CopyRefusal(options_.directory, original);
}

base::Task<absl::Status> CopyCheck::CheckAtStart() {
  if (RecordedAddress(self_) != deps_.transport.self()) moved_from_ = RecordedAddress(self_);
  while (true) {
    const Duplicate found = co_await FindOwnDuplicate(PeerAddresses(/*only_unreachable=*/false));
    if (found.state == Duplicate::State::kRunning) co_return co_await MarkAsCopy(found.address);
    if (found.state == Duplicate::State::kNone) break;
    warnings_.Warning(
        "cluster",
        base::StrCat("waiting until the other nodes find this node's earlier process at ",
                     found.address, " down"));
    co_await base::SleepFor(kRefusalKept);
  }
  is_starting_ = false;
  co_return absl::OkStatus();
}

// If a whole cluster was copied while it was unreachable, each side has a complete log, and neither can tell which is the copy.
base::Task<void> CopyCheck::WarnIfFormerProcessRuns() {
  if (!moved_from_.has_value()) co_return;
  const absl::StatusOr<ProcessIdentity> found = co_await Identify(*moved_from_);
  if (!RunsAs(found, self_) || found->nonce == options_.nonce || found->is_starting) co_return;
  deps_.log.Error("cluster",
                  base::StrCat("another process runs as this node at its former address ",
                               moved_from_->ToString(),
                               ". If this node is the copy, stop it, because it has the original's "
                               "backup schedule (docs/guides/copy-a-cluster.md)"));
}

// Members that refuse this node look unreachable to it, so a healthy cluster sends nothing here.
base::Task<void> CopyCheck::Run(base::Job& job) {
  std::vector<base::Endpoint> peers = PeerAddresses(/*only_unreachable=*/true);
  if (peers.size() > 1) peers = {peers[turns_ % peers.size()]};
  const Duplicate found = co_await FindOwnDuplicate(std::move(peers));
  if (found.state == Duplicate::State::kRunning) {
    job.Finish();
    co_return options_.on_fatal_error(co_await MarkAsCopy(found.address));
  }
  if (++turns_ % kTurnsBetweenFormerChecks == 0) co_await WarnIfFormerProcessRuns();
}

}  // namespace tholos::cluster
