// What is known of one row that is read by its full primary key: of the row, and of the tombstones
// over it. Where rows are looked up one by one this stands for a PartitionSource of that row.
#pragma once

#include <optional>
#include <string_view>
#include <utility>

#include "data/partition.h"
#include "data/read.h"

namespace tholos::data {

struct RowState {
  // This many sources know the partition. If there is only one, the state is canonical.
  int sources = 0;
  Deletion partition_deletion;
  Deletion range_deletion;  // of the range tombstone over the row
  std::optional<Row> static_row;
  std::optional<Row> row;
  friend bool operator==(const RowState&, const RowState&) = default;
};

// Names one row. What it refers to outlives the lookup.
struct RowKey {
  const TableId& table;
  const DecoratedKey& partition;
  std::string_view clustering;
};

// What another source knows is added, by the merge law.
void MergeInto(RowState* into, RowState from);
// Drops what tombstones in it shadow.
void MakeCanonical(RowState* state);
// Bytes of memory, roughly.
size_t ApproximateBytes(const RowState& state);

// The answer to `command`, whose key is given, whose slices are the row's (or none, in a table
// without clustering columns) and which does not resume: what Collect would give of a source. The
// state is canonical.
ReadResult ReadOf(RowState state, const ReadCommand& command);

// Gives that row, and the tombstones over it, to what makes the result: a ResultWriter, or something with its calls.
template <typename Writer>
void AddRowState(RowState& state, const ReadCommand& command, Writer* writer) {
  if (state.sources == 0 || !command.key.has_value()) return;
  writer->BeginPartition({*command.key, state.partition_deletion, std::move(state.static_row)});
  std::string_view first;
  std::string_view last;
  if (!command.slices.empty()) {
    first = command.slices.front().lower;
    last = command.slices.front().upper;
  }
  if (command.reversed) std::swap(first, last);
  const bool in_range = !state.range_deletion.live();
  if (in_range && !writer->partition_ended()) writer->AddChange(first, state.range_deletion);
  if (state.row.has_value() && !writer->partition_ended()) writer->AddRow(*state.row);
  if (in_range && !writer->partition_ended() && !last.empty()) writer->AddChange(last, Deletion());
  writer->EndPartition();
}

}  // namespace tholos::data
