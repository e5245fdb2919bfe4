#include "base/async/holdings.h"
#include "base/costly_check.h"

#include <algorithm>

namespace tholos::base {
namespace {

// Even if one large request has taken the reserve, every account gets this part of the capacity, up to twice the capacity in all.
constexpr int64_t kFloorPart = 64;
// An administrator that holds at most this part gets in whatever the others hold.
constexpr int64_t kAdminPart = 16;

}  // namespace

bool IsWithinShare(const PoolUse& use, int64_t amount) {
  if (use.own == use.total || amount > use.capacity) return false;
  const int64_t wanted = use.own + amount;
  return wanted <= use.capacity + (use.capacity / 2) - use.total ||
         (wanted <= use.capacity / kFloorPart && use.total + amount <= 2 * use.capacity) ||
         (use.is_admin && use.own <= use.capacity / kAdminPart && amount <= use.capacity / 2);
}

void Holdings::Add(Account account, int64_t amount) {
  total_ += amount;
  for (Entry& entry : entries_) {
    if (entry.account != account) continue;
    entry.held += amount;
    THOLOS_COSTLY_CHECK(entry.held >= 0) << "an account gives back more than it holds";
    if (entry.held != 0) return;
    entry = entries_.back();
    entries_.pop_back();
    THOLOS_COSTLY_CHECK(!entries_.empty() || total_ == 0) << total_ << " belong to no account";
    return;
  }
  THOLOS_COSTLY_CHECK(amount >= 0) << "an account gives back what it has never taken";
  if (amount != 0) entries_.push_back({account, amount});
}

int64_t Holdings::Of(Account account) const {
  const auto found = std::ranges::find(entries_, account, &Entry::account);
  return found == entries_.end() ? 0 : found->held;
}

bool Holdings::IsLight(Account account) const {
  const int64_t own = Of(account);
  return std::ranges::any_of(entries_, [own](const Entry& entry) { return entry.held > 8 * own; });
}

bool Holdings::IsBelowEqualPart(Account account, int64_t limit) const {
  return Of(account) * std::ssize(entries_) < limit;
}

}  // namespace tholos::base
