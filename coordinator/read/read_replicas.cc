#include "coordinator/read/read_replicas.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "coordinator/read/agreed_page.h"
#include "coordinator/read/read_repair.h"
#include "coordinator/read/read_round.h"
#include "coordinator/read/repair_plan.h"
#include "coordinator/read/resolve.h"
#include "coordinator/trace.h"
#include "coordinator/views/entries.h"
#include "replica/unconfirmed_result.h"
#include "ring/features.h"

namespace tholos::coordinator {
namespace {

bool Agree(const std::vector<ReplicaAnswer>& answers) {
  return std::all_of(answers.begin(), answers.end(), [&](const ReplicaAnswer& answer) {
    return answer.digest == answers[0].digest;
  });
}

data::EncodedResult& DataOf(std::vector<ReplicaAnswer>& agreeing) {
  return *std::ranges::find_if(agreeing, [](const ReplicaAnswer& answer) {
            return answer.data.has_value();
          })->data;
}

// Those of `all` that are not in `without`.
std::vector<ReplicaPlan::Target> Others(const std::vector<ReplicaPlan::Target>& all,
                                        const std::vector<ReplicaAnswer>& without) {
  std::vector<ReplicaPlan::Target> others;
  for (const ReplicaPlan::Target& node : all) {
    const bool in = std::any_of(without.begin(), without.end(),
                                [&](const ReplicaAnswer& answer) { return answer.from == node; });
    if (!in) others.push_back(node);
  }
  return others;
}

// Whatever other replicas have of the omitted row is incomplete, and an empty row takes its place.
void MarkOmitted(ReadPage* page) {
  const data::Position& omitted = *page->next;
  if (page->partitions.empty() || page->partitions.back().key != omitted.key)
    page->partitions.push_back({.key = omitted.key});
  data::Partition& last = page->partitions.back();
  if (!omitted.clustering.has_value()) {
    last = {.key = omitted.key, .static_row = data::Row()};
    return;
  }
  if (!last.rows.empty() && last.rows.back().clustering == *omitted.clustering)
    last.rows.pop_back();
  last.rows.push_back({.clustering = *omitted.clustering});
}

// A read of one replica set as it goes through its rounds.
class ReplicaSetRead {
 public:
  // See ReadReplicas.
  static base::Task<absl::StatusOr<ReadPage>> Run(ShardContext& shard,
                                                  const data::ReadCommand& command,
                                                  ReplicaPlan plan, TablePolicy policy,
                                                  const RequestOptions& options) {
    ReplicaSetRead read(shard, command, std::move(plan), policy, options);
    const base::MonotonicTime start = shard.clock.Now();
    if (options.trace != nullptr) options.trace->Add("read needs " + read.plan_.ToString());
    while (true) {
      // 1. Data from one, digests from the others; agreement is the rule.
      auto answers = co_await read.FirstRound();
      if (!answers.ok()) co_return answers.status();
      Resolution resolution;
      if (Agree(*answers)) {
        data::EncodedResult& agreed = DataOf(*answers);
        if (read.MayPassOn(agreed)) co_return read.PassOn(std::move(agreed));
        resolution = read.ResolveAgreed(agreed);
      } else {
        THOLOS_CO_ASSIGN_OR_RETURN(resolution, co_await read.Reconcile(*std::move(answers)));
      }
      // From the beginning: an undecided static row would not be shown again.
      if (resolution.needed != 0) {
        co_return ReadPage{.tombstones = read.tombstones_,
                           .repaired = read.repaired_,
                           .needed = resolution.needed};
      }
      ReadPage page = read.Take(std::move(resolution));
      if (!page.partitions.empty() || !page.next.has_value() ||
          page.lacks != ReadPage::Lacks::kNothing)
        co_return page;
      const base::MonotonicTime half = start + (options.deadline - start) / 2;
      const bool enough = command.bytes_max < command.bytes_limit || shard.clock.Now() >= half ||
                          read.tombstones_ >= shard.options.page_tombstones_max;
      if (!read.undecided_.has_value() && enough) co_return page;
      read.GoOn(*std::move(page.next));
    }
  }

 private:
  ReplicaSetRead(ShardContext& shard, const data::ReadCommand& command, ReplicaPlan plan,
                 TablePolicy policy, const RequestOptions& options)
      : shard_(shard),
        command_(&command),
        plan_(std::move(plan)),
        policy_(policy),
        options_(options),
        rows_given_(command.after.has_value() && command.after->clustering.has_value()) {}

  ReadPage Take(Resolution resolution) {
    tombstones_ += CountTombstones(*command_, resolution.merged);
    for (const data::Partition& partition : resolution.merged)
      newest_ = std::max(newest_, replica::LargestTimestamp(partition));
    if (options_.with_removed) ShowRemovedEntries(command_->now_seconds, &resolution.merged);
    ReadPage page = PageOf(std::move(resolution));
    page.tombstones = tombstones_;
    page.repaired = repaired_;
    page.answer_bytes = answer_bytes_;
    page.newest = newest_;
    page.lacks = LackOf(page);
    return page;
  }

  // A round that went on behind the page would see later writes than the page has.
  ReadPage::Lacks LackOf(const ReadPage& page) const {
    using enum ReadPage::Lacks;
    if (!options_.isolated || !page.ends_inside_partition() || further_.has_value() ||
        page.live_rows() >= command_->row_limit ||
        page.tombstones >= shard_.options.page_tombstones_max)
      return kNothing;
    if (stopped_at_row_limit_) return kRows;
    const uint64_t wanted = page.empty() ? data::kIsolatedBytesMax : command_->bytes_limit;
    return std::min(command_->bytes_max, command_->bytes_limit) < wanted ? kBytes : kNothing;
  }

  // Another round, further on.
  void GoOn(data::Position next) {
    rows_given_ = rows_given_ && command_->after.has_value() && command_->after->key == next.key;
    if (!further_.has_value()) command_ = &further_.emplace(*command_);
    further_->after = std::move(next);
  }

  base::Task<absl::StatusOr<std::vector<ReplicaAnswer>>> FirstRound() {
    return ReadRound::Run(shard_, {.message = ReadMessage::Of(*command_, options_.background),
                                   .candidates = plan_.targets,
                                   .answers = {.needs = plan_.needs, .extra = AskedBeyond()},
                                   .level = options_.consistency,
                                   .deadline = options_.deadline,
                                   .epoch = plan_.epoch,
                                   .trace = options_.trace,
                                   .speculative_retry = policy_.speculative_retry});
  }

  bool MayPassOn(const data::EncodedResult& agreed) const {
    return IsPage(agreed) && !undecided_.has_value() &&
           (!options_.with_removed || agreed.tombstones == 0);
  }

  ReadPage PassOn(data::EncodedResult&& agreed) const {
    ReadPage page = PageOfAgreed(*command_, std::move(agreed), options_.encoded);
    page.tombstones += tombstones_;
    page.repaired = repaired_;
    page.answer_bytes = std::max(page.answer_bytes, answer_bytes_);
    page.newest = std::max(page.newest.value_or(newest_), newest_);
    page.lacks = LackOf(page);
    return page;
  }

  Resolution ResolveAgreed(const data::EncodedResult& agreed) {
    answer_bytes_ = std::max(answer_bytes_, agreed.counted_bytes);
    std::vector<data::ReadResult> one;
    one.push_back(agreed.Decode());
    return Resolve(*command_, std::move(one));
  }

  base::Task<absl::StatusOr<Resolution>> Reconcile(std::vector<ReplicaAnswer> answers) {
    shard_.metrics.digest_mismatches.Add();
    if (options_.trace != nullptr)
      options_.trace->Add("the replicas disagree: reading all data, to repair");
    const ReadMemory::Room for_all = shard_.reads.memory.Take(
        (static_cast<int64_t>(plan_.required()) - 1) * ReadMemory::ChargeOf(command_->bytes_max));
    data::ReadCommand whole = *command_;
    // A repair from reduced rows would write a part of a row, or a cell without its value.
    if (whole.columns.has_value() && !shard_.options.faults.Has("half_row_repaired")) {
      whole.columns.reset();
      for (ReplicaAnswer& answer : answers) answer.data.reset();
    }
    THOLOS_CO_RETURN_IF_ERROR(
        co_await FetchAllData(ReadMessage::Of(whole, options_.background), &answers));
    Resolution resolution = ResolveAnswers(answers);
    if (resolution.passes_partition_limit &&
        !shard_.options.faults.Has("partition_limits_trusted")) {
      whole.per_partition_limit = data::ReadCommand().per_partition_limit;
      for (ReplicaAnswer& answer : answers) answer.data.reset();
      THOLOS_CO_RETURN_IF_ERROR(
          co_await FetchAllData(ReadMessage::Of(std::move(whole), options_.background), &answers));
      resolution = ResolveAnswers(answers);
    }
    co_return co_await RepairFrom(std::move(resolution), std::move(answers));
  }

  // 2. Data from those that gave digests, or from spares in their place.
  base::Task<absl::Status> FetchAllData(std::shared_ptr<const ReadMessage> message,
                                        std::vector<ReplicaAnswer>* answers) {
    std::vector<ReplicaAnswer> with_data;
    std::vector<ReplicaPlan::Target> candidates;
    for (ReplicaAnswer& answer : *answers) {
      if (answer.data.has_value()) {
        with_data.push_back(std::move(answer));
      } else {
        candidates.push_back(answer.from);
      }
    }
    Progress needed(plan_.needs);
    std::vector<int> already;
    for (const ReplicaAnswer& answer : with_data) {
      already.push_back(answer.from.group);
      needed.Already(answer.from.group);
    }
    for (const ReplicaPlan::Target& spare : Others(plan_.targets, *answers))
      candidates.push_back(spare);
    *answers = std::move(with_data);
    if (needed.verdict() == Verdict::kEnough) co_return absl::OkStatus();
    auto more = co_await ReadRound::Run(shard_, {.message = std::move(message),
                                                 .candidates = std::move(candidates),
                                                 .answers = {plan_.needs, std::move(already), true},
                                                 .level = options_.consistency,
                                                 .deadline = options_.deadline,
                                                 .epoch = plan_.epoch,
                                                 .trace = options_.trace});
    if (!more.ok()) co_return more.status();
    for (ReplicaAnswer& answer : *more) answers->push_back(std::move(answer));
    co_return absl::OkStatus();
  }

  // 3. The merge law over them.
  Resolution ResolveAnswers(const std::vector<ReplicaAnswer>& answers) {
    std::vector<data::ReadResult> results;
    for (const ReplicaAnswer& answer : answers) {
      answer_bytes_ = std::max(answer_bytes_, answer.data->counted_bytes);
      stopped_at_row_limit_ |= answer.data->partitions.live_rows >= command_->row_limit;
      results.push_back(answer.data->Decode());
    }
    const base::SeededBugs& faults = shard_.options.faults;
    if (faults.Has("first_answer_wins")) results.resize(1);
    return Resolve(*command_, std::move(results), faults);
  }

  // 4. Whoever lacks something of the result gets it before the read answers.
  base::Task<absl::StatusOr<Resolution>> RepairFrom(Resolution resolution,
                                                    std::vector<ReplicaAnswer> answers) {
    if (shard_.options.faults.Has("repairs_skipped") || resolution.needed != 0)
      co_return resolution;

    ReadRepair repair{.table = command_->table,
                      .level = options_.consistency,
                      .deadline = options_.deadline,
                      .epoch = plan_.epoch,
                      .trace = options_.trace};
    for (ReplicaAnswer& answer : answers) {
      if (MayBeRolledBack(answer)) repair.sources.push_back(answer.from.node);
      const data::ReadResult has = answer.data->Decode();
      auto lacking = Lacking(*command_, resolution.merged, has);
      if (const data::TableSchema* table =
              shard_.cluster.state.Get()->schema().PeekTable(command_->table);
          table != nullptr && data::IsEntriesName(table->name))
        DropPurgedEntries(has, &lacking);
      if (lacking.empty()) {
        repair.up_to_date.push_back(answer.from);
      } else {
        repair.lacking.emplace_back(answer.from, std::move(lacking));
      }
      answer.data.reset();
    }
    if (repair.lacking.empty() || !(policy_.read_repair || options_.repair)) co_return resolution;
    for (const auto& [replica, updates] : repair.lacking) repaired_ += updates.size();
    // A replica that has everything is source enough, so a spare does not depend on the one that it replaces.
    if (!repair.up_to_date.empty())
      std::erase_if(repair.sources, [&repair](const ring::NodeId& source) {
        return source != repair.up_to_date.front().node;
      });
    repair.spares = Others(plan_.targets, answers);
    if (!repair.spares.empty()) repair.found = AsUpdates(*command_, resolution.merged);
    repair.needs = plan_.needs;
    THOLOS_CO_ASSIGN_OR_RETURN(
        std::vector<ReadRepair> repairs,
        PlanRepairs(shard_.cluster, *command_, resolution.merged, std::move(repair)));
    for (ReadRepair& each : repairs)
      THOLOS_CO_RETURN_IF_ERROR(co_await Repair(shard_, std::move(each)));
    co_return resolution;
  }

  // This node's own results have no mark, and asking it costs no message. A response can be older than the level in force here.
  bool MayBeRolledBack(const ReplicaAnswer& answer) const {
    return answer.data->unconfirmed || answer.from.node == shard_.options.self ||
           !results_are_marked_;
  }

  uint32_t AskedBeyond() const {
    return policy_.speculative_retry.kind() == SpeculativeRetry::Kind::kAlways ? 1 : 0;
  }

  ReadPage PageOf(Resolution resolution) {
    ReadPage page{.partitions = LiveOnly(*command_, std::move(resolution.merged), rows_given_),
                  .next = std::move(resolution.next)};
    TakeUpUndecided(&page);
    if (resolution.omitted) MarkOmitted(&page);
    SetUndecidedAside(&page);
    return page;
  }

  // The partition whose static row was seen in an earlier round comes first in this one.
  void TakeUpUndecided(ReadPage* page) {
    if (!undecided_.has_value()) return;
    data::Partition seen = *std::exchange(undecided_, std::nullopt);
    undecided_room_.Release();
    const bool present = !page->partitions.empty() && page->partitions.front().key == seen.key;
    if (!present)
      page->partitions.insert(page->partitions.begin(), std::move(seen));
    else if (!page->partitions.front().static_row.has_value())
      page->partitions.front().static_row = std::move(seen.static_row);
  }

  // A partition that the page ends in, with a static row alone so far: read on before anything is
  // said about it. What came before it is a page.
  void SetUndecidedAside(ReadPage* page) {
    const bool inside = page->next.has_value() && page->next->clustering.has_value() &&
                        !page->partitions.empty() && page->partitions.back().key == page->next->key;
    if (!inside || !page->partitions.back().rows.empty()) return;
    if (page->partitions.size() == 1) {
      undecided_ = std::move(page->partitions.back());
      page->partitions.pop_back();
      undecided_room_ =
          shard_.reads.memory.Take(static_cast<int64_t>(data::ApproximateBytes(*undecided_)));
      return;
    }
    page->partitions.pop_back();
    page->next = data::Position{page->partitions.back().key, std::nullopt};
  }

  ShardContext& shard_;
  const data::ReadCommand* command_;          // as it was given, or `further_`
  std::optional<data::ReadCommand> further_;  // since the second round
  const ReplicaPlan plan_;
  const TablePolicy policy_;
  const RequestOptions& options_;
  // Rows of the partition that the command's `after` lies in were given to the client.
  bool rows_given_;
  // Some replica did, whose rows the tombstones of others may cover.
  bool stopped_at_row_limit_ = false;
  const bool results_are_marked_ =
      feature::kUnconfirmedResults.IsOnAt(shard_.cluster.state.last()->transition().format_level);
  // Its static row is live, no live row of it was found so far, and the command's `after` lies in it.
  std::optional<data::Partition> undecided_;
  ReadMemory::Room undecided_room_;
  uint64_t answer_bytes_ = 0;
  uint64_t tombstones_ = 0;
  uint64_t repaired_ = 0;
  data::Timestamp newest_ = data::kNoTimestamp;
};

}  // namespace

base::Task<absl::StatusOr<ReadPage>> ReadReplicas(ShardContext& shard,
                                                  const data::ReadCommand& command,
                                                  ReplicaPlan plan, TablePolicy policy,
                                                  const RequestOptions& options) {
  return ReplicaSetRead::Run(shard, command, std::move(plan), policy, options);
}

}  // namespace tholos::coordinator
