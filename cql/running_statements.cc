#include "cql/running_statements.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/errors.h"

namespace tholos::cql {
namespace {

constexpr size_t kPausedScansMax = 2000;
constexpr size_t kCancelledScansMax = 256;
constexpr absl::Duration kCancelledScanKept = absl::Minutes(10);

}  // namespace

absl::Status CancelledByStatement() {
  return base::InvalidRequest("the statement was cancelled with CANCEL");
}

RunningStatement::RunningStatement(RunningStatements* list, const Facts& facts)
    : list_(list), facts_(facts) {
  if (list_ == nullptr) return;
  scan_id_ = id_ = ++list_->last_id_;
  previous_ = std::exchange(list_->newest_, this);
  (previous_ != nullptr ? previous_->next_ : list_->oldest_) = this;
  if (is_read() && !list_->read_began_.is_set()) list_->read_began_.Set();
}

RunningStatement::~RunningStatement() {
  if (list_ == nullptr || base::Loop::CurrentCrashed()) return;
  (previous_ != nullptr ? previous_->next_ : list_->oldest_) = next_;
  (next_ != nullptr ? next_->previous_ : list_->newest_) = previous_;
}

void RunningStatement::Cancel(const absl::Status& why) {
  THOLOS_CHECK(is_read() && !why.ok());
  cancellation_.Update(why);
}

void RunningStatement::Continue(uint64_t scan_id) {
  if (list_ == nullptr || !is_read()) return;
  scan_id_ = scan_id;
  for (const auto& [scan, at] : list_->cancelled_)
    if (scan.Matches(scan_id, facts_.role) && facts_.began - at < kCancelledScanKept)
      Cancel(CancelledByStatement());
}

void RunningStatement::Pause() {
  if (!was_listed_) return;
  if (list_->paused_.size() == kPausedScansMax) list_->paused_.pop_front();
  list_->paused_.emplace_back(scan_id_, facts_.role);
}

bool RunningStatements::HasPaused(const CancelFilter& scan) const {
  return std::ranges::any_of(
      paused_, [&scan](const auto& each) { return scan.Matches(each.first, each.second); });
}

void RunningStatements::CancelLaterPages(CancelFilter scan, base::MonotonicTime now) {
  THOLOS_CHECK(scan.id != 0);
  if (cancelled_.size() == kCancelledScansMax) cancelled_.pop_front();
  cancelled_.emplace_back(std::move(scan), now);
}

}  // namespace tholos::cql
