// Results with decoded rows.
#include <utility>

#include "base/status_macros.h"
#include "data/result_limits.h"
#include "data/row_state.h"
#include "data/source.h"

namespace tholos::data {
namespace {

// It has the calls of ResultWriter.
class Collector {
 public:
  explicit Collector(const ReadCommand& command) : command_(command), limits_(command) {}

  void BeginPartition(PartitionHeader header) {
    const size_t left_out = PrepareRow(command_, &header.static_row);
    if (!limits_.BeginPartition(header.key, header.deletion, header.static_row, left_out))
      header.static_row.reset();
    partition_ = {std::move(header.key), header.deletion, std::move(header.static_row)};
  }
  void AddRow(Row& row) {
    const size_t left_out = PrepareRow(command_, &row);
    if (!row.IsEmpty() && limits_.TakeRow(row.clustering, ApproximateBytes(row), left_out,
                                          row.LiveAt(command_.now_seconds)))
      partition_.rows.push_back(std::move(row));
  }
  void AddChange(std::string_view at, const Deletion& deletion) {
    limits_.TakeChange(at, deletion);
  }
  bool partition_ended() const { return limits_.partition_ended(); }
  void EndPartition() {
    const bool has_header = !partition_.deletion.live() || partition_.static_row.has_value();
    if (limits_.EndPartition(has_header, &partition_.range_tombstones))
      partitions_.push_back(std::move(partition_));
  }
  bool full() const { return limits_.more(); }
  ReadResult Finish() {
    return {std::move(partitions_), limits_.more(), limits_.end(), limits_.needed(),
            limits_.omitted()};
  }

 private:
  const ReadCommand& command_;
  ResultLimits limits_;
  Partition partition_;
  std::vector<Partition> partitions_;
};

}  // namespace

base::Task<absl::StatusOr<ReadResult>> Collect(std::unique_ptr<PartitionSource> source,
                                               ReadCommand command) {
  Collector collector(command);
  while (!collector.full()) {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool has_partition, co_await source->NextPartition());
    if (!has_partition) break;
    collector.BeginPartition(source->partition());
    while (!collector.partition_ended()) {
      THOLOS_CO_ASSIGN_OR_RETURN(const Item item, co_await source->NextItem());
      if (item == Item::kEnd) break;
      if (item == Item::kRow) {
        collector.AddRow(source->row());
      } else {
        collector.AddChange(source->change().at, source->change().deletion);
      }
    }
    collector.EndPartition();
  }
  co_return collector.Finish();
}

ReadResult ReadOf(RowState state, const ReadCommand& command) {
  if (command.columns.has_value()) PrepareRow(command, &state.row);  // as in EncodedReadOf
  Collector collector(command);
  AddRowState(state, command, &collector);
  return collector.Finish();
}

}  // namespace tholos::data
