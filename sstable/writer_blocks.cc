// Blocks that come into a table as they stand in another one.
//
// Compressing and encoding are saved, looking is not: the filter is to know every partition, and the
// statistics are to be those of what is here.
#include <utility>

#include "base/check.h"
#include "base/status_macros.h"
#include "sstable/block_entry.h"
#include "sstable/entry.h"
#include "sstable/writer.h"

namespace tholos::sstable {

absl::Status SSTableWriter::AddBlock(const TakenBlock& block) {
  THOLOS_CHECK(!ended_ && data_.empty());
  std::string first_key;
  THOLOS_RETURN_IF_ERROR(NoteEntries(block.payload, &first_key));
  statistics_.raw_data_bytes += block.payload.size();
  if (block.stored.data.empty()) {
    EmitDataBlock(first_key, block.header, block.payload);
    return absl::OkStatus();
  }
  const BlockHandle handle = SealAgain(block.stored, options_.file_id, end(), &buffer_);
  AddIndexEntry(&page_, first_key, {handle, block.header});
  if (page_.bytes() >= options_.index_page_bytes) CloseIndexPage();
  return absl::OkStatus();
}

// entry_key_ is the last one of the block before.
absl::Status SSTableWriter::NoteEntries(std::string_view payload, std::string* first_key) {
  THOLOS_ASSIGN_OR_RETURN(std::string_view entries, EntriesOf(payload));
  const char* const end = entries.data() + entries.size();
  for (const char* at = entries.data(); at != end;) {
    const bool first = at == entries.data();
    EntryInPlace entry;
    if (!TakeCheckedEntry(at, end, first ? 0 : entry_key_.size(), &entry)) {
      return absl::DataLossError("malformed block: entry");
    }
    if (first) {
      if (entry.rest <= entry_key_.view()) return absl::DataLossError("blocks out of order");
      *first_key = entry.rest;
    }
    entry_key_.Replace(entry.shared, entry.rest);
    THOLOS_RETURN_IF_ERROR(NoteEntry(entry.value));
    at = entry.end;
  }
  return absl::OkStatus();
}

absl::Status SSTableWriter::NoteEntry(std::string_view value) {
  if (has_partition_ && IsRowOf(entry_key_.view(), prefix_)) {
    statistics_.AddClustering(entry_key_.view().substr(prefix_.size() + 1));
    THOLOS_RETURN_IF_ERROR(NoteRowEntry(value));
  } else {
    statistics_.AddFinalDeletion(in_effect_);
    THOLOS_RETURN_IF_ERROR(NoteHeader(value));
  }
  // As AddEntry counts.
  const size_t repeated = statistics_.open_bytes == 0 ? 0 : prefix_.size();
  statistics_.AddEntry(entry_key_.size() - repeated + value.size());
  return absl::OkStatus();
}

absl::Status SSTableWriter::NoteRowEntry(std::string_view value) {
  if (value.empty() || BeginsWithChange(value)) {
    THOLOS_ASSIGN_OR_RETURN(const RowEntry entry, DecodeRowEntry(value));
    // A block that begins inside a range tombstone repeats it.
    if (entry.change.has_value() && *entry.change != in_effect_) NoteChange(*entry.change);
    value = entry.row;
    if (value.empty()) return absl::OkStatus();
  }
  base::Reader in(value);
  const data::RowView row = data::TakeRowBodyView(&in);
  if (!in.AtEnd()) return absl::DataLossError("malformed row");
  statistics_.Add(row);
  if (marks_.has_value()) marks_->AddRow(entry_key_.view().substr(prefix_.size() + 1));
  return absl::OkStatus();
}

absl::Status SSTableWriter::NoteHeader(std::string_view value) {
  THOLOS_ASSIGN_OR_RETURN(const size_t length, PartitionPrefixLength(entry_key_.view()));
  const std::string_view prefix = entry_key_.view().substr(0, length);
  if (!IsHeaderOf(entry_key_.view(), prefix)) {
    return absl::DataLossError("a row without its partition's header");
  }
  if (has_partition_ && prefix <= prefix_) return absl::DataLossError("partitions out of order");
  prefix_ = prefix;
  has_partition_ = true;
  in_effect_ = data::Deletion();
  const bool is_bare = value == std::string_view(&kBareHeader, 1);
  if (is_bare) {
    if (statistics_.partitions == 0) {
      THOLOS_ASSIGN_OR_RETURN(statistics_.first_key, DecodePartitionPrefix(prefix_));
    }
    statistics_.AddBarePartition();
  } else {
    THOLOS_RETURN_IF_ERROR(DecodeHeader(value, &header_));
    THOLOS_ASSIGN_OR_RETURN(header_.key, DecodePartitionPrefix(prefix_));
    statistics_.Add(header_);
  }
  NoteKey(/*has_header=*/!is_bare);
  return absl::OkStatus();
}

}  // namespace tholos::sstable
