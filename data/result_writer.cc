#include "data/result_writer.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "data/codec.h"
#include "data/encoded_row.h"
#include "data/result_layout.h"

namespace tholos::data {
namespace {

// The version, the flags, and a partition count of one byte.
constexpr size_t kResultHeadBytes = 3;
constexpr size_t kSmallResultBytes = 240;
// A result with a second row is taken to have this many, and one with more to reach its limits. That saves copying it as it grows.
constexpr size_t kRowsExpected = 64;
constexpr size_t kExpectedBytesMax = 1 << 20;

}  // namespace

ResultWriter::ResultWriter(const ReadCommand& command, bool is_one_row)
    : command_(command), is_one_row_(is_one_row), limits_(command) {
  out().reserve(kSmallResultBytes);
  out().resize(kResultHeadBytes);
}

void ResultWriter::BeginPartition(const PartitionHeader& header) {
  head_.static_row = header.static_row;
  WriteHead(header, PrepareRow(command_, &head_.static_row));
}

bool ResultWriter::BeginPartition(const PartitionHeader& header, std::string_view static_body) {
  std::optional<size_t> left_out;
  if (command_.columns.has_value())
    left_out = KeepColumns({*command_.columns, command_.elements}, command_.now_seconds,
                           static_body, &reduced_);
  base::Reader in(left_out.has_value() ? reduced_ : static_body);
  Row& row = head_.static_row.emplace();
  if (!DecodeRowBody(&in, &row).ok() || !in.AtEnd()) return false;
  ExpireRow(&row, command_.now_seconds);
  if (row.IsEmpty()) head_.static_row.reset();
  WriteHead(header, left_out.value_or(0));
  return true;
}

// The head is written as if there were one row and no range tombstone. EndPartition corrects it.
void ResultWriter::WriteHead(const PartitionHeader& header, size_t left_out) {
  head_.key.CopyFrom(header.key);
  head_.deletion = header.deletion;
  head_.range_tombstones.clear();
  if (!limits_.BeginPartition(head_.key, head_.deletion, head_.static_row, left_out))
    head_.static_row.reset();
  partition_at_ = out().size();
  EncodePartitionHead(head_, 1, &out());
  rows_at_ = out().size();
}

bool ResultWriter::AddRow(std::string_view clustering, std::string_view body) {
  std::optional<size_t> left_out;
  if (command_.columns.has_value())
    left_out =
        KeepColumns({*command_.columns, command_.elements}, command_.now_seconds, body, &reduced_);
  if (left_out.has_value()) body = reduced_;
  RowFacts facts = InspectRow(body, command_.now_seconds);
  if (facts.body_bytes != body.size() || body.empty()) return false;
  if (body[0] == 0) return true;  // Nothing is in the row.
  if (facts.has_expired_value) {
    Row row;
    base::Reader in(body);
    if (!DecodeRowBody(&in, &row).ok()) return false;
    ExpireRow(&row, command_.now_seconds);
    reduced_.clear();
    EncodeRowBody(row, &reduced_);
    body = reduced_;
    facts = InspectRow(body, command_.now_seconds);
  }
  if (!limits_.TakeRow(clustering, clustering.size() + facts.counted_bytes,
                       is_one_row_ ? 0 : left_out.value_or(0), facts.live))
    return true;
  CountRow(clustering.size(), facts, &result_);
  std::string& bytes = out();
  const size_t size = clustering.size() + body.size();
  if (bytes.capacity() - bytes.size() < size && limits_.rows() > 1) {
    const uint64_t fit =
        std::min(command_.bytes_limit, command_.bytes_max) / facts.counted_bytes + 1;
    const uint64_t rows = std::min<uint64_t>(
        {limits_.rows() <= kRowsExpected ? kRowsExpected : fit, fit, command_.row_limit});
    bytes.reserve(std::min<uint64_t>(rows * size * 9 / 8, kExpectedBytesMax));
  }
  base::PutBytes(&bytes, clustering);
  bytes.append(body);
  return true;
}

void ResultWriter::AddRow(const Row& row) {
  encoded_.clear();
  EncodeRowBody(row, &encoded_);
  THOLOS_CHECK(AddRow(row.clustering, encoded_));
}

void ResultWriter::EndPartition() {
  const bool has_header = !head_.deletion.live() || head_.static_row.has_value();
  if (!limits_.EndPartition(has_header, &head_.range_tombstones)) {
    THOLOS_CHECK(out().size() == rows_at_);
    return out().resize(partition_at_);
  }
  if (head_.range_tombstones.empty() && limits_.rows() < 0x80) {
    out()[rows_at_ - 1] = static_cast<char>(limits_.rows());
  } else {
    encoded_.clear();
    EncodePartitionHead(head_, limits_.rows(), &encoded_);
    out().replace(partition_at_, rows_at_ - partition_at_, encoded_);
  }
  descending_ |= command_.reversed && limits_.rows() > 1;
  CountHead(head_, limits_.live_rows(), command_, &result_);
}

EncodedResult ResultWriter::Finish() {
  result_.more = limits_.more();
  result_.omitted = limits_.omitted();
  result_.needed = limits_.needed();
  if (result_.more) result_.next = limits_.Next();
  const std::optional<Position>& end = limits_.end();
  const std::string* const end_clustering =
      end.has_value() && end->clustering.has_value() ? &*end->clustering : nullptr;
  std::string head;
  base::PutU8(&head, kReadVersion);
  base::PutU8(&head, (result_.more ? kMore : 0) | (descending_ ? kDescending : 0) |
                         (end.has_value() ? kEnd : 0) |
                         (end_clustering != nullptr ? kEndClustering : 0) |
                         (result_.needed != 0 ? kNeeded : 0) | (result_.omitted ? kOmitted : 0));
  base::PutVarint(&head, result_.partitions.count);
  out().replace(0, kResultHeadBytes, head);
  result_.partitions.begin = head.size();
  result_.partitions.end = out().size();
  if (end_clustering != nullptr) base::PutBytes(&out(), *end_clustering);
  if (result_.needed != 0) base::PutVarint(&out(), result_.needed);
  return std::move(result_);
}

EncodedResult EncodedReadOf(RowState state, const ReadCommand& command) {
  // What is left out here need not be encoded.
  if (command.columns.has_value()) PrepareRow(command, &state.row);
  ResultWriter writer(command, /*is_one_row=*/true);
  AddRowState(state, command, &writer);
  return writer.Finish();
}

}  // namespace tholos::data
