#include "migrate/convert_file.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "migrate/row_converter.h"

namespace tholos::migrate {
namespace {

using base::Task;

constexpr uint64_t kProgressStepBytes = 1 << 20;

// Checks the order of the entries, which the writer takes for granted, and drops what the file's own
// tombstones cover.
class FileConversion {
 public:
  FileConversion(SSTableReader& reader, RowConverter& converter, RunWriter& writer,
                 const data::TableSchema& table, const ConvertOptions& options)
      : table_(table), reader_(reader), converter_(converter), writer_(writer), options_(options) {}

  Task<void> Run(ConvertResult* result) {
    while (result->input.ok() && result->output.ok()) {
      const absl::StatusOr<const Entry*> entry = co_await reader_.Next();
      if (!entry.ok()) result->input = entry.status();
      if (!entry.ok() || *entry == nullptr) break;
      const Entry::Kind kind = KindOf(**entry);
      if (kind == Entry::Kind::kPartition) skips_partition_ = false;
      if (skips_partition_) continue;
      const absl::Status converted = Convert(kind, **entry);
      if (absl::IsInvalidArgument(converted) && kind != Entry::Kind::kMarker) {
        skips_partition_ = kind == Entry::Kind::kPartition;
        SetAside(**entry,
                 base::StrCat("the whole ",
                              skips_partition_ ? "partition: " : "row: ", converted.message()),
                 result);
        continue;
      }
      if (kind == Entry::Kind::kRow || kind == Entry::Kind::kStaticRow) {
        for (const std::string& why : converter_.invalid_values()) SetAside(**entry, why, result);
      }
      if (!converted.ok()) {
        result->input = reader_.ErrorHere(base::ToStd(converted.message()));
        break;
      }
      if (kind == Entry::Kind::kPartition || kind == Entry::Kind::kStaticRow) continue;
      if (std::exchange(header_pending_, false))
        result->output = co_await writer_.AddPartition(header_);
      if (!result->output.ok()) break;
      if (kind == Entry::Kind::kRow) result->output = co_await writer_.AddRow(row_);
      // A range that is open to the end of the partition needs no change there.
      if (kind == Entry::Kind::kMarker && change_.at != "\xFF")
        result->output = co_await writer_.AddChange(change_);
      if (reader_.offset() >= reported_bytes_ + kProgressStepBytes) Report(reader_.offset());
    }
    Report(reader_.data_bytes());
    result->rows = rows_;
  }

 private:
  Entry::Kind KindOf(const Entry& entry) const {
    return entry.kind == Entry::Kind::kStaticRow && converter_.static_is_row() ? Entry::Kind::kRow
                                                                               : entry.kind;
  }

  void SetAside(const Entry& entry, const std::string& why, ConvertResult* result) const {
    constexpr uint64_t kReasonsMax = 100;
    if (++result->set_aside > kReasonsMax) return;
    const std::string partition(skips_partition_ ? entry.key : header_.key.key);
    std::vector<std::string> key =
        data::DecodePartitionKey(table_, partition).value_or(std::vector{partition});
    if (entry.kind == Entry::Kind::kRow)
      key.insert(key.end(), entry.clustering.begin(), entry.clustering.end());
    for (size_t i = 0; i < std::min(key.size(), table_.columns.size()); ++i) {
      const data::DataType& type = table_.columns[i].type;
      const bool valid = !skips_partition_ && type.Validate(key[i]).ok();
      key[i] = valid ? absl::Utf8SafeCEscape(type.ToDisplay(key[i]))
                     : "0x" + absl::BytesToHexString(key[i]);
    }
    result->reasons.push_back(
        base::StrCat(reader_.path(), ": key (", absl::StrJoin(key, ", "), "), ", why));
  }

  absl::Status Convert(Entry::Kind kind, const Entry& entry) {
    switch (kind) {
      case Entry::Kind::kPartition:
        return BeginPartition(entry);
      case Entry::Kind::kStaticRow:
        THOLOS_RETURN_IF_ERROR(converter_.ConvertRow(entry, &header_.static_row.emplace()));
        data::ApplyDeletion(&*header_.static_row, header_.deletion);
        break;
      case Entry::Kind::kRow:
        return TakeRow(entry);
      case Entry::Kind::kMarker:
        return TakeMarker(entry);
      case Entry::Kind::kPartitionEnd:
        break;
    }
    return absl::OkStatus();
  }

  absl::Status BeginPartition(const Entry& entry) {
    std::swap(previous_key_, header_.key);
    THOLOS_RETURN_IF_ERROR(converter_.ConvertPartition(entry, &header_));
    if (!options_.output.sorts && !previous_key_.key.empty() && header_.key <= previous_key_)
      return absl::DataLossError("partitions are out of order");
    header_pending_ = true;
    position_.clear();
    change_ = {};
    return absl::OkStatus();
  }

  absl::Status TakeRow(const Entry& entry) {
    THOLOS_RETURN_IF_ERROR(converter_.ConvertRow(entry, &row_));
    if (row_.clustering < position_) return absl::DataLossError("rows are out of order");
    position_.assign(row_.clustering).push_back('\0');
    data::ApplyDeletion(&row_, data::Reconcile(header_.deletion, change_.deletion));
    ++rows_;
    return absl::OkStatus();
  }

  absl::Status TakeMarker(const Entry& entry) {
    THOLOS_RETURN_IF_ERROR(converter_.ConvertMarker(entry, &change_));
    if (change_.at < position_) return absl::DataLossError("range tombstones are out of order");
    position_ = change_.at;
    if (header_.deletion.Covers(change_.deletion.timestamp)) change_.deletion = {};
    return absl::OkStatus();
  }

  void Report(uint64_t bytes) {
    options_.progress(bytes - reported_bytes_, rows_ - reported_rows_);
    reported_bytes_ = bytes;
    reported_rows_ = rows_;
  }

  const data::TableSchema& table_;
  SSTableReader& reader_;
  RowConverter& converter_;
  RunWriter& writer_;
  const ConvertOptions& options_;
  data::DecoratedKey previous_key_;
  data::PartitionHeader header_;
  bool header_pending_ = false;  // It waits for a static row that may follow.
  bool skips_partition_ = false;
  data::Row row_;
  data::DeletionChange change_;  // the last one of the partition
  std::string position_;         // The next row or change is at or behind it.
  uint64_t rows_ = 0;
  uint64_t reported_bytes_ = 0;
  uint64_t reported_rows_ = 0;
};

}  // namespace

Task<ConvertResult> ConvertFile(base::FileSystem& fs, base::RandomStream& random,
                                SSTableReader& reader, const ImportTarget& target,
                                ConvertOptions options) {
  ConvertResult result{.next_generation = options.output.file.generation};
  auto mapping = MapColumns(reader.header(), target);
  if (!mapping.ok()) {
    result.input = mapping.status();
    co_return result;
  }
  if (mapping->user_types.has_value()) reader.Assume(*mapping->user_types);
  options.output.sorts = reader.header().partitioner != "Murmur3Partitioner";
  RowConverter converter(reader.header(), target.table, *std::move(mapping),
                         options.import_seconds);
  RunWriter writer(fs, random, options.output);
  FileConversion conversion(reader, converter, writer, target.table, options);
  co_await conversion.Run(&result);
  if (result.input.ok() && result.output.ok()) result.output = co_await writer.Finish();
  co_await writer.Abandon();
  result.next_generation = writer.next_generation();
  result.has_local_shards = converter.saw_local_shards();
  co_return result;
}

}  // namespace tholos::migrate
