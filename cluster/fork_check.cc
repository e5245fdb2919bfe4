#include "cluster/fork_check.h"

#include <algorithm>
#include <tuple>

#include "base/async/when_all.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/uuid_coding.h"
#include "cluster/fresh_start.h"
#include "rpc/verbs/log_hash.h"

namespace tholos::cluster {
namespace {

constexpr absl::Duration kCompareTime = absl::Seconds(1);
constexpr absl::Duration kCompareInterval = absl::Seconds(3);
// A peer that is starting too gives no entries until it has made its own comparison.
constexpr absl::Duration kEarlyCatchUpTime = absl::Seconds(2);
constexpr absl::Duration kEarlyCatchUpPause = absl::Milliseconds(100);

bool IsOlder(const LogComparison* a, const LogComparison* b) {
  return std::tie(a->last, a->node) < std::tie(b->last, b->node);
}

}  // namespace

const LogComparison* PrevailingPeer(const LogComparison& self,
                                    const std::vector<LogComparison>& peers) {
  std::vector<const LogComparison*> theirs;
  for (const LogComparison& peer : peers)
    if (peer.differs) theirs.push_back(&peer);
  if (theirs.empty()) return nullptr;
  // A peer that agrees only up to an earlier epoch may have stopped before the fork.
  const uint64_t forked =
      std::ranges::min(theirs, {}, &LogComparison::compared_epoch)->compared_epoch;
  std::vector<const LogComparison*> ours = {&self};
  for (const LogComparison& peer : peers)
    if (!peer.differs && peer.compared_epoch >= forked) ours.push_back(&peer);
  const LogComparison* const newest = std::ranges::max(theirs, IsOlder);
  const bool gives_way = ours.size() == theirs.size()
                             ? IsOlder(std::ranges::max(ours, IsOlder), newest)
                             : ours.size() < theirs.size();
  return gives_way ? newest : nullptr;
}

ForkCheck::ForkCheck(Options options, Deps deps) : options_(std::move(options)), deps_(deps) {
  deps_.transport.Handle(rpc::kLogHashVerb,
                         [this](rpc::Incoming message) { return Answer(std::move(message)); });
}

std::vector<ForkCheck::Peer> ForkCheck::Peers() const {
  const Metadata& now = *deps_.metadata.metadata();
  std::vector<Peer> peers;
  if (!now.members.contains(options_.self) || options_.faults.Has("fork_unnoticed")) return peers;
  for (const auto& [id, member] : now.members)
    if (id != options_.self && !now.RemovesAsDead(id))
      peers.emplace_back(id, member.node.internode);
  return peers;
}

raft::Position ForkCheck::LastApplied() const {
  const uint64_t epoch = deps_.metadata.metadata()->epoch;
  return {deps_.metadata.log().raft().log().TermAt(epoch).value_or(0), epoch};
}

base::Task<absl::StatusOr<std::string>> ForkCheck::Answer(rpc::Incoming message) {
  base::Reader in(message.body);
  const raft::LogId log = base::TakeUuid(&in);
  const ring::NodeId sender = base::TakeUuid(&in);
  const uint64_t epoch = in.Varint();
  if (!in.ok()) co_return absl::DataLossError("malformed request for a hash of the metadata log");
  if (log != deps_.metadata.log().id())
    co_return absl::FailedPreconditionError("this node has another metadata log");
  const raft::Position last = LastApplied();
  std::string answer(options_.self.AsBytes());
  base::PutVarint(&answer, last.term);
  base::PutVarint(&answer, last.index);
  base::PutVarint(&answer, deps_.metadata.HashAt(std::min(epoch, last.index)).value_or(0));
  base::PutVarint(&answer, deps_.metadata.metadata()->members.contains(sender) ? 1 : 0);
  base::PutVarint(&answer, deps_.metadata.log().raft().log().TermAt(epoch + 1).value_or(0));
  co_return answer;
}

base::Task<std::optional<LogComparison>> ForkCheck::Compare(Peer peer) {
  const auto [term, epoch] = LastApplied();
  const raft::LogId log = deps_.metadata.log().id();
  std::string body = base::StrCat(log.AsBytes(), options_.self.AsBytes());
  base::PutVarint(&body, epoch);
  const auto answer = co_await deps_.transport.Call(
      {.to = peer.second, .verb = rpc::kLogHashVerb, .body = std::move(body)},
      deps_.clock.Now() + kCompareTime);
  if (!answer.ok() || log != deps_.metadata.log().id()) co_return std::nullopt;
  base::Reader in(*answer);
  LogComparison result{base::TakeUuid(&in), peer.second, {in.Varint(), in.Varint()}};
  const uint64_t theirs = in.Varint();
  result.lists_this_node = in.Varint() != 0;
  const uint64_t their_next_term = in.Varint();
  if (!in.ok() || result.node == options_.self) co_return std::nullopt;
  const uint64_t common = std::min(epoch, result.last.index);
  const uint64_t ours = deps_.metadata.HashAt(common).value_or(0);
  const bool has_hashes = ours != 0 && theirs != 0;
  // Other elections alone do no harm, unless the node that is behind cannot append the next entry. That needs no hash, which a node
  // lacks for the epochs before the snapshot that it has started from.
  const uint64_t our_next_term =
      deps_.metadata.log().raft().log().TermAt(common + 1).value_or(term);
  const bool is_stuck = (common < result.last.index &&
                         (their_next_term == 0 ? result.last.term : their_next_term) < term) ||
                        (common < epoch && our_next_term < result.last.term);
  if (!has_hashes && is_stuck && options_.faults.Has("stuck_fork_needs_hash")) co_return result;
  result.differs = is_stuck || (has_hashes && ours != theirs);
  if (has_hashes || is_stuck) result.compared_epoch = common;
  co_return result;
}

base::Task<std::vector<LogComparison>> ForkCheck::CompareAll() {
  std::vector<base::Task<std::optional<LogComparison>>> calls;
  for (Peer& peer : Peers()) calls.push_back(Compare(std::move(peer)));
  std::vector<LogComparison> all;
  for (std::optional<LogComparison>& one : co_await base::WhenAll(std::move(calls))) {
    // A replacement can answer for two members at one address.
    if (one.has_value() && std::ranges::count(all, one->node, &LogComparison::node) == 0)
      all.push_back(*std::move(one));
  }
  co_return all;
}

base::Task<absl::Status> ForkCheck::Judge(const std::vector<LogComparison>& peers) {
  const LogComparison* const peer =
      PrevailingPeer({.node = options_.self, .last = LastApplied()}, peers);
  if (peer == nullptr) co_return absl::OkStatus();
  const std::string address = peer->address.ToString();
  // Members that are silent or behind may have this node's history.
  const auto differing =
      static_cast<size_t>(std::ranges::count(peers, true, &LogComparison::differs));
  const bool is_final = 2 * differing > Peers().size() + 1;
  const std::string message = base::StrCat(
      "the metadata log has forked: at epoch ", peer->compared_epoch,
      " this node has another history than node ", address,
      ", because data directories were rolled back. ", is_final ? "" : kForkUndecided,
      peer->lists_this_node ? base::StrCat("Start it with its usual settings and `--replace ",
                                           options_.self.ToString(), " --seeds ", address,
                                           "`. It then moves its files to ",
                                           ForkedDirectory(options_.directory, options_.self),
                                           ", and streams its data from the other nodes")
                            : base::StrCat("That history does not have this node. Start it on an "
                                           "empty data directory with `--seeds ",
                                           address, "`"),
      ". Keep the old files: they may have the last copy of acknowledged writes "
      "(docs/runbooks/forked-metadata.md)");
  if (const absl::Status marked = co_await MarkForked(deps_.fs, options_.directory, message);
      !marked.ok())
    deps_.log.Warning("cluster",
                      base::StrCat("the data directory could not be marked: ", marked.message()));
  co_return absl::FailedPreconditionError(message);
}

base::Task<absl::Status> ForkCheck::CompareAtStart() {
  at_start_ = co_await CompareAll();
  co_return absl::OkStatus();
}

base::Task<absl::Status> ForkCheck::CheckAtStart() {
  std::vector<LogComparison> peers = std::exchange(at_start_, {});
  THOLOS_CO_RETURN_IF_ERROR(co_await Judge(peers));
  std::erase_if(peers,
                [](const LogComparison& peer) { return peer.differs || !peer.lists_this_node; });
  if (peers.empty() || options_.faults.Has("old_roles_after_start")) co_return absl::OkStatus();
  const LogComparison newest = std::ranges::max(peers, {}, &LogComparison::last);
  const base::Deadline deadline = deps_.clock.Now() + kEarlyCatchUpTime;
  // Without success the node catches up later, as after any absence.
  while (
      !(co_await deps_.metadata.log().CatchUp(newest.last.index, newest.address, deadline)).ok() &&
      deps_.clock.Now() < deadline)
    co_await base::SleepFor(kEarlyCatchUpPause);
  co_return absl::OkStatus();
}

void ForkCheck::Start(base::JobRunner& jobs) {
  jobs.Start({.name = "cluster.fork_check", .period = kCompareInterval},
             &ForkCheck::CompareWithNext, this, size_t{0});
}

base::Task<void> ForkCheck::CompareWithNext(size_t& turn, base::Job& job) {
  const std::vector<Peer> peers = Peers();
  if (peers.empty()) co_return;
  const std::optional<LogComparison> one = co_await Compare(peers[turn++ % peers.size()]);
  if (!one.has_value() || !one->differs) co_return;
  const absl::Status verdict = co_await Judge(co_await CompareAll());
  if (verdict.ok()) {
    deps_.log.Warning("cluster", base::StrCat("the metadata log of node ", one->address.ToString(),
                                              " has forked, and that node will stop"));
    co_return;
  }
  deps_.log.Error("cluster", base::ToStd(verdict.message()));
  if (options_.on_fatal_error != nullptr) options_.on_fatal_error(verdict);
  job.Finish();
}

}  // namespace tholos::cluster
