#include "cql/statements/answer.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::cql {
namespace {

size_t PageRows(const Request& request) {
  const uint32_t asked = request.page_size == 0 ? kPageRowsDefault : request.page_size;
  return std::min(asked, request.services->limits.page_rows_max);
}

base::MonotonicTime HalfTime(const Request& request) {
  const base::MonotonicTime now = request.services->clock.Now();
  return now + (request.routing.deadline - now) / 2;
}

absl::Status CannotPage() {
  return base::InvalidRequest(
      "Cannot page queries with both ORDER BY and a IN restriction on the partition key; you must "
      "either remove the ORDER BY or the IN and sort client side, or disable paging for this "
      "query");
}

}  // namespace

Answer::Answer(const Request& request, const data::TableSchema& table, const ResultOrder& order,
               RowsResult* out)
    : request_(request),
      table_(table),
      order_(order),
      unpaged_(request.unpaged),
      page_rows_(PageRows(request)),
      // What comes first in an order may be read last: a page of it is cut by Finish.
      rows_max_(unpaged_  ? std::numeric_limits<size_t>::max()
                : sorts() ? request.services->limits.page_rows_max + size_t{1}
                          : page_rows_),
      bytes_max_(request.services->limits.page_bytes_max),
      half_time_(HalfTime(request)),
      out_(out) {}

void Answer::Added(const std::vector<std::string>* clustering) {
  if (!sorts()) return;
  Row& row = sorted_.emplace_back();
  if (clustering != nullptr) row.clustering = *clustering;
  row.number = sorted_.size();
  row.bytes = std::exchange(next_.rows, std::string());
  sorted_bytes_ += row.bytes.size();
}

uint32_t Answer::RowsWanted() const {
  if (sorts()) return kPageRowsDefault;
  return static_cast<uint32_t>(
      std::min<size_t>(rows_max_ - rows(), request_.services->limits.page_rows_max));
}

size_t Answer::PageBytesMax() const {
  const QueryLimits& limits = request_.services->limits;
  const bool grows = request_.page_memory && limits.page_bytes_max >= QueryLimits().page_bytes_max;
  return std::max(limits.page_bytes_max, grows ? limits.native_page_bytes_max : 0);
}

bool Answer::GrowPage() {
  const size_t grown = std::min(PageBytesMax(), bytes() + request_.services->limits.page_bytes_max);
  if (rows() >= rows_max_ || grown <= bytes() || !request_.page_memory ||
      !request_.page_memory(grown))
    return false;
  bytes_max_ = grown;
  return true;
}

// Functions can make an answer far larger than the rows that it was read from.
bool Answer::TakesMoreAtOnce() {
  if (!unpaged_) return GrowPage();
  return bytes() < std::min<size_t>(bytes_max_ + data::kIsolatedBytesMax,
                                    request_.services->limits.unpaged_bytes_max);
}

uint64_t Answer::BytesToRead() const {
  if (is_whole()) return data::kIsolatedBytesMax;
  return std::clamp<uint64_t>(PageBytesMax() + (PageBytesMax() / 8), data::kReadBytesDefault,
                              data::kIsolatedBytesMax);
}

absl::Status Answer::Mark() {
  marked_rows_ = rows();
  marked_bytes_ = bytes();
  return absl::OkStatus();
}

void Answer::Rewind() {
  if (sorts()) {
    sorted_.resize(marked_rows_);
    sorted_bytes_ = marked_bytes_;
  } else {
    out_->row_count = static_cast<uint32_t>(marked_rows_);
    out_->rows.resize(marked_bytes_);
  }
}

std::string Answer::WhyShort() const {
  if (rows() >= (request_.page_size == 0 ? kPageRowsDefault : request_.page_size)) return "";
  if (rows() >= rows_max_) return "it has reached page_rows_max";
  if (bytes() >= PageBytesMax())
    return base::StrCat("it has reached ",
                        PageBytesMax() > request_.services->limits.page_bytes_max ? "native_" : "",
                        "page_bytes_max");
  if (!InTime()) return "half of the timeout has passed";
  return IsFull() ? "other requests hold the node's client_memory"
                  : "it has reached filtered_rows_max or tombstones_max";
}

base::Task<absl::StatusOr<bool>> Answer::MayGrow() {
  if (!unpaged_) {
    if (GrowPage()) co_return true;
    if (sorts()) co_return CannotPage();
    co_return false;
  }
  THOLOS_CO_RETURN_IF_ERROR(HoldRows());
  // For what is there already, and for as much as a page has.
  const size_t more = std::max(bytes(), bytes_max_) - bytes_max_ +  // one row may be large
                      request_.services->limits.page_bytes_max;
  THOLOS_CO_RETURN_IF_ERROR(co_await Reserve(more));
  out_->room = room_;
  bytes_max_ += more;
  co_return true;
}

absl::Status Answer::HoldRows() const {
  const size_t in_room = unpaged_ ? bytes_max_ - request_.services->limits.page_bytes_max : 0;
  return ReserveResult(request_.receiver, bytes() - std::min(bytes(), in_room));
}

absl::StatusOr<bool> Answer::MayReadOn() {
  if (is_whole()) {
    THOLOS_RETURN_IF_ERROR(HoldRows());
    return true;
  }
  if (request_.receiver == nullptr || bytes() <= ResultReceiver::kUnreservedBytesMax ||
      request_.receiver->ReserveToReadOn(bytes()))
    return true;
  bytes_max_ = bytes();
  return false;
}

base::Task<absl::Status> Answer::Reserve(size_t bytes) {
  if (room_ == nullptr)
    room_ = std::make_shared<UnpagedRoom::Share>(request_.services->unpaged_room);
  return room_->Take(bytes, request_.routing.deadline);
}

bool Answer::IsBefore(const Row& a, const Row& b) const {
  // A static row alone is the first one in the table's order.
  if (a.clustering.empty() != b.clustering.empty()) return a.clustering.empty() != order_.reversed;
  const size_t first = table_.partition_key_size();
  for (const size_t place : order_.columns) {
    // A row of a compact table that lacks the column comes before those that have it.
    const bool a_lacks = place >= a.clustering.size();
    if (a_lacks != (place >= b.clustering.size())) return a_lacks != order_.reversed;
    if (a_lacks) break;
    const data::ColumnSchema& column = table_.columns[first + place];
    const int order = column.type.Compare(a.clustering[place], b.clustering[place]);
    if (order != 0) return (order < 0) != (column.descending != order_.reversed);
  }
  return a.number < b.number;
}

absl::Status Answer::Finish(std::optional<uint64_t> limit) {
  if (!sorts()) return absl::OkStatus();
  std::sort(sorted_.begin(), sorted_.end(),
            [this](const Row& a, const Row& b) { return IsBefore(a, b); });
  if (limit && sorted_.size() > *limit) sorted_.resize(*limit);
  if (!unpaged_ && sorted_.size() > page_rows_) return CannotPage();
  for (const Row& row : sorted_) out_->rows += row.bytes;
  out_->row_count = static_cast<uint32_t>(sorted_.size());
  return absl::OkStatus();
}

}  // namespace tholos::cql
