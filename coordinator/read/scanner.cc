#include "coordinator/read/scanner.h"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "base/async/when_all.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/generations.h"
#include "coordinator/plan_again.h"
#include "coordinator/read/range_plan.h"
#include "coordinator/read/scan_lane.h"
#include "coordinator/read/scan_request.h"
#include "coordinator/requests.h"
#include "coordinator/trace.h"
#include "data/scan/aggregator.h"
#include "data/scan/partial.h"
#include "rpc/verbs/scan.h"

namespace tholos::coordinator {
namespace {

constexpr size_t kScanLanesMax = 64;
// Lanes whose results are in token order cover about this many steps together. That bounds the work that
// is lost when the page ends before them.
constexpr int64_t kScanPageStepsMax = 64;
// A replica that a spare could replace gets this long for a step.
constexpr absl::Duration kScanStepPatience = absl::Milliseconds(500);
constexpr data::Token kLastScanToken = std::numeric_limits<data::Token>::max();

// A lane holds its own result, and that of a step from each replica.
int64_t ScanLaneBytes(data::ScanOutput output) {
  if (output == data::ScanOutput::kTotal) return 256 << 10;
  return 4 * (output == data::ScanOutput::kByPartition ? data::kScanGroupBytes
                                                       : data::kScanResultBytesMax);
}

uint64_t TokensBetween(data::Token from, data::Token to) {
  return static_cast<uint64_t>(to) - static_cast<uint64_t>(from);
}

data::Token LastTokenOf(const data::TokenRange& range) {
  return range.end == data::kMinToken || range.end == range.start ? kLastScanToken : range.end;
}

}  // namespace

// One page of one generation of a table.
class Scanner::Run {
 public:
  Run(Scanner& owner, const ScanRequest& request, const data::TableId& table,
      const RequestOptions& options)
      : owner_(owner),
        shard_(owner.deps_.shard),
        request_(request),
        command_(request.command),
        options_(options),
        half_(shard_.clock.Now() + (options.deadline - shard_.clock.Now()) / 2) {
    command_.table = table;
  }

  // The first step runs alone, because it often completes the page. It also shows how dense groups are.
  base::Task<absl::StatusOr<ScanPage>> Page() {
    const data::TokenRange& range = command_.range;
    ScanLane all{range.start == range.end ? data::kMinToken : range.start, LastTokenOf(range)};
    if (const std::optional<data::Position>& after = request_.after; after.has_value()) {
      if (after->key.token > all.done) all.done = after->key.token - 1;
      if (!IsStartOfToken(*after) && all.done < all.last)
        THOLOS_CO_RETURN_IF_ERROR(co_await ReadRows(&all, all.done + 1, after));
    }
    const data::Token start = all.done;
    const base::MonotonicTime began = shard_.clock.Now();
    if (all.done < all.last) THOLOS_CO_RETURN_IF_ERROR(co_await Step(&all));
    if (MayGoOn(all)) THOLOS_CO_RETURN_IF_ERROR(co_await RunLanes(&all, Width(all, start, began)));
    if (all.done < all.last) all.page.next = StartOfToken(all.done + 1);
    co_return std::move(all.page);
  }

  // Groups by value have passed kScanResultBytesMax, so the page is incomplete.
  bool too_large() const { return too_large_; }

 private:
  using Answer = absl::StatusOr<data::ScanResult>;

  bool wants_rows() const { return command_.output == data::ScanOutput::kRows; }
  bool MayGoOn(const ScanLane& lane) const {
    return lane.done < lane.last && !lane.IsFull(command_) && !lane.page.read_until && !too_large_;
  }

  // The number of tokens for the lanes, judging by the first step, which began at `start` and `began`.
  // In token order they are those that probably hold the rest of the page and a quarter more, as far as
  // they can be scanned well within the time.
  uint64_t Width(const ScanLane& all, data::Token start, base::MonotonicTime began) const {
    const uint64_t rest = TokensBetween(all.done, all.last);
    if (!command_.is_in_token_order()) return rest;
    const base::MonotonicTime now = shard_.clock.Now();
    const int64_t steps = (half_ - now) / std::max(now - began, absl::Microseconds(1));
    const __uint128_t step = TokensBetween(start, all.done);
    __uint128_t width =
        step * static_cast<uint64_t>(std::clamp<int64_t>(steps, 1, kScanPageStepsMax));
    if (const uint64_t found = all.Found(); found > 0)
      width = std::min(width, (step / found + 1) * (command_.groups_max - found) * 5 / 4);
    return static_cast<uint64_t>(std::min<__uint128_t>(width, rest));
  }

  // Scans equal parts of the next `width` tokens at once. `all` gets them up to the first gap.
  base::Task<absl::Status> RunLanes(ScanLane* all, uint64_t width) {
    const size_t shards = static_cast<size_t>(owner_.deps_.shard_count) * nodes_;
    std::vector<base::Semaphore::Units> memory(1);
    while (memory.size() < std::min<uint64_t>({2 * shards, kScanLanesMax, width})) {
      base::Semaphore::Units units = owner_.memory_.TryAcquire(ScanLaneBytes(command_.output));
      if (!units) break;
      memory.push_back(std::move(units));
    }
    std::vector<ScanLane> lanes(memory.size());
    const auto border = [&](size_t i) {
      return static_cast<data::Token>(all->done + __int128{width} * i / lanes.size());
    };
    has_answer_ = wants_rows() || !all->page.groups.empty();
    std::vector<base::Task<absl::Status>> running;
    for (size_t i = 0; i < lanes.size(); ++i) {
      lanes[i] = {border(i), border(i + 1)};
      running.push_back(RunLane(&lanes[i], /*first=*/i == 0));
    }
    co_await base::WhenAll(std::move(running));
    THOLOS_CO_RETURN_IF_ERROR(error_);
    for (ScanLane& lane : lanes) {
      all->Append(command_, std::move(lane.page), lane.done);
      if (lane.done < lane.last) break;
    }
    co_return absl::OkStatus();
  }

  base::Task<absl::Status> RunLane(ScanLane* lane, bool first) {
    while (MayGoOn(*lane) && error_.ok() && lane->last <= useful_until_) {
      has_answer_ |= first && !lane->page.groups.empty();
      if (request_.paged && has_answer_ && shard_.clock.Now() >= half_) break;
      const absl::Status stepped = co_await Step(lane);
      error_.Update(stepped);
    }
    if (lane->done < lane->last) useful_until_ = std::min(useful_until_, lane->last);
    co_return error_;
  }

  // Advances the lane by one result on which enough replicas agree, or else by reading rows.
  base::Task<absl::Status> Step(ScanLane* lane) {
    if (shard_.clock.Now() >= shard_.work.last_deadline) co_return Stopping();
    if (base::StatementIsCancelled()) co_return CancelledRead(options_.consistency);
    data::ScanCommand command = command_;
    command.range = {lane->done, lane->last};
    const absl::StatusOr<ReplicaPlan> plan = PlanStep(&command.range);
    std::vector<data::ScanResult> results;
    if (plan.ok()) results = co_await AskEnough(*plan, &command);
    if (results.empty()) {
      if (!wants_rows()) co_return co_await ReadRows(lane, std::nullopt, std::nullopt);
      co_return LeaveToCaller(lane, command.range.end);
    }
    const auto end_of = [&](const auto& result) { return result.end.value_or(command.range.end); };
    const data::Token nearest = end_of(*std::ranges::min_element(results, {}, end_of));
    if (std::ranges::any_of(results, &data::ScanResult::too_large)) {
      too_large_ |= !wants_rows();
      co_return LeaveToCaller(lane, nearest);
    }
    const auto agrees = [&](const auto& result) { return Agree(result, results[0]); };
    if (!std::ranges::all_of(results, agrees)) {
      shard_.metrics.digest_mismatches.Add();
      if (options_.trace != nullptr)
        options_.trace->Add("the replicas disagree: scanning row by row");
      if (wants_rows()) co_return LeaveToCaller(lane, nearest);
      const data::Token furthest = end_of(*std::ranges::max_element(results, {}, end_of));
      results.clear();
      THOLOS_CO_RETURN_IF_ERROR(co_await ReadRows(lane, nearest, std::nullopt));
      if (shard_.options.faults.Has("scan_resumes_late")) lane->done = furthest;
      co_return absl::OkStatus();
    }
    owner_.steps_.Add();
    data::ScanResult& result = results[0];
    if (options_.trace != nullptr) {
      options_.trace->Add(
          base::StrCat(wants_rows() ? base::StrCat("filtered ", result.scanned_rows, " rows")
                                    : "aggregated the rows",
                       " and met ", result.tombstones, " tombstones in the tokens (", lane->done,
                       ", ", nearest, "]"));
    }
    Append(lane,
           {.groups = std::move(result.groups),
            .partitions = std::move(result.partitions),
            .scanned_rows = result.scanned_rows,
            .tombstones = result.tombstones},
           nearest);
    co_return absl::OkStatus();
  }

  void Append(ScanLane* lane, ScanPage part, data::Token done) {
    lane->Append(command_, std::move(part), done);
    too_large_ |= command_.output == data::ScanOutput::kByValue &&
                  data::ScanGroupsBytes(command_, lane->page.groups) > data::kScanResultBytesMax;
  }

  // The caller's own reads can end a page inside a partition, so their memory and time are bounded.
  absl::Status LeaveToCaller(ScanLane* lane, data::Token last) {
    owner_.fallbacks_.Add();
    lane->page.read_until = last;
    return absl::OkStatus();
  }

  // Equal aggregates prove nothing: two replicas that each lack another row have the same count.
  bool Agree(const data::ScanResult& a, const data::ScanResult& b) const {
    if (shard_.options.faults.Has("scan_results_compared")) {
      return data::EncodeScanResult({a.groups, a.end}) == data::EncodeScanResult({b.groups, b.end});
    }
    return a.digest == b.digest && a.end == b.end;
  }

  // Plans by the present ring, and cuts `range` where its replicas change.
  absl::StatusOr<ReplicaPlan> PlanStep(data::TokenRange* range) {
    const ring::ClusterState::Ptr state = shard_.cluster.holder.Get();
    THOLOS_ASSIGN_OR_RETURN(const std::string keyspace, KeyspaceOf(*state, command_.table));
    if (state != state_) {
      THOLOS_ASSIGN_OR_RETURN(ranges_, state->Ranges(keyspace));
      state_ = state;
      std::set<ring::NodeId> nodes;
      for (const auto& each : ranges_) nodes.insert(each.replicas.begin(), each.replicas.end());
      nodes_ = std::max<size_t>(1, nodes.size());
    }
    const std::vector<ring::RangeReplicas> pieces = RangePieces(ranges_, *range, std::nullopt);
    if (pieces.empty()) return absl::NotFoundError("the range has no replicas");
    range->end = LastTokenOf(pieces[0].range);
    ring::TokenReplicas replicas{.natural = pieces[0].replicas};
    for (const ring::NodeId& node : replicas.natural)
      replicas.datacenters.push_back(state->DatacenterOf(node));
    THOLOS_ASSIGN_OR_RETURN(const auto* strategy, state->StrategyOf(keyspace));
    const ConsistencyLevel level =
        shard_.options.faults.Has("scan_of_one") ? ConsistencyLevel::kOne : options_.consistency;
    return PlanReplicas(shard_.cluster, *state, *strategy, replicas, level, PlanRead);
  }

  // The results of as many replicas as the consistency level needs, or none. Replicas that failed
  // during this page are not asked again.
  base::Task<std::vector<data::ScanResult>> AskEnough(const ReplicaPlan& plan,
                                                      data::ScanCommand* command) {
    command->wants_digest = plan.required() > 1;
    std::vector<data::ScanResult> results;
    for (size_t attempt = 0; attempt < plan.targets.size(); ++attempt) {
      auto needs = plan.needs;
      std::vector<ring::NodeId> chosen;
      bool has_spare = false;
      for (const ReplicaPlan::Target& target : plan.targets) {
        if (target.group < 0 || failed_.contains(target.node)) continue;
        uint32_t& needed = needs[static_cast<size_t>(target.group)];
        has_spare |= needed == 0;
        if (needed == 0) continue;
        --needed;
        chosen.push_back(target.node);
      }
      if (chosen.size() < plan.required() || base::StatementIsCancelled()) break;
      Asking asking{.deadline = options_.deadline, .epoch = plan.epoch, .trace = options_.trace};
      // Half of the time is left for the ordinary reads of the caller.
      if (wants_rows()) asking.deadline = std::min<base::Deadline>(asking.deadline, half_);
      if (has_spare)
        asking.deadline = std::min(asking.deadline, shard_.clock.Now() + kScanStepPatience);
      std::vector<base::Task<Answer>> calls;
      calls.reserve(chosen.size());
      for (const ring::NodeId& node : chosen) calls.push_back(Ask(node, *command, asking));
      std::vector<Answer> answers = co_await base::WhenAll(std::move(calls));
      for (size_t i = 0; i < answers.size(); ++i) {
        if (answers[i].ok()) results.push_back(*std::move(answers[i]));
        // A replica that refuses an outdated plan has not failed.
        if (!answers[i].ok() && EpochOfRefusal(answers[i].status()) == 0) failed_.insert(chosen[i]);
      }
      if (results.size() == chosen.size()) break;
      results.clear();
    }
    co_return results;
  }

  base::Task<Answer> Ask(ring::NodeId node, const data::ScanCommand& command, Asking asking) {
    if (node == shard_.options.self) {
      co_return co_await shard_.replicas.own().Scan(
          command, {.deadline = asking.deadline, .epoch = asking.epoch});
    }
    THOLOS_CO_ASSIGN_OR_RETURN(
        const std::string bytes,
        co_await shard_.replicas.AskForAnswer(
            node, {rpc::kScanVerb, command.range.start + 1, data::EncodeScanCommand(command)},
            std::move(asking)));
    co_return data::DecodeScanResult(command, bytes);
  }

  // Advances the lane by ordinary reads, which reconcile and repair replicas, plan again and report
  // errors. It ends at `last`; without one, or if the lane is full, with the token at which a page ends.
  base::Task<absl::Status> ReadRows(ScanLane* lane, std::optional<data::Token> last,
                                    std::optional<data::Position> after) {
    owner_.fallbacks_.Add();
    data::ReadCommand read{.table = command_.table,
                           .range = {lane->done, last.value_or(lane->last)},
                           .after = std::move(after),
                           .now_seconds = command_.now_seconds};
    // Each row of a page may become a group.
    if (command_.output != data::ScanOutput::kTotal)
      read.row_limit /= 1 + command_.aggregates.size();
    while (true) {
      THOLOS_CO_ASSIGN_OR_RETURN(ReadPage page, co_await owner_.deps_.reader.Read(read, options_));
      co_await base::YieldIfDue();
      THOLOS_CO_RETURN_IF_ERROR(Aggregate(page, read.after, lane));
      if (!page.next.has_value() || too_large_) break;
      read.after = std::move(page.next);
      if (!last.has_value() || lane->IsFull(command_))
        read.range.end = std::clamp(read.after->key.token, read.range.start + 1, read.range.end);
    }
    lane->done = read.range.end;
    co_return absl::OkStatus();
  }

  absl::Status Aggregate(const ReadPage& page, const std::optional<data::Position>& after,
                         ScanLane* lane) {
    data::ScanAggregator aggregator(command_);
    for (const data::Partition& partition : page.partitions) {
      aggregator.BeginPartition(partition.key, partition.static_row);
      for (const data::Row& row : partition.rows)
        THOLOS_RETURN_IF_ERROR(aggregator.AddRow(row.clustering, row));
      const bool resumed = after && after->clustering && after->key == partition.key;
      if (!resumed) aggregator.EndPartition();
    }
    too_large_ |= aggregator.IsTooLarge();
    Append(lane, {.groups = aggregator.TakeGroups(), .tombstones = page.tombstones}, lane->done);
    return absl::OkStatus();
  }

  Scanner& owner_;
  ShardContext& shard_;
  const ScanRequest& request_;
  data::ScanCommand command_;
  const RequestOptions& options_;
  const base::MonotonicTime half_;
  ring::ClusterState::Ptr state_;
  std::vector<ring::RangeReplicas> ranges_;  // Of state_.
  size_t nodes_ = 1;
  std::set<ring::NodeId> failed_;
  // The page ends in the lane with this last token, if not before. Later lanes stop.
  data::Token useful_until_ = kLastScanToken;
  bool too_large_ = false;
  bool has_answer_ = false;  // The page will have a group, wherever the lanes stop.
  absl::Status error_;       // The first of any lane.
};

Scanner::Scanner(Deps deps)
    : deps_(deps),
      memory_(base::Semaphore::ByOwner{deps.shard.options.read_bytes_max}),
      steps_(deps.metrics.AddCounter("tholos_coordinator_scan_steps_total",
                                     "Token ranges that replicas filtered or aggregated",
                                     {{"shard", base::StrCat(deps.shard_index)}})),
      fallbacks_(deps.metrics.AddCounter("tholos_coordinator_scan_fallbacks_total",
                                         "Token ranges of such scans that were read row by row",
                                         {{"shard", base::StrCat(deps.shard_index)}})) {}

base::Task<absl::StatusOr<bool>> Scanner::Scan(const ScanRequest& request, RequestOptions options,
                                               ScanPage* page) {
  ShardContext& shard = deps_.shard;
  const base::Gate::Holder inside = shard.work.requests.Enter();
  const base::Semaphore::Units memory = memory_.TryAcquire(ScanLaneBytes(request.command.output));
  if (!inside || !memory || IsSerial(options.consistency)) co_return false;
  options.deadline = EffectiveDeadline(shard, options.deadline);
  const base::MonotonicTime start = shard.clock.Now();
  data::TableId table = request.command.table;
  absl::StatusOr<ScanPage> result;
  // A page that overlaps a TRUNCATE begins again, so it never adds old rows to new ones.
  for (int followed = 0; followed <= kTruncationsFollowedMax; ++followed) {
    Run run(*this, request, table, options);
    result = co_await run.Page();
    if (run.too_large()) co_return false;
    if (!FollowTruncation(shard.cluster, &table)) break;
  }
  // A failure was counted by the read that reported it.
  if (!result.ok()) co_return result.status();
  const absl::Duration took = shard.clock.Now() - start;
  shard.metrics.range_reads.Count(options.consistency, took, absl::OkStatus());
  NoteIfSlow(shard, {"range read", table, options.consistency, took, options.statement},
             absl::OkStatus());
  *page = *std::move(result);
  co_return true;
}

}  // namespace tholos::coordinator
