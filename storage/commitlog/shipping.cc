#include "storage/commitlog/shipping.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "data/codec.h"
#include "data/mutation_view.h"
#include "storage/commitlog/segment_format.h"

namespace tholos::storage {
namespace {

const data::TableId& TimeMarkTable() {
  static const data::TableId kId = *base::Uuid::Parse("7ab0dfa5-2e35-4a7e-9b07-5d8d0a1f00ff");
  return kId;
}

}  // namespace

void LogShipping::SetShipped(std::vector<LogPosition> positions) {
  const base::MutexLock lock(&mutex_);
  shipped_ = std::move(positions);
}

bool LogShipping::Needs(uint32_t shard, uint64_t segment) const {
  const base::MutexLock lock(&mutex_);
  return on() && (shard >= shipped_.size() || shipped_[shard].segment <= segment);
}

uint64_t LogShipping::ReachedSegment(uint32_t shard) const {
  const base::MutexLock lock(&mutex_);
  return shard < shipped_.size() ? shipped_[shard].segment : 0;
}

std::string EncodeTimeMark(int64_t wall_micros) {
  std::string key;
  base::PutFixed64(&key, static_cast<uint64_t>(wall_micros));
  return data::EncodeMutation(
      {.table = TimeMarkTable(), .update = {.key = data::DecoratedKey::Of(std::move(key))}});
}

std::optional<int64_t> DecodeTimeMark(std::string_view record) {
  const auto mark = data::MutationView::Parse(record);
  if (!mark.ok() || mark->table() != TimeMarkTable() || mark->key().size() != sizeof(int64_t))
    return std::nullopt;
  return static_cast<int64_t>(base::Reader(mark->key()).Fixed64());
}

base::Task<absl::StatusOr<std::string>> LogTail::ReadFrom(std::string directory,
                                                          uint64_t file_offset) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto file,
      co_await fs_.Open(base::StrCat(directory, "/", SegmentFileName(position_.segment)),
                        base::OpenMode::kRead));
  THOLOS_CO_ASSIGN_OR_RETURN(uint64_t end, co_await file->Size());
  if (position_.segment == options_.to.segment)
    end = std::min(end, FileBytesTo(options_.to.offset));
  if (end <= file_offset) co_return std::string();
  co_return co_await file->Read(file_offset, end - file_offset);
}

base::Task<absl::Status> LogTail::ReadSegment(Visit visit) {
  if (position_ > options_.to) co_return absl::DataLossError("the commit log has become shorter");
  const uint64_t file_offset = SectorOffset(position_.offset);
  // A segment is in the spool before it leaves the log's directory.
  auto bytes = co_await ReadFrom(options_.directory, file_offset);
  if (absl::IsNotFound(bytes.status()))
    bytes = co_await ReadFrom(options_.spool_directory, file_offset);
  // Segments that were prepared and never used leave holes in the numbers.
  if (absl::IsNotFound(bytes.status()) && position_.offset == 0) bytes = std::string();
  if (absl::IsNotFound(bytes.status())) co_return absl::DataLossError(bytes.status().message());
  if (!bytes.ok()) co_return bytes.status();
  co_return Parse(*std::move(bytes), visit);
}

absl::Status LogTail::Parse(std::string bytes, const Visit& visit) {
  const auto damaged = [this] {
    return absl::DataLossError(base::StrCat(options_.directory, ": the log is damaged or missing ",
                                            "after offset ", read_until_.offset, " of segment ",
                                            read_until_.segment));
  };
  const SegmentImage image(std::move(bytes));
  const uint64_t first = position_.offset / kSectorStreamBytes * kSectorStreamBytes;
  LogPosition at = {position_.segment, std::max<uint64_t>(position_.offset, kSegmentHeaderBytes)};
  std::vector<std::string_view> records;
  while (at < options_.to) {
    const std::optional<ScannedGroup> group = ReadGroupOfPart(image.stream, first, at);
    if (!group.has_value()) break;
    if (group->synced > read_until_) return damaged();
    records.clear();
    THOLOS_RETURN_IF_ERROR(ForEachRecord(
        group->body, [&records](std::string_view record) { records.push_back(record); }));
    const std::optional<int64_t> mark = DecodeTimeMark(records.back());
    if (mark.has_value()) records.pop_back();
    for (const std::string_view record : records) visit(mark.value_or(0), record);
    at.offset = group->end;
    read_until_ = at;
  }
  if (position_.segment < options_.to.segment) {
    position_ = {position_.segment + 1, 0};
    return absl::OkStatus();
  }
  if (at != options_.to) return damaged();
  position_ = at;
  return absl::OkStatus();
}

}  // namespace tholos::storage
