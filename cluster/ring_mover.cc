#include "cluster/ring_mover.h"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "base/async/when_all.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/proposal_time.h"
#include "cluster/repair_notice.h"
#include "cluster/system_replication.h"
#include "gossip/health_notice.h"
#include "replica/decisions.h"
#include "replica/token_set.h"
#include "sstable/compaction/token_interval.h"
#include "storage/changes/change_logs.h"
#include "storage/disk/disk_budget.h"

namespace tholos::cluster {
namespace {

using ring::NodeStatus;

constexpr absl::Duration kRetryFirst = absl::Milliseconds(500);  // gossip has just begun
constexpr absl::Duration kRetryMax = absl::Seconds(3);
constexpr absl::Duration kLookInterval = absl::Seconds(1);
// A forced change goes on without a source that was away for so long. A node that has just started has heard
// of nobody yet.
constexpr absl::Duration kGivenUpAfter = absl::Seconds(10);

double WidthOf(const std::vector<data::TokenRange>& ranges) {
  double width = 0;
  for (const data::TokenRange& range : ranges) width += sstable::IntervalOf(range).width();
  return width / 0x1p64;
}

sstable::TokenIntervals TokensOfRanges(const std::vector<data::TokenRange>& ranges) {
  sstable::TokenIntervals tokens(ranges.size());
  std::ranges::transform(ranges, tokens.begin(), sstable::IntervalOf);
  return replica::Normalized(std::move(tokens));
}

// Parts of about that share of all tokens each.
std::vector<std::vector<data::TokenRange>> Cut(const std::vector<data::TokenRange>& ranges,
                                               double share) {
  std::vector<std::vector<data::TokenRange>> parts(1);
  double filled = 0;
  const auto add = [&](const sstable::TokenInterval& interval) {
    const double width = interval.width() / 0x1p64;
    if (filled > 0 && filled + width > share) {
      parts.emplace_back();
      filled = 0;
    }
    parts.back().push_back(sstable::RangeOf(interval));
    filled += width;
  };
  for (const data::TokenRange& range : ranges) {
    sstable::TokenInterval rest = sstable::IntervalOf(range);
    const auto count = static_cast<uint32_t>(rest.width() / 0x1p64 / share) + 1;
    for (const data::Token point : sstable::SplitPoints(rest, count)) {
      add({rest.first, point - 1});
      rest.first = point;
    }
    add(rest);
  }
  return parts;
}

std::string WithRemedy(const absl::Status& error) {
  return base::StrCat(base::ToStd(error.message()), ". Put that right, or run `tholos cancel`");
}

// Returns the replicas that drop the range afterwards, and whose place no other receiver takes.
ring::ReplicaSet LeavingSources(const Metadata& now, const ring::ClusterState& state,
                                const ring::Transfer& transfer) {
  if (transfer.keyspace == kExpendableKeyspace) return {};
  const ring::TokenReplicas& replicas = ring::ReplicasOf(state, transfer);
  ring::ReplicaSet leaving = replicas.leaving;
  if (transfer.replaced.has_value() && replicas.pending.size() >= leaving.size())
    leaving = {*transfer.replaced};
  std::erase_if(leaving, [&now](const ring::NodeId& node) { return now.RemovesAsDead(node); });
  return leaving;
}

// A node that has received its pending ranges stores these too.
double ShareHeldBy(const Metadata& now, const ring::ClusterState& state,
                   const std::string& keyspace, const ring::NodeId& node) {
  double share = state.Ownership(keyspace, node).value_or(1);
  if (!now.ring_change->received.contains(node)) return share;
  for (const ring::RangeReplicas& range :
       state.Ranges(keyspace).value_or(std::vector<ring::RangeReplicas>()))
    if (std::ranges::count(range.pending, node) > 0) share += WidthOf({range.range});
  return share;
}

using PrepareReport = std::function<void(uint64_t epoch, const absl::Status&)>;

base::Task<absl::Status> PrepareAndReport(RangeCleanup* cleanup,
                                          std::shared_ptr<PrepareReport> report, Metadata::Ptr next,
                                          std::function<void()> suspend) {
  absl::Status status = co_await cleanup->Prepare(next, std::move(suspend));
  (*report)(next->epoch, status);
  co_return status;
}

bool IsOldReplica(const ring::ClusterState& state, const ring::NodeId& node,
                  const data::TableId& table, const data::TokenRange& range) {
  const auto schema = state.schema().FindTable(table);
  return schema == nullptr ||
         std::ranges::count(
             state.ReplicasOf(schema->keyspace, range.end).value_or(ring::ReplicaSet()), node) > 0;
}

}  // namespace

// What the tasks of one round of fetching share.
struct RingMover::Work {
  uint64_t plan = 0;
  std::vector<Piece> pieces;
  size_t next = 0;
  int fetching = 0;  // tasks
  base::Event done;
  absl::Status status;
  const Piece* failed = nullptr;
};

RingMover::RingMover(RingMoverOptions options, Deps deps)
    : options_(std::move(options)),
      deps_(deps),
      moved_(deps.fs, options_.directory),
      cleanup_(options_.directory, self(),
               {deps.fs, deps.log, deps.engine, deps.fetcher, moved_, options_.faults,
                options_.on_loss}),
      bytes_left_(
          deps.metrics.AddGauge("tholos_ring_bytes_left",
                                "Estimated bytes of the ranges that are streamed to this node.")),
      bytes_received_(deps.metrics.AddCounter("tholos_ring_received_bytes_total",
                                              "Bytes that were streamed to this node.")),
      waiting_nodes_(deps.metrics.AddGauge("tholos_ring_waiting_nodes",
                                           "Nodes whose part in a ring change cannot go on.")),
      removals_due_(deps.metrics.AddGauge(
          "tholos_ring_removals_due",
          "Dead nodes whose time until remove_dead_after is running or over.")) {
  // What this node knew when it stopped: who was in and is no more has left, however soon it hears so.
  const auto member = metadata().members.find(self());
  entering_ =
      member == metadata().members.end() || member->second.node.status == NodeStatus::kJoining;
}

base::Task<absl::Status> RingMover::Open() {
  if (const absl::Status opened = co_await cleanup_.Open(deps_.cluster.metadata()); !opened.ok()) {
    co_return absl::UnavailableError(
        base::StrCat("the ranges that a ring change gives this node could not be cleaned up: ",
                     base::ToStd(opened.message())));
  }
  // A node that cannot put a change into force does not stream, so it tells by gossip why it waits.
  const auto report = [this, failed = false](uint64_t epoch, const absl::Status& status) mutable {
    if (!status.ok()) {
      told_ = RingProgress{.began = epoch, .waits_for = WithRemedy(status)}.Encode();
      deps_.gossiper.SetOwn(gossip::StateKey::kMoving, told_);
    }
    if (std::exchange(failed, !status.ok()) && status.ok()) TellProgress();
  };
  deps_.cluster.in_force().SetPrepare(
      std::bind_front(PrepareAndReport, &cleanup_, std::make_shared<PrepareReport>(report)));
  co_return absl::OkStatus();
}

void RingMover::Start() {
  deps_.cluster.in_force().Observe([this](uint64_t) { changed_.Pulse(); });
  deps_.cluster.schema().SetRoomCheck(std::bind_front(&RingMover::CheckRoom, this));
  jobs_.Start({.name = "ring.streaming",
               .is_bulk = true,
               .period = kLookInterval,
               .at_once = true,
               .trigger = &changed_,
               .retry = kRetryFirst,
               .retry_max = kRetryMax},
              &RingMover::Run, this);
  jobs_.Start({.name = "ring.admission", .period = kLookInterval / 2, .trigger = &changed_},
              &RingMover::AdmitThoseWhoWait, this);
  jobs_.Start({.name = "ring.balance", .period = kLookInterval}, &RingMover::KeepEven, this);
  jobs_.Start({.name = "ring.completion", .period = kLookInterval / 2, .trigger = &changed_},
              &RingMover::Settle, this);
  jobs_.Start({.name = "ring.outages", .period = kLookInterval}, &RingMover::WatchForOutages, this);
}

// The log is ahead of what is in force, so streaming stops before the cleanup for the next plan begins.
bool RingMover::GoesOn(uint64_t plan) const {
  const auto& change = deps_.cluster.log().metadata()->ring_change;
  return !jobs_.stopping() && change.has_value() && change->plan == plan && !change->switched;
}

base::Task<absl::Status> RingMover::WaitUntilIn() {
  while (!jobs_.stopping()) {
    const auto member = metadata().members.find(self());
    if (member == metadata().members.end()) {
      if (!entering_) co_return absl::OkStatus();
      co_return absl::FailedPreconditionError(
          base::StrCat("this node was not let in: the change of the ring was cancelled. To join "
                       "again, start with an empty directory instead of ",
                       options_.directory));
    }
    if (member->second.node.status != NodeStatus::kJoining) {
      entering_ = false;
      co_return absl::OkStatus();
    }
    (void)co_await changed_.WaitUntil(deps_.clock.Now() + kLookInterval);
  }
  co_return absl::UnavailableError("the node is stopping");
}

base::Task<absl::Status> RingMover::Run() {
  NoteWhoIsAway();
  if (metadata().founded() && !metadata().members.contains(self())) {
    // WaitUntilIn ends a node that was not let in.
    const bool rejoins = deps_.cluster.membership().is_rejoining() ||
                         deps_.cluster.log().metadata()->members.contains(self());
    if (!left_ && !entering_ && !rejoins) {
      left_ = true;
      deps_.log.Info("ring", "this node has left the cluster; its data is no longer needed");
      if (options_.on_left != nullptr) options_.on_left();
    }
    co_return absl::OkStatus();
  }
  if (metadata().IsToJoin(self())) {
    // Its tokens are chosen by its weight.
    absl::Status recorded = co_await RecordWeight();
    if (HasNewWeight(metadata())) co_return recorded;
    co_return co_await GetReadyToJoin();
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await Receive());
  co_return co_await DropWhatOthersKeep();
}

base::Task<absl::Status> RingMover::Receive() {
  const std::optional<RingChange> change = metadata().ring_change;
  if (progress_.began != 0 && (!change.has_value() || change->began != progress_.began)) {
    progress_ = {};
    TellProgress();
  }
  if (!change.has_value() || !GoesOn(change->plan) || change->received.contains(self()))
    co_return absl::OkStatus();
  const std::vector<ring::NodeId> receivers = ring::Receivers(*metadata().State());
  if (std::find(receivers.begin(), receivers.end(), self()) == receivers.end())
    co_return absl::OkStatus();
  co_await moved_.Load(change->began);
  if (progress_.began != change->began) {
    progress_ = {.began = change->began};
    fetching_since_ = deps_.clock.Now();
    deps_.log.Info("ring", base::StrCat(change->what, ": streaming this node's new ranges"));
    // A node that has just started finds its sources a moment later, which is no error.
    const auto is_new = [this](const auto& away) {
      return deps_.clock.Now() - away.second.since < kLookInterval;
    };
    while (std::ranges::any_of(away_since_, is_new) && co_await jobs_.Sleep(kLookInterval / 50))
      NoteWhoIsAway();
    if (!GoesOn(change->plan)) co_return absl::OkStatus();
  }
  const uint64_t bytes_before = progress_.bytes;
  absl::Status status = co_await FetchAll(*change);
  uint64_t plan = change->plan;
  const std::optional<RingChange> newest = deps_.cluster.log().metadata()->ring_change;
  if (options_.faults.Has("replanned_as_done") && newest.has_value() &&
      newest->began == change->began && !GoesOn(plan)) {
    plan = newest->plan;
    status = absl::OkStatus();
  }
  if (status.ok()) {
    streamed_change_ = change->began;
    const auto told =
        co_await deps_.cluster.log().Propose(Received{plan, self()}, deps_.clock.Now() + kProposal);
    status = told.status();
    if (told.ok()) {
      deps_.log.Info("ring",
                     base::StrCat("fetched ", progress_.bytes, " bytes in ",
                                  absl::FormatDuration(deps_.clock.Now() - fetching_since_)));
      (void)co_await deps_.cluster.in_force().Wait(*told, deps_.clock.Now() + kProposal);
    }
  }
  if (!status.ok() && GoesOn(change->plan)) {
    const bool passes = !absl::IsResourceExhausted(status) && !absl::IsDataLoss(status);
    std::string why = passes ? std::string(status.message()) : WithRemedy(status);
    if (absl::IsResourceExhausted(status) && deps_.disk.StarvesStreams())
      why =
          "compaction to make room on its disk. If it makes no progress, free some space, or run "
          "`tholos cancel`";
    if (why != progress_.waits_for && !awaited_neighbour_.has_value())
      deps_.log.Warning("ring", base::StrCat("streaming waits: ", why));
    progress_.waits_for = std::move(why);
    TellProgress();
    if (passes && (awaited_neighbour_.has_value() || progress_.bytes > bytes_before))
      co_return absl::OkStatus();
    co_return passes ? absl::UnavailableError(progress_.waits_for) : status;
  }
  const bool replanned = metadata().ring_change.has_value() && !metadata().ring_change->switched &&
                         metadata().ring_change->began == change->began;
  if (!GoesOn(change->plan) && !replanned) progress_ = {};
  TellProgress();
  co_return absl::OkStatus();
}

void RingMover::TellProgress() {
  if (progress_.bytes > counted_) bytes_received_.Add(progress_.bytes - counted_);
  counted_ = progress_.bytes;
  bytes_left_.Set(static_cast<int64_t>(progress_.bytes_expected -
                                       std::min(progress_.bytes_expected, progress_.bytes)));
  progress_.seconds =
      progress_.began == 0
          ? 0
          : static_cast<uint64_t>(absl::ToInt64Seconds(deps_.clock.Now() - fetching_since_));
  std::string told = progress_.began == 0 ? "" : progress_.Encode();
  if (told != std::exchange(told_, told))
    deps_.gossiper.SetOwn(gossip::StateKey::kMoving, std::move(told));
}

std::vector<RingMover::Part> RingMover::Parts() const {
  const Metadata::Ptr now = deps_.cluster.log().metadata();
  std::vector<Part> parts;
  std::map<ring::NodeId, std::string> waits = Waits(*now);
  std::set<ring::NodeId> nodes;
  if (now->ring_change.has_value()) nodes = now->ring_change->received;
  if (now->ring_change.has_value() && !now->ring_change->switched) {
    for (const ring::NodeId& node : ring::Receivers(*now->State())) nodes.insert(node);
  }
  for (const ring::NodeId& node : nodes) {
    Part& part = parts.emplace_back(Part{node, now->ring_change->received.contains(node)});
    const gossip::EndpointState* state = deps_.gossiper.state().Find(node);
    if (state != nullptr)
      part.progress = RingProgress::Decode(state->Get(gossip::StateKey::kMoving));
    // Until it begins to stream, a node's gossip still has its figures of an earlier change.
    if (part.progress.began < now->ring_change->began)
      part.progress = {.waits_for = std::move(part.progress.waits_for)};
    // What a dead receiver last told by gossip is out of date.
    if (part.done || (deps_.gossiper.IsAlive(node) && !RepairNotice::Of(state).holds_ring_change))
      continue;
    auto wait = waits.extract(node);
    part.progress.waits_for = wait.empty() ? "it cannot be reached" : std::move(wait.mapped());
  }
  for (auto& [node, why] : waits) parts.push_back({node, false, {.waits_for = std::move(why)}});
  return parts;
}

void RingMover::NoteWhoIsAway() {
  for (const auto& [id, member] : metadata().members) {
    if (deps_.gossiper.IsAlive(id)) {
      away_since_.erase(id);
    } else {
      Absence& absence =
          away_since_.try_emplace(id, deps_.clock.Now(), deps_.clock.Now()).first->second;
      if (HasWithdrawn(id)) absence.unreachable_since = deps_.clock.Now();
    }
  }
}

bool RingMover::HasWithdrawn(const ring::NodeId& node) const {
  return deps_.gossiper.IsReachable(node) &&
         gossip::HealthNotice::Of(deps_.gossiper.state().Find(node)).withdrawn;
}

// A node that has withdrawn still has its data, and may be back in seconds, also by a restart.
bool RingMover::IsGivenUp(const ring::NodeId& node) const {
  if (HasWithdrawn(node)) return false;
  const auto since = away_since_.find(node);
  return since != away_since_.end() &&
         deps_.clock.Now() - since->second.unreachable_since >= kGivenUpAfter;
}

absl::StatusOr<std::vector<ring::NodeId>> RingMover::SourcesOf(const Metadata& now,
                                                               const ring::ClusterState& state,
                                                               const ring::Transfer& transfer,
                                                               const Outages& outages) const {
  if (options_.faults.Has("stayer_for_all") && !transfer.others.empty() &&
      !outages.down.contains(transfer.others.back()))
    return std::vector{transfer.others.back()};
  StreamSources sources = ChooseSources(now, state, transfer, outages);
  if (options_.faults.Has("dropped_replicas_not_awaited") &&
      state.transition().replication_before.contains(transfer.keyspace))
    return std::move(sources.nodes);
  if (options_.faults.Has("one_source_enough") && !sources.nodes.empty())
    return std::vector{sources.nodes[0]};
  if (sources.missing.empty()) {
    // Beyond a quorum's writes, a leaving replica may have the last copy of others.
    for (const ring::NodeId& node : LeavingSources(now, state, transfer)) {
      if (options_.faults.Has("restoring_ignored")) break;
      if (!deps_.gossiper.IsAlive(node) && !outages.lasting.contains(node)) {
        return absl::UnavailableError(base::StrCat(
            "node ", now.members.at(node).node.internode.ToString(), " cannot be reached"));
      }
      if (!outages.down.contains(node) && std::ranges::count(sources.nodes, node) == 0)
        sources.nodes.push_back(node);
    }
    std::erase(sources.nodes, self());
    return std::move(sources.nodes);
  }
  if (sources.nodes.size() >= transfer.others_needed + transfer.far_needed) {
    return absl::UnavailableError(
        base::StrCat("node ", now.members.at(*sources.missing.begin()).node.internode.ToString(),
                     " cannot be reached, and may have the only copy of writes to keyspace ",
                     transfer.keyspace));
  }
  const bool far = std::ranges::any_of(
      transfer.far, [&](const ring::NodeId& node) { return sources.missing.contains(node); });
  return absl::UnavailableError(base::StrCat(
      "of the nodes that have data of keyspace ", transfer.keyspace, " only ", sources.nodes.size(),
      " can be reached, and ", transfer.others_needed + transfer.far_needed, " are needed",
      far ? ": one in another datacenter as well" : ""));
}

// A range may come from several sources. Only the first makes the table grow, because compaction merges the others into it.
base::Task<absl::StatusOr<std::vector<RingMover::Piece>>> RingMover::PlanPieces(
    Metadata::Ptr now, uint64_t* growth_bytes) {
  NoteWhoIsAway();
  const ring::ClusterState::Ptr state = now->State();
  const Outages outages = OutagesOf(*now);
  std::map<std::pair<ring::NodeId, data::TableId>, std::vector<data::TokenRange>> ranges;
  std::map<data::TableId, sstable::TokenIntervals> present;
  const std::vector<ring::Transfer> transfers = ring::TransfersTo(*state, self());
  // A new datacenter has a transfer from each of the others.
  std::map<std::pair<std::string, data::Token>, ring::ReplicaSet> covers;
  for (const ring::Transfer& transfer : transfers) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto sources, SourcesOf(*now, *state, transfer, outages));
    ring::ReplicaSet& cover = covers[{transfer.keyspace, transfer.range.end}];
    for (const ring::NodeId& source : sources)
      if (std::ranges::count(cover, source) == 0) cover.push_back(source);
  }
  RangesByCover remote;
  RangesByCover held;
  for (const ring::Transfer& transfer : transfers) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto sources, SourcesOf(*now, *state, transfer, outages));
    const ring::ReplicaSet& replicas = ring::ReplicasOf(*state, transfer).natural;
    const auto dead = std::ranges::count_if(replicas, [&](const auto& node) {
      return outages.down.contains(node) || now->RemovesAsDead(node);
    });
    for (const auto& table : state->schema().tables(transfer.keyspace)) {
      // Rows that watchers have received may be gone with a majority.
      if (2 * dead > std::ssize(replicas))
        THOLOS_CO_RETURN_IF_ERROR(co_await deps_.engine.change_logs().Mark(
            table->id, {.tokens = {sstable::IntervalOf(transfer.range)}}));
      if (std::ranges::count(replicas, self()) > 0)
        present[table->id] =
            replica::Union(present[table->id], {sstable::IntervalOf(transfer.range)});
      const ring::ReplicaSet& cover = covers.at({transfer.keyspace, transfer.range.end});
      if (!cover.empty() && CanCompare(*now, *state, transfer, *table, outages)) {
        held[{cover, table->id}].push_back(transfer.range);
        continue;
      }
      if (PlanRemote(*now, *state, transfer, table->id, cover, &remote)) continue;
      Outages damaged = outages;
      for (const ring::NodeId& source : sources)
        if (avoided_.contains({source, table->id})) damaged.down.insert(source);
      const bool avoids = damaged.down.size() > outages.down.size();
      for (const ring::NodeId& source :
           avoids ? SourcesOf(*now, *state, transfer, damaged).value_or(sources) : sources)
        ranges[{source, table->id}].push_back(transfer.range);
      if (options_.faults.Has("later_tables_skipped")) break;
    }
  }
  for (auto& [from, left] : ranges) {
    const sstable::TokenIntervals all = TokensOfRanges(left);
    left = moved_.Left({}, from.second, moved_.Left(from.first, from.second, std::move(left)));
    present[from.second] =
        replica::Union(present[from.second], replica::Minus(all, TokensOfRanges(left)));
  }
  // What is streamed at once must fit the room that a full disk keeps for streams.
  const storage::DiskSpace space = deps_.disk.space();
  const uint64_t piece_bytes =
      std::min<uint64_t>(options_.piece_bytes * deps_.executor.sharding().TransferScale(),
                         space.IsTight() ? space.Unit() / 4 : 2 * space.Unit());
  std::vector<Piece> uncut;
  for (auto& [from, left] : ranges) uncut.push_back({from.first, from.second, std::move(left)});
  for (auto& [from, left] : remote)
    uncut.push_back({from.first[0], from.second, std::move(left), 0, from.first});
  for (auto& [from, all] : held) {
    // A range has a transfer from each datacenter.
    all.erase(std::ranges::unique(all).begin(), all.end());
    uncut.push_back({.source = from.first[0],
                     .table = from.second,
                     .ranges = moved_.Left({}, from.second, std::move(all)),
                     .cover = from.first,
                     .held = true});
  }
  std::map<std::pair<ring::NodeId, data::TableId>, uint64_t> sizes;
  std::vector<Piece> pieces;
  for (const Piece& whole : uncut) {
    const ring::NodeId& source = whole.source;
    const data::TableId& table = whole.table;
    const std::vector<data::TokenRange>& left = whole.ranges;
    if (left.empty()) continue;
    const auto address = deps_.gossiper.AddressOf(source);
    if (!address.has_value())
      co_return absl::UnavailableError(base::StrCat("node ", source.ToString(), " is not known"));
    const auto [known, is_new] = sizes.try_emplace({source, table});
    absl::StatusOr<uint64_t> size = known->second;
    if (is_new) size = co_await deps_.fetcher.SizeOf(*address, table);
    // The table is gone, or the source is behind. The fetch makes it catch up, and tells which.
    if (absl::IsNotFound(size.status())) size = 0;
    if (!size.ok()) co_return size.status();
    known->second = *size;
    const auto schema = state->schema().FindTable(table);
    // Repair leaves Paxos state alone.
    const bool merges = whole.cover.size() > 1 && *size >= options_.merged_bytes_min &&
                        schema->name != replica::kDecisionsTable;
    const double stored = std::max(ShareHeldBy(*now, *state, schema->keyspace, source), 1e-9);
    const double bytes_per_share = static_cast<double>(*size) / stored;
    const double share =
        bytes_per_share < 1 ? 1 : static_cast<double>(piece_bytes) / bytes_per_share;
    const sstable::TokenIntervals fresh = replica::Minus(TokensOfRanges(left), present[table]);
    *growth_bytes += static_cast<uint64_t>(bytes_per_share * replica::ShareOf(fresh));
    present[table] = replica::Union(present[table], fresh);
    for (auto& part : Cut(left, std::clamp(share, 1e-6, 1.0))) {
      const auto bytes = static_cast<uint64_t>(whole.held ? 0 : bytes_per_share * WidthOf(part));
      pieces.push_back({source, table, std::move(part), bytes, whole.cover, merges, whole.held});
    }
  }
  co_return pieces;
}

base::Task<absl::Status> RingMover::FetchAll(const RingChange& change) {
  Work work;
  work.plan = change.plan;
  if (!GoesOn(work.plan)) co_return absl::CancelledError("the change is over, or another one now");
  if (std::exchange(avoided_plan_, work.plan) != work.plan) {
    avoided_.clear();
    failed_neighbours_.clear();
  }
  awaited_neighbour_.reset();
  if (options_.is_restoring() && !options_.faults.Has("restoring_ignored"))
    co_return absl::UnavailableError("it is restoring data that it has lost");
  uint64_t growth = 0;
  THOLOS_CO_ASSIGN_OR_RETURN(work.pieces, co_await PlanPieces(deps_.cluster.metadata(), &growth));
  const bool resumed = options_.faults.Has("resumed_as_done") && !moved_.empty();
  const bool moves = options_.faults.Has("moved_unfetched") && !change.tokens_after.empty();
  if (options_.faults.Has("received_unfetched") || resumed || moves) work.pieces.clear();
  if (options_.faults.Has("last_piece_skipped") && !work.pieces.empty()) {
    work.pieces.erase(
        std::max_element(work.pieces.begin(), work.pieces.end(),
                         [](const Piece& a, const Piece& b) { return a.bytes < b.bytes; }));
  }
  uint64_t expected = 0;
  for (const Piece& piece : work.pieces) expected += piece.bytes;
  progress_.bytes_expected = progress_.bytes + expected;
  TellProgress();
  const storage::DiskSpace space = deps_.disk.space();
  const int64_t room = space.LastingRoom() + space.reclaimable;
  if (std::cmp_greater(growth, room + space.Unit())) {
    co_return absl::ResourceExhaustedError(
        base::StrCat("about ", growth >> 20, " MiB are to come, and the disk has room for ",
                     room >> 20, " MiB"));
  }
  // From all sources side by side.
  std::map<ring::NodeId, size_t> places;
  std::vector<std::pair<size_t, Piece>> ordered;
  for (Piece& piece : work.pieces) {
    const size_t place = places[piece.source]++;
    ordered.emplace_back(place, std::move(piece));
  }
  std::stable_sort(ordered.begin(), ordered.end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  work.pieces.clear();
  for (auto& [place, piece] : ordered) work.pieces.push_back(std::move(piece));
  std::vector<base::Task<void>> fetching;
  work.fetching = options_.pieces_at_once;
  for (int i = 0; i < work.fetching; ++i) fetching.push_back(FetchPieces(&work));
  fetching.push_back(TellWhileFetching(&work));
  co_await base::WhenAll(std::move(fetching));
  if (work.failed != nullptr && GoesOn(work.plan)) co_await AvoidDamagedSource(work);
  if (!work.status.ok()) awaited_neighbour_.reset();
  if (awaited_neighbour_.has_value())
    co_return absl::UnavailableError(
        base::StrCat("node ", awaited_neighbour_->ToString(),
                     ", which streams from the other datacenter first"));
  co_return work.status;
}

// The repair also makes the source find damage that only this node has noticed.
base::Task<void> RingMover::AvoidDamagedSource(const Work& work) {
  const std::pair from(work.failed->source, work.failed->table);
  const bool restoring = RepairNotice::Of(deps_.gossiper.state().Find(from.first)).restoring;
  if (restoring || absl::IsDataLoss(work.status) || absl::IsFailedPrecondition(work.status))
    failed_neighbours_.insert(from.first);
  if (options_.repair == nullptr ||
      !(absl::IsDataLoss(work.status) || (restoring && !avoided_.contains(from))))
    co_return;
  std::vector<data::TokenRange> ranges;
  for (const Piece& piece : work.pieces) {
    if (piece.table == from.second &&
        (piece.source == from.first || std::ranges::count(piece.cover, from.first) > 0))
      ranges.insert(ranges.end(), piece.ranges.begin(), piece.ranges.end());
  }
  // If this fails, the change reports the error of the fetch, and tries both again.
  if ((co_await options_.repair(from.second, std::move(ranges), /*damaged=*/true, [&] {
        return !GoesOn(work.plan);
      })).ok())
    avoided_.insert(from);
}

base::Task<absl::Status> RingMover::FetchFrom(ring::NodeId source, const Piece& piece,
                                              uint64_t plan, bool copies) {
  const auto address = deps_.gossiper.AddressOf(source);
  if (!address.has_value())
    return base::Task<absl::Status>::Ready(
        absl::UnavailableError("the source is not known any more"));
  // A neighbour restores ranges that it has streamed only after the change, so it is not waited for (ring_remote.cc).
  const bool is_neighbour =
      !IsOldReplica(*metadata().State(), source, piece.table, piece.ranges.at(0));
  replica::RangeFetcher::Request request{
      .from = *address,
      .what = {{piece.table, base::StrCat(self().ToString(), ".", plan, ".", ++names_)},
               piece.ranges},
      .epoch = metadata().epoch,
      // Other replicas may be able to stream what a dead source cannot.
      .stop =
          [this, plan, source, is_neighbour] {
            return !GoesOn(plan) || IsGivenUp(source) ||
                   (is_neighbour && !failed_neighbours_.contains(source) &&
                    RepairNotice::Of(deps_.gossiper.state().Find(source)).restoring);
          },
      .received = &progress_.bytes,
      .rows = &progress_.rows,
      .source = source,
      .waits_for = &progress_.waits_for};
  return copies ? deps_.fetcher.Fetch(std::move(request))
                : deps_.fetcher.AwaitEarlierWrites(std::move(request));
}

base::Task<void> RingMover::FetchPieces(Work* work) {
  while (work->status.ok() && work->next < work->pieces.size()) {
    if (!GoesOn(work->plan)) {
      work->status = absl::CancelledError("the change is over, or another one now");
      break;
    }
    NoteWhoIsAway();
    Piece& piece = work->pieces[work->next++];
    auto fetch = piece.cover.empty() ? FetchFrom(piece.source, piece, work->plan)
                                     : FetchCover(&piece, work->plan);
    absl::Status status = co_await std::move(fetch);
    // A table that was dropped or truncated meanwhile needs nothing.
    if (deps_.cluster.log().metadata()->schema->FindTable(piece.table) == nullptr)
      status = absl::OkStatus();
    if (!GoesOn(work->plan))
      status = absl::CancelledError("the change is over, or another one now");
    if (status.ok())
      status = co_await moved_.Add(piece.cover.empty() ? piece.source : ring::NodeId(), piece.table,
                                   piece.ranges);
    if (status.ok()) {
      progress_.waits_for.clear();
      TellProgress();
    } else if (work->status.ok()) {
      work->status = std::move(status);
      work->failed = &piece;
    }
  }
  if (--work->fetching == 0) work->done.Set();
}

base::Task<void> RingMover::TellWhileFetching(Work* work) {
  while (!co_await work->done.WaitUntil(deps_.clock.Now() + kLookInterval)) TellProgress();
}

// After a change, not during one: what it takes away may yet be given back.
base::Task<absl::Status> RingMover::DropWhatOthersKeep() {
  const Metadata::Ptr now = deps_.cluster.metadata();
  if (std::exchange(cleanup_requested_, false)) tidied_ = 0;
  if (now->ring_change.has_value() || now->members_epoch == tidied_) co_return absl::OkStatus();
  const absl::Status status = co_await cleanup_.DropUnowned(now);
  if (status.ok()) tidied_ = now->members_epoch;
  co_return absl::IsAborted(status) ? absl::OkStatus() : base::Annotated("cleanup", status);
}

// What came when it was about to join before lacks all that was written since.
base::Task<absl::Status> RingMover::GetReadyToJoin() {
  const Metadata::Ptr now = deps_.cluster.metadata();
  if (progress_.began == now->members_epoch) co_return absl::OkStatus();
  absl::Status status = co_await moved_.Forget();
  if (status.ok()) status = co_await cleanup_.DropUnowned(now);
  if (absl::IsAborted(status)) co_return absl::OkStatus();
  if (!status.ok()) co_return base::Annotated("the cleanup of this node's former ranges", status);
  fetching_since_ = deps_.clock.Now();
  progress_ = {.began = now->members_epoch, .waits_for = "its turn"};
  TellProgress();
  co_return absl::OkStatus();
}

}  // namespace tholos::cluster
