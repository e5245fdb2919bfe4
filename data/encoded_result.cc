#include "data/encoded_result.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/codec.h"
#include "data/result_layout.h"

namespace tholos::data {
namespace {

// Checks a response against its command, and works out its figures.
class ResultParser {
 public:
  ResultParser(const ReadCommand& command, EncodedResult* result)
      : command_(command), result_(*result), in_(result->bytes()) {}

  absl::Status Run() {
    if (in_.U8() != kReadVersion) in_.Fail();
    flags_ = in_.U8();
    const size_t count = in_.Count(kPartitionBytesMin);
    result_.partitions.begin = offset();
    for (size_t i = 0; i < count && in_.ok(); ++i) THOLOS_RETURN_IF_ERROR(TakePartition());
    result_.partitions.end = offset();
    std::optional<Position> end = TakeTail();
    THOLOS_RETURN_IF_ERROR(in_.status("read result"));
    if (result_.needed != 0 && result_.needed <= command_.bytes_max)
      return Refused("a row that is too large, and is not");
    if (result_.more && count == 0)
      return result_.needed != 0 ? absl::OkStatus() : Refused("more, but nothing so far");
    // Two range tombstones may come on top of bytes_max.
    constexpr uint64_t kRangeBytesMax = 2 * (sizeof(RangeTombstone) + kBoundBytesMax);
    if (result_.counted_bytes - std::min(result_.counted_bytes, kRangeBytesMax) >
        command_.bytes_max)
      return Refused("more bytes than were asked for");
    return TakeEnd(std::move(end));
  }

 private:
  static absl::Status Refused(std::string_view what) {
    return absl::DataLossError(base::StrCat("malformed read answer: ", what));
  }
  size_t offset() const { return result_.bytes().size() - in_.remaining(); }
  bool IsBefore(std::string_view a, std::string_view b) const {
    return command_.reversed ? b < a : a < b;
  }

  absl::Status TakePartition() {
    const DecoratedKey previous = std::move(head_.key);
    const size_t rows = DecodePartitionHead(&in_, &head_);
    THOLOS_RETURN_IF_ERROR(in_.status("read result"));
    if (command_.key.has_value() ? head_.key != *command_.key
                                 : !command_.range.Contains(head_.key.token))
      return Refused("a partition that was not asked for");
    if (!result_.partitions.empty() && previous >= head_.key)
      return Refused("partitions out of order");
    std::optional<std::string_view> last;
    if (const std::optional<Position>& after = command_.after;
        after.has_value() && head_.key <= after->key) {
      const bool is_over = !after->clustering.has_value();
      if (head_.key < after->key || (is_over && (rows > 0 || !head_.range_tombstones.empty())))
        return Refused("before its start");
      last = after->clustering;
    }
    if (rows > 1 && ((flags_ & kDescending) != 0) != command_.reversed)
      return Refused("rows out of order");
    uint32_t live_rows = 0;
    for (size_t i = 0; i < rows; ++i) {
      const std::string_view clustering = in_.Bytes();
      const RowFacts row = InspectRow(in_.rest(), command_.now_seconds);
      if (!in_.ok() || row.body_bytes == 0 || clustering.size() > kKeyBytesMax)
        return absl::DataLossError("malformed read result");
      if (last.has_value() && !IsBefore(*last, clustering))
        return Refused(i == 0 ? "before its start" : "rows out of order");
      in_.Raw(row.body_bytes);
      CountRow(clustering.size(), row, &result_);
      live_rows += row.live ? 1 : 0;
      last = clustering;
    }
    last_row_ = rows > 0 ? last : std::nullopt;
    CountHead(head_, live_rows, command_, &result_);
    return absl::OkStatus();
  }

  std::optional<Position> TakeTail() {
    result_.more = (flags_ & kMore) != 0;
    result_.omitted = (flags_ & kOmitted) != 0;
    const bool has_end = (flags_ & kEnd) != 0;
    if ((flags_ & ~kResultFlagsAll) != 0 || (result_.omitted && !(result_.more && has_end)) ||
        (has_end ? result_.partitions.empty() : (flags_ & kEndClustering) != 0))
      in_.Fail();
    std::optional<Position> end;
    if (has_end) {
      end.emplace().key = head_.key;
      if ((flags_ & kEndClustering) != 0 &&
          end->clustering.emplace(in_.Bytes()).size() > kBoundBytesMax)
        in_.Fail();
    }
    if ((flags_ & kNeeded) != 0) {
      result_.needed = in_.Varint();
      if (result_.needed == 0 || !result_.more || !result_.partitions.empty()) in_.Fail();
    }
    if (in_.remaining() != 0) in_.Fail();
    return end;
  }

  absl::Status TakeEnd(std::optional<Position> end) {
    if (end.has_value() && end->clustering.has_value() && last_row_.has_value() &&
        IsBefore(*end->clustering, *last_row_))
      return Refused("a row behind its end");
    if (!result_.more) return absl::OkStatus();
    const Position& next = result_.next.emplace(
        end.has_value() ? *std::move(end)
                        : Position{head_.key, std::optional<std::string>(last_row_)});
    const std::optional<Position>& after = command_.after;
    const bool progress =
        !after.has_value() || after->key != next.key ||
        (after->clustering.has_value() &&
         (!next.clustering.has_value() || IsBefore(*after->clustering, *next.clustering)));
    return progress ? absl::OkStatus() : Refused("no progress");
  }

  const ReadCommand& command_;
  EncodedResult& result_;
  base::Reader in_;
  uint8_t flags_ = 0;
  Partition head_;  // the latest
  std::optional<std::string_view> last_row_;
};

}  // namespace

void CountHead(const Partition& head, uint32_t live_rows, const ReadCommand& command,
               EncodedResult* result) {
  ++result->partitions.count;
  result->partitions.live_rows += live_rows;
  result->counted_bytes += head.key.key.size();
  const auto count_deletion = [result](const Deletion& deletion) {
    result->tombstones += deletion.live() ? 0 : 1;
    result->newest = std::max(result->newest, deletion.timestamp);
  };
  count_deletion(head.deletion);
  for (const RangeTombstone& each : head.range_tombstones) {
    count_deletion(each.deletion);
    result->counted_bytes +=
        CountBytesOfRange(command.reversed ? each.range.upper : each.range.lower);
  }
  if (!head.static_row.has_value()) return;
  const Row& row = *head.static_row;
  result->counted_bytes += ApproximateBytes(row);
  result->newest = std::max(result->newest, row.liveness.timestamp);
  count_deletion(row.deletion);
  for (const ComplexDeletion& each : row.complex_deletions) count_deletion(each.deletion);
  for (const Cell& cell : row.cells) {
    result->tombstones += cell.LiveAt(command.now_seconds) ? 0 : 1;
    result->newest = std::max(result->newest, cell.timestamp);
  }
  if (live_rows > 0 || !row.LiveAt(command.now_seconds)) return;
  result->has_static_row_alone = true;
  ++result->partitions.live_rows;
}

void EncodedPartitions::Append(EncodedPartitions later) {
  if (empty()) {
    *this = std::move(later);
    return;
  }
  bytes.resize(end);
  end = bytes.append(later.view()).size();
  count += later.count;
  live_rows += later.live_rows;
}

void EncodedPartitions::Append(const Partition& later) {
  bytes.resize(end);
  EncodePartition(later, &bytes);
  end = bytes.size();
  ++count;
  live_rows += std::max<uint32_t>(1, static_cast<uint32_t>(later.rows.size()));
}

absl::StatusOr<EncodedResult> EncodedResult::Parse(std::string bytes, const ReadCommand& command) {
  EncodedResult result;
  result.partitions.bytes = std::move(bytes);
  THOLOS_RETURN_IF_ERROR(ResultParser(command, &result).Run());
  return result;
}

ReadResult EncodedResult::Decode() const {
  absl::StatusOr<ReadResult> decoded = DecodeReadResult(bytes());
  THOLOS_CHECK(decoded.ok()) << "a result that was checked: " << decoded.status();
  return *std::move(decoded);
}

}  // namespace tholos::data
