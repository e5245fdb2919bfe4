#include "sstable/compaction.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "base/async/loop.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "sstable/compaction/entry_merge.h"
#include "sstable/directory.h"
#include "sstable/reader.h"
#include "sstable/table_scan.h"
#include "sstable/writer.h"

namespace tholos::sstable {
namespace {

using base::Task;

constexpr uint64_t kOpenPartitionsMax = 2'000'000;
constexpr int kColdGroup = 0;
constexpr int kChangedGroup = 1;

class Compaction {
 public:
  Compaction(base::FileSystem& fs, CompactionOptions options)
      : fs_(fs),
        options_(std::move(options)),
        has_cold_inputs_(std::ranges::any_of(options_.inputs, &CompactionInput::cold)) {
    THOLOS_CHECK(!has_cold_inputs_ ||
                 (options_.sharding.count == 1 && options_.split_points.empty() &&
                  options_.file_bytes_max == 0));
    if (has_cold_inputs_) group_ = kColdGroup;
  }

  Task<absl::StatusOr<CompactionResult>> Run() {
    absl::Status status = co_await OpenInputs();
    if (status.ok()) status = co_await Merge();
    if (status.ok()) status = co_await FinishLast();
    while (status.ok() && !parked_.empty()) {
      Unpark(parked_.begin()->first);
      status = co_await FinishLast();
    }
    if (merge_ != nullptr) result_.newest_purged = merge_->newest_purged();
    merge_.reset();
    if (status.ok()) co_return std::move(result_);
    co_await RemoveOutputs();
    co_return status;
  }

 private:
  Task<absl::StatusOr<std::shared_ptr<SSTable>>> OpenInput(OpenOptions open) {
    if (options_.open_input == nullptr) co_return co_await SSTable::Open(fs_, std::move(open));
    THOLOS_CO_ASSIGN_OR_RETURN(auto file, co_await options_.open_input(open.generation));
    co_return co_await SSTable::Open(std::move(file), std::move(open));
  }

  Task<absl::Status> OpenInputs() {
    std::vector<std::unique_ptr<TableScan>> scans;
    for (const CompactionInput& wanted : options_.inputs) {
      OpenOptions open{.directory = options_.directory,
                       .generation = wanted.generation,
                       .written_as = wanted.written_as,
                       .table = options_.table,
                       .load_filter = false};
      THOLOS_CO_ASSIGN_OR_RETURN(std::shared_ptr<SSTable> input,
                                 co_await OpenInput(std::move(open)));
      const TableMetadata& metadata = input->metadata();
      result_.input_bytes += metadata.file_bytes;
      result_.input_rows += metadata.statistics.rows;
      const uint64_t filter_keys =
          metadata.statistics.partitions +
          (options_.partition_marks ? MarksAtMost(metadata.statistics) : 0);
      keys_left_ += filter_keys;
      if (wanted.cold) cold_keys_ += filter_keys;
      for (const TokenInterval& held : wanted.held) {
        scans.push_back(std::make_unique<TableScan>(input, held));
      }
      if (wanted.held.empty()) {
        scans.push_back(std::make_unique<TableScan>(input, TokenInterval::All()));
      }
      scan_is_cold_.resize(scans.size(), wanted.cold);
      newest_input_ = std::max(newest_input_, wanted.generation);
    }
    merge_ = std::make_unique<EntryMerge>(options_, std::move(scans));
    co_return absl::OkStatus();
  }

  Task<absl::Status> Merge() {
    using Pause = EntryMerge::Pause;
    THOLOS_CO_RETURN_IF_ERROR(co_await StartOutput());
    while (true) {
      THOLOS_CO_ASSIGN_OR_RETURN(const Pause pause, merge_->Run(*writer_));
      absl::Status status;
      switch (pause) {
        case Pause::kEnd:
          co_return absl::OkStatus();
        case Pause::kLoad:
          status = co_await merge_->LoadInputs();
          break;
        case Pause::kWriter:
          status = co_await merge_->TakeWriting();
          break;
        case Pause::kTurn:
          status = co_await Turn();
          break;
        case Pause::kPartition:
          if (HasGroups()) {
            const int group = GroupOfPartition();
            if (group != group_ || HoldsTooManyKeys()) status = co_await SwitchOutput(group);
          } else if (IsToBeSplit()) {
            status = co_await FinishOutput();
            if (status.ok()) status = co_await StartOutput();
          }
          break;
        case Pause::kFull:
          status = co_await GoOnInNext();
          break;
      }
      THOLOS_CO_RETURN_IF_ERROR(status);
    }
  }

  // The partitions of a group share outputs. It is a shard, or the cold partitions, or the others.
  bool HasGroups() const { return options_.sharding.count > 1 || has_cold_inputs_; }
  int GroupOfPartition() const {
    if (!has_cold_inputs_) return options_.sharding.ShardOf(merge_->partition_token());
    const auto is_cold = [this](size_t scan) -> bool { return scan_is_cold_[scan]; };
    return std::ranges::all_of(merge_->partition_inputs(), is_cold) ? kColdGroup : kChangedGroup;
  }

  // A writer that does not know its number of partitions keeps 8 bytes of each.
  bool HoldsTooManyKeys() const {
    return !has_cold_inputs_ && parked_partitions_ + writer_->partitions() >= kOpenPartitionsMax;
  }

  void Unpark(int group) {
    writer_ = std::move(parked_.extract(group).mapped());
    parked_partitions_ -= writer_->partitions();
  }

  Task<absl::Status> SwitchOutput(int group) {
    const bool crowded = HoldsTooManyKeys();
    const int previous = std::exchange(group_, group);
    if (previous < 0) co_return absl::OkStatus();
    parked_partitions_ += writer_->partitions();
    parked_[previous] = std::move(writer_);
    if (crowded) {
      Unpark(std::ranges::max_element(parked_, {}, [](const auto& of) {
               return of.second->partitions();
             })->first);
      THOLOS_CO_RETURN_IF_ERROR(co_await FinishOutput());
    }
    if (!parked_.contains(group)) co_return co_await StartOutput();
    Unpark(group);
    co_return absl::OkStatus();
  }

  bool IsToBeSplit() {
    const bool split = PassesSplitPoint(merge_->partition_token());
    return (split || writer_->bytes() >= options_.output_bytes_max) && writer_->partitions() > 0;
  }

  bool PassesSplitPoint(data::Token token) {
    const size_t before = next_split_;
    while (next_split_ < options_.split_points.size() &&
           options_.split_points[next_split_] <= token) {
      ++next_split_;
    }
    return next_split_ != before;
  }

  Task<absl::Status> GoOnInNext() {
    THOLOS_CO_RETURN_IF_ERROR(co_await merge_->Leave(*writer_));
    THOLOS_CO_RETURN_IF_ERROR(co_await FinishOutput());
    THOLOS_CO_RETURN_IF_ERROR(co_await StartOutput());
    co_return co_await merge_->GoOnIn(*writer_);
  }

  Task<absl::Status> Turn() {
    co_await base::Yield();
    if (options_.stop != nullptr && options_.stop->load(std::memory_order_relaxed)) {
      co_return absl::CancelledError("compaction was told to stop");
    }
    co_return absl::OkStatus();
  }

  Task<absl::Status> StartOutput() {
    const OutputId id = options_.next_output();
    THOLOS_CHECK(id.generation > newest_input_) << "generations grow";
    WriterOptions options{.directory = output_directory(),
                          .generation = id.generation,
                          .file_id = id.file_id,
                          .table = options_.table,
                          .compression = options_.compression,
                          .compression_level = options_.compression_level,
                          .dictionary_bytes = options_.dictionary_bytes,
                          .block_bytes = options_.block_bytes,
                          .clustering_bounds = options_.clustering_bounds,
                          .merged_expiry = options_.merged_expiry,
                          .partition_marks = options_.partition_marks};
    // The bound suits a single output only: each of many small files has few of the partitions.
    if (options_.file_bytes_max == 0 && !HasGroups()) options.partitions_max = keys_left_;
    if (has_cold_inputs_)
      options.partitions_max = group_ == kColdGroup ? cold_keys_ : keys_left_ - cold_keys_;
    if (options_.sharding.count > 4) options.write_bytes /= 4;
    THOLOS_CO_ASSIGN_OR_RETURN(writer_, co_await SSTableWriter::Create(fs_, std::move(options)));
    co_return absl::OkStatus();
  }

  Task<absl::Status> FinishOutput() {
    THOLOS_CO_ASSIGN_OR_RETURN(TableMetadata output, co_await writer_->Finish());
    writer_.reset();
    result_.output_bytes += output.file_bytes;
    result_.output_rows += output.statistics.rows;
    keys_left_ -= std::min(keys_left_, output.statistics.filter_keys());
    result_.outputs.push_back(std::move(output));
    co_return absl::OkStatus();
  }

  Task<absl::Status> FinishLast() {
    if (writer_->partitions() > 0) co_return co_await FinishOutput();
    co_await writer_->Abandon();
    writer_.reset();
    co_return absl::OkStatus();
  }

  Task<void> RemoveOutputs() {
    if (writer_ != nullptr) co_await writer_->Abandon();
    for (const auto& [group, writer] : parked_) co_await writer->Abandon();
    writer_.reset();
    for (const TableMetadata& output : result_.outputs) {
      (co_await RemoveTable(fs_, output_directory(), output.generation)).IgnoreError();
    }
    if (!result_.outputs.empty()) {
      (co_await fs_.SyncDirectory(output_directory())).IgnoreError();
    }
  }

  const std::string& output_directory() const {
    return options_.output_directory.empty() ? options_.directory : options_.output_directory;
  }

  base::FileSystem& fs_;
  const CompactionOptions options_;
  const bool has_cold_inputs_;
  std::vector<bool> scan_is_cold_;
  std::unique_ptr<EntryMerge> merge_;
  std::unique_ptr<SSTableWriter> writer_;
  int group_ = -1;                                        // of writer_
  std::map<int, std::unique_ptr<SSTableWriter>> parked_;  // the outputs of the other groups
  uint64_t parked_partitions_ = 0;
  CompactionResult result_;
  uint64_t keys_left_ = 0;  // the partitions and marks of the inputs, at most
  uint64_t cold_keys_ = 0;  // among those
  uint64_t newest_input_ = 0;
  size_t next_split_ = 0;
};

}  // namespace

TokenInterval ContentsOf(const TableMetadata& table) {
  return {table.statistics.first_key.token, table.statistics.last_key.token};
}

Task<absl::StatusOr<CompactionResult>> Compact(base::FileSystem& fs, CompactionOptions options) {
  Compaction compaction(fs, std::move(options));
  co_return co_await compaction.Run();
}

}  // namespace tholos::sstable
