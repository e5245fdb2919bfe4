#include "cql/running_statements.h"

#include <utility>

#include "base/check.h"

namespace tholos::cql {

RunningStatement::RunningStatement(RunningStatements* list, const Facts& facts)
    : list_(list), facts_(facts) {
  if (list_ == nullptr) return;
  id_ = ++list_->last_id_;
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

}  // namespace tholos::cql
