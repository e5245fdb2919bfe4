// Carries out one compaction of a table, step by step (sstable/compaction/steps.h).
//
// A merge that fails or is cancelled keeps the steps that it has installed. The rest of its inputs is compacted later.
#include <algorithm>
#include <functional>
#include <limits>
#include <utility>

#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "sstable/compaction/steps.h"
#include "storage/disk/disk_budget.h"
#include "storage/disk/snapshot_space.h"
#include "storage/table.h"

namespace tholos::storage {

using base::Task;

namespace {

// Outputs that will be larger learn a dictionary: it is 0.05 % of them.
constexpr uint64_t kDictionaryFromBytes = 64 << 20;
constexpr size_t kDictionaryBytes = 32 << 10;
constexpr absl::Duration kRoomPollInterval = absl::Milliseconds(20);
constexpr absl::Duration kRemovalTime = absl::Milliseconds(50);
constexpr absl::Duration kOldWritesPoll = absl::Milliseconds(1);
constexpr int kOldWritesPollsMax = 200;
constexpr absl::Duration kLinkedRetryDelay = absl::Seconds(10);
// Outputs of a more similar size would soon be merged again, and a smaller file costs little to rewrite.
constexpr uint64_t kColdFactor = 8;
constexpr uint64_t kColdBytesMin = 2 << 20;

}  // namespace

class Table::Merger {
 public:
  Merger(Table& table, sstable::CompactionPick pick, MergeKind kind, Merging& progress)
      : table_(table),
        pick_(std::move(pick)),
        kind_(kind),
        room_(*table.disk_),
        fs_(ThrottledFileSystem(table.disk_->files(DiskUse::kCompaction), table.deps_.throttle,
                                table.deps_.clock, &progress.read_bytes)) {}

  Task<absl::Status> Run() {
    THOLOS_CO_RETURN_IF_ERROR(co_await ReserveRoom());
    Rewritten rewritten{.seconds = table_.ExpiredBeforeSeconds()};
    for (const Part* part : Inputs()) {
      const sstable::TableMetadata& file = part->table->metadata();
      rewritten.in_vain =
          std::max(rewritten.in_vain, part->rewritten.value_or(Rewritten()).in_vain);
      total_.input_rows += static_cast<uint64_t>(static_cast<double>(part->bytes) /
                                                 static_cast<double>(file.file_bytes) *
                                                 static_cast<double>(file.statistics.rows));
    }
    if (pick_.prompted) cold_ = ColdInputs();
    for (const sstable::TokenInterval& tokens : sstable::StepsOf(pick_.split_points)) {
      const Step step = PlanStep(tokens);
      if (step.left.empty()) continue;
      THOLOS_CO_RETURN_IF_ERROR(co_await CheckSnapshots(step));
      const int64_t growth_before = growth_;
      absl::StatusOr<bool> installed = co_await RunStep(step, kind_ != MergeKind::kWithoutPurge);
      // Something old was written meanwhile. What purges nothing can always be installed.
      if (installed.ok() && !*installed) installed = co_await RunStep(step, /*purge=*/false);
      if (!installed.ok()) co_return installed.status();
      // Inputs are deleted in the background. The disk must not seem full until then.
      const DiskSpace space = table_.disk_->space();
      if (space.IsShort() && growth_before - std::max<int64_t>(0, growth_) > 2 * space.Unit())
        co_await base::SleepFor(kRemovalTime);
      room_.SetGrowth(growth_);
    }
    table_.NoteReplaced(pick_, total_);
    table_.NoteRewritten(pick_, total_, rewritten);
    if (pick_.prompted) table_.NotePurge(total_);
    table_.deps_.metrics.compactions.Add();
    table_.deps_.metrics.compaction_read_bytes.Add(pick_.bytes);
    co_return absl::OkStatus();
  }

 private:
  struct Step {
    std::vector<sstable::CompactionInput> inputs;
    std::vector<LiveTable> left;  // what the inputs hold afterwards
    // The output holds these. They include all that is read.
    sstable::TokenInterval tokens = {sstable::TokenInterval::All().last,
                                     sstable::TokenInterval::All().first};
    int64_t released_bytes = 0;
  };

  // They are valid until the next suspension.
  std::vector<const Part*> Inputs() const {
    std::vector<const Part*> inputs;
    for (const Part& part : table_.parts_)
      if (std::ranges::binary_search(pick_.generations, part.generation())) inputs.push_back(&part);
    return inputs;
  }

  // A queue whose live rows went back into a large file would have its next tombstones held back by that file, and reads would pay for
  // its rewrite again and again. So the partitions that small inputs have changed are kept out of it. Returns the large inputs.
  std::vector<uint64_t> ColdInputs() const {
    const auto density_of = [this](const Part* part) {
      return sstable::DensityOf(table_.CandidateOf(*part), table_.slice_, table_.strategy_);
    };
    double densest = 0;
    for (const Part* part : Inputs()) densest = std::max(densest, density_of(part));
    std::vector<uint64_t> cold;
    uint64_t cold_bytes = 0;
    uint64_t other_bytes = 0;
    for (const Part* part : Inputs()) {
      const bool is_cold = density_of(part) * kColdFactor > densest;
      if (is_cold) cold.push_back(part->generation());
      (is_cold ? cold_bytes : other_bytes) += part->bytes;
    }
    if (other_bytes == 0 || cold_bytes < std::max(kColdBytesMin, kColdFactor * other_bytes))
      return {};
    return cold;
  }

  // It is known only if all inputs have it, and they have it only where all nodes can read it.
  std::optional<int64_t> MergedExpiry() const {
    std::optional<int64_t> latest;
    for (const Part* part : Inputs()) {
      const std::optional<int64_t>& expiry = part->table->metadata().statistics.merged_expiry;
      if (!expiry.has_value()) return std::nullopt;
      latest = std::max(latest, expiry);
    }
    return latest;
  }

  absl::Status NoRoom(const absl::Status& why) const {
    return kind_ == MergeKind::kDue ? absl::CancelledError(why.message()) : why;
  }

  absl::Status CheckCancelled() const {
    return table_.cancel_compactions_ ? absl::CancelledError("compaction was told to stop")
                                      : absl::OkStatus();
  }

  // Waits while other compactions have the room.
  Task<absl::Status> ReserveRoom() {
    const uint64_t bytes = pick_.room_bytes * table_.DiskFactor();
    while (!room_.TryTake(bytes, pick_.freed_bytes > 0 || kind_ != MergeKind::kDue)) {
      co_await base::SleepFor(kRoomPollInterval);
      THOLOS_CO_RETURN_IF_ERROR(CheckCancelled());
      const DiskSpace space = table_.disk_->space();
      if (std::cmp_greater(bytes, space.CompactionRoomMax()) &&
          (space.reserved == 0 || kind_ == MergeKind::kDue))
        co_return NoRoom(table_.disk_->Refusal(DiskUse::kCompaction));
    }
    co_return absl::OkStatus();
  }

  // Inputs that a snapshot links free no space, so their outputs would use up the reserve for good.
  Task<absl::Status> CheckSnapshots(const Step& step) {
    if (table_.disk_->space().Room(DiskUse::kHint) > 0 || kind_ == MergeKind::kWithoutPurge)
      co_return absl::OkStatus();
    THOLOS_CO_ASSIGN_OR_RETURN(
        const LinkedSSTables linked,
        co_await FindLinkedSSTables(table_.deps_.fs, table_.files_->directory()));
    if (std::ranges::none_of(step.inputs,
                             [&](const auto& input) { return linked.contains(input.generation); }))
      co_return absl::OkStatus();
    table_.linked_.clear();
    for (const auto& [generation, path] : linked) table_.linked_.insert(generation);
    table_.linked_until_ = table_.deps_.clock.Now() + kLinkedRetryDelay;
    co_return NoRoom(absl::ResourceExhaustedError(
        base::StrCat("the disk has no space to compact ", table_.schema_->QualifiedName(),
                     " while snapshots or its backups/ directory hold its SSTables")));
  }

  Step PlanStep(const sstable::TokenInterval& tokens) const {
    Step step;
    for (const Part* part : Inputs()) {
      const sstable::TokenIntervals held = sstable::Intersection(part->live.held, tokens);
      sstable::TokenIntervals read = sstable::Intersection(held, part->contents);
      LiveTable left = part->live;
      left.held = sstable::Without(left.held, tokens);
      if (sstable::Intersection(left.held, part->contents).empty()) {
        left.held.clear();
        step.released_bytes += part->disk_bytes();
      }
      if (left.held.empty() || !read.empty()) step.left.push_back(std::move(left));
      if (read.empty()) continue;
      step.tokens = {std::min(step.tokens.first, held.front().first),
                     std::max(step.tokens.last, held.back().last)};
      step.inputs.push_back({part->generation(), part->live.written_as, std::move(read)});
      step.inputs.back().cold = std::ranges::count(cold_, part->generation()) > 0;
    }
    // A fragment is known by holding more than its contents, which its inputs need not do.
    if (!step.inputs.empty() && !pick_.split_points.empty()) {
      if (step.tokens.first > std::max(tokens.first, table_.slice_.first)) --step.tokens.first;
      if (step.tokens.last < std::min(tokens.last, table_.slice_.last)) ++step.tokens.last;
    }
    return step;
  }

  sstable::CompactionOptions OptionsFor(const Step& step, PurgeWatch* watch) const {
    sstable::CompactionOptions options = table_.OutputOptions();
    options.inputs = step.inputs;
    options.merged_expiry = MergedExpiry();
    if (watch != nullptr) {
      options.purgeable_before = [watch, tokens = step.tokens](const data::DecoratedKey& key) {
        THOLOS_CHECK(tokens.Contains(key.token)) << "a purge goes by the horizon of other tokens";
        return watch->PurgeableBefore(key);
      };
    }
    const data::DroppedCells& dropped = table_.dropped_cells();
    if (std::ranges::any_of(Inputs(),
                            [this](const Part* part) { return table_.MayHaveDroppedCells(*part); }))
      options.dropped = dropped;
    options.next_output = [next = std::move(options.next_output), dropped] {
      const sstable::OutputId id = next();
      return sstable::OutputId{id.generation, dropped.MarkFileId(id.file_id, id.generation)};
    };
    options.now_seconds = table_.ExpiredBeforeSeconds();
    options.gc_before_seconds = table_.GcBeforeSeconds(step.tokens);
    options.faults = table_.options_.faults;
    options.stop = &table_.cancel_compactions_;
    if (pick_.bytes / (pick_.split_points.size() + 1) >= kDictionaryFromBytes)
      options.dictionary_bytes = kDictionaryBytes;
    return options;
  }

  // False: what was purged could by now shadow something, and all is as before.
  Task<absl::StatusOr<bool>> RunStep(const Step& step, bool purge) {
    THOLOS_CO_RETURN_IF_ERROR(CheckCancelled());
    const auto watch = table_.purge_watches_.emplace(
        table_.purge_watches_.end(),
        PurgeWatch::Options{.views = table_.views_,
                            .shard = table_.options_.shard,
                            .inputs = pick_.generations,
                            .newest_of_inputs = table_.NewestOf(pick_.generations),
                            .expired_before_seconds = table_.ExpiredBeforeSeconds(),
                            .faults = table_.options_.faults});
    sstable::CompactionResult result;
    std::vector<Part> outputs;
    const absl::Status written =
        co_await WriteOutputs(step, purge ? &*watch : nullptr, &result, &outputs);
    std::optional<PurgeGuard::Installing> installing;
    if (written.ok()) installing.emplace(table_.purge_guard_, result.newest_purged);
    const bool installs = written.ok() && co_await IsSafe(*watch, result.newest_purged);
    table_.purge_watches_.erase(watch);
    if (installs) {
      THOLOS_CO_RETURN_IF_ERROR(co_await Install(step, std::move(outputs)));
      Count(step, result);
      co_return true;
    }
    installing.reset();
    outputs.clear();
    std::vector<uint64_t> generations(result.outputs.size());
    std::ranges::transform(result.outputs, generations.begin(),
                           &sstable::TableMetadata::generation);
    table_.ForgetIndexesOf(generations);
    co_await table_.files_->Discard(std::move(generations));
    if (!written.ok()) co_return written;
    table_.deps_.metrics.unsafe_purges.Add();
    co_return false;
  }

  // The guard holds back further old writes, so those that are under way soon reach the memtable and the watch.
  Task<bool> IsSafe(const PurgeWatch& watch, data::Timestamp newest_purged) const {
    for (int polls = 0; watch.IsSafe(newest_purged); ++polls) {
      if (newest_purged < table_.purge_guard_.min_timestamp_under_way()) co_return true;
      if (table_.adopting_.has_value() || polls == kOldWritesPollsMax) break;
      co_await base::SleepFor(kOldWritesPoll);
    }
    co_return false;
  }

  // After an error, `result` names the files that are left.
  Task<absl::Status> WriteOutputs(const Step& step, PurgeWatch* watch,
                                  sstable::CompactionResult* result, std::vector<Part>* outputs) {
    if (step.inputs.empty()) co_return absl::OkStatus();
    // Index files of the inputs that earlier steps have released still take room.
    if (!total_.outputs.empty()) co_await table_.TidyIndexes();
    THOLOS_CO_ASSIGN_OR_RETURN(
        *result, co_await base::RunOn(table_.deps_.executor.background(),
                                      sstable::Compact(*fs_, OptionsFor(step, watch))));
    for (const sstable::TableMetadata& output : result->outputs) {
      THOLOS_CHECK(step.tokens.Contains(sstable::ContentsOf(output)));
      const LiveTable live =
          WrittenBy(table_.files_->layout(), table_.options_.shard, output.generation, step.tokens);
      THOLOS_CO_RETURN_IF_ERROR(
          co_await table_.BuildIndexesOf({live}, &table_.cancel_compactions_));
      THOLOS_CO_ASSIGN_OR_RETURN(Part part, co_await table_.OpenPart(live));
      outputs->push_back(std::move(part));
    }
    co_return absl::OkStatus();
  }

  Task<absl::Status> Install(const Step& step, std::vector<Part> outputs) {
    TableFiles::Change change{.shard = table_.options_.shard, .narrowed = step.left};
    if (table_.options_.faults.Has("inputs_released_early"))
      THOLOS_CO_RETURN_IF_ERROR(co_await table_.files_->Install(change));
    if (table_.options_.faults.Has("inputs_released_singly"))
      std::erase_if(change.narrowed, [](const LiveTable& left) { return !left.held.empty(); });
    for (const Part& output : outputs) change.fragments.push_back(output.live);
    THOLOS_CO_RETURN_IF_ERROR(co_await table_.files_->Install(std::move(change)));
    for (const LiveTable& left : step.left) table_.Narrow(left);
    for (Part& output : outputs) table_.Adopt(std::move(output));
    table_.Publish();
    co_return absl::OkStatus();
  }

  void Count(const Step& step, const sstable::CompactionResult& result) {
    total_.outputs.insert(total_.outputs.end(), result.outputs.begin(), result.outputs.end());
    total_.output_bytes += result.output_bytes;
    total_.output_rows += result.output_rows;
    total_.newest_purged = std::max(total_.newest_purged, result.newest_purged);
    growth_ += static_cast<int64_t>(result.output_bytes) - step.released_bytes;

    table_.deps_.metrics.compaction_written_bytes.Add(result.output_bytes);
  }

  Table& table_;
  const sstable::CompactionPick pick_;
  const MergeKind kind_;
  DiskBudget::Reservation room_;
  const std::unique_ptr<base::FileSystem> fs_;
  std::vector<uint64_t> cold_;  // generations
  sstable::CompactionResult total_;
  int64_t growth_ = 0;
};

Task<absl::Status> Table::Merge(sstable::CompactionPick pick, MergeKind kind) {
  std::ranges::sort(pick.generations);
  const auto merging = merging_.emplace(merging_.end());
  merging->first_input = pick.generations.front();
  merging->input_bytes = pick.bytes;
  Merger merger(*this, std::move(pick), kind, *merging);
  absl::Status status = co_await merger.Run();
  merging_.erase(merging);
  co_return status;
}

sstable::CompactionOptions Table::OutputOptions() {
  sstable::CompactionOptions options;
  options.directory = files_->directory();
  options.table = schema_->id;
  // File ids are drawn here: the random stream belongs to the shard.
  options.next_output = [files = files_, file_id = deps_.random.Next()]() mutable {
    return sstable::OutputId{files->NextGeneration(), file_id++};
  };
  options.block_bytes = compression_.block_bytes;
  options.clustering_bounds = true;
  options.partition_marks = WritesPartitionMarks();
  options.compression = compression_.algorithm;
  options.compression_level = compression_.level;
  return options;
}

}  // namespace tholos::storage
