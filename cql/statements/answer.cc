#include "cql/statements/answer.h"

#include <algorithm>
#include <limits>
#include <utility>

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

}  // namespace

Answer::Answer(const Request& request, const data::TableSchema& table, ResultOrder order,
               RowsResult* out)
    : request_(request),
      unpaged_(request.unpaged),
      rows_max_(unpaged_ ? std::numeric_limits<size_t>::max() : PageRows(request)),
      bytes_max_(request.services->limits.page_bytes_max),
      half_time_(HalfTime(request)),
      out_(out) {
  if (order.sorts()) sorted_.emplace(table, order);
}

bool Answer::Added(const SortedRows::Origin& origin) {
  if (!sorted_) return true;
  if (!sorted_->Add(origin, std::exchange(next_.rows, std::string()))) return false;
  if (!unpaged_ && bytes() >= bytes_max_ && !GrowPage()) sorted_->EndAtBytes(bytes_max_);
  return true;
}

uint32_t Answer::RowsWanted() const {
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
  if ((rows() >= rows_max_ && !sorted_) || grown <= bytes() || !request_.page_memory ||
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
  if (sorted_) sorted_->Mark();
  marked_rows_ = rows();
  marked_bytes_ = bytes();
  return absl::OkStatus();
}

void Answer::Rewind() {
  if (sorted_) {
    sorted_->Rewind();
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
  return bytes() >= bytes_max_ ? "other requests hold the node's client_memory"
                               : "it has reached filtered_rows_max or tombstones_max";
}

base::Task<absl::StatusOr<bool>> Answer::MayGrow() {
  if (!unpaged_) co_return GrowPage();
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

}  // namespace tholos::cql
