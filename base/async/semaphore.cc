#include "base/async/semaphore.h"

#include <algorithm>

namespace tholos::base {

Task<Semaphore::Units> Semaphore::Acquire(int64_t count) {
  return Wait(std::min(count, capacity_), Deadline::Infinite());
}

Task<Semaphore::Units> Semaphore::AcquireUntil(int64_t count, Deadline deadline) {
  return Wait(count, AdmissionDeadline(deadline));
}

Task<Semaphore::Units> Semaphore::Wait(int64_t count, Deadline deadline) {
  const Account account = Asker();
  if (MayTakeNow(account, std::min(count, capacity_))) co_return Overdraw(count);
  Waiter waiter{count, deadline, {}};
  auto line = LineOf(account);
  if (line == lines_.end()) line = lines_.insert(line, {account, {}});
  const auto goes_first = [deadline](const Waiter* other) {
    return deadline == Deadline::Infinite() || other->deadline < deadline;
  };
  line->waiters.insert(std::ranges::partition_point(line->waiters, goes_first), &waiter);
  ++waiters_;
  Grant();
  co_await waiter.granted.WaitUntil(deadline);
  if (waiter.granted.is_set()) co_return Units(this, count, account);
  line->waiters.erase(std::ranges::find(line->waiters, &waiter));
  if (line->waiters.empty()) lines_.erase(line);
  --waiters_;
  Grant();
  co_return Units();
}

Semaphore::Lines::iterator Semaphore::LineOf(Account account) {
  return std::ranges::find(lines_, account, &Line::account);
}

size_t Semaphore::own_waiters() {
  const auto line = LineOf(Asker());
  return line == lines_.end() ? 0 : line->waiters.size();
}

inline bool Semaphore::MayTakeNow(Account account, int64_t count) {
  if (waiters_ == 0 && count <= available_) return true;
  return by_owner_ && LineOf(account) == lines_.end() &&
         holdings_.IsWithinShare(account, count, capacity_);
}

inline void Semaphore::Take(Account account, int64_t count) {
  available_ -= count;
  if (by_owner_) holdings_.Add(account, count);
}

Semaphore::Units Semaphore::TryAcquire(int64_t count) {
  const Account account = Asker();
  if (!MayTakeNow(account, count)) return Units();
  Take(account, count);
  return Units(this, count, account);
}

Semaphore::Units Semaphore::Overdraw(int64_t count) {
  const Account account = Asker();
  Take(account, count);
  return Units(this, count, account);
}

void Semaphore::Units::Release() {
  if (semaphore_ == nullptr) return;
  Semaphore* semaphore = std::exchange(semaphore_, nullptr);
  const int64_t count = std::exchange(count_, 0);
  if (Loop::CurrentCrashed()) return;  // The semaphore may be gone.
  semaphore->Take(account_, -count);
  if (semaphore->waiters_ > 0) semaphore->Grant();
}

// The account that holds least is served first. Only those within their shares pass it, so a large request has its turn too.
void Semaphore::Grant() {
  const auto is_within_share = [this](const Line& each) {
    return by_owner_ &&
           holdings_.IsWithinShare(each.account, each.waiters.front()->count, capacity_);
  };
  while (waiters_ > 0) {
    auto line = std::ranges::min_element(
        lines_, {}, [this](const Line& each) { return holdings_.Of(each.account); });
    if (std::min(line->waiters.front()->count, capacity_) > available_ && !is_within_share(*line))
      line = std::ranges::find_if(lines_, is_within_share);
    if (line == lines_.end()) return;
    Waiter* waiter = line->waiters.front();
    Take(line->account, waiter->count);
    --waiters_;
    line->waiters.pop_front();
    lines_.splice(lines_.end(), lines_, line);
    if (line->waiters.empty()) lines_.erase(line);
    waiter->granted.Set();
  }
}

}  // namespace tholos::base
