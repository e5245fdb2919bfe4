// Holdings: who holds how much of a pool, and who may still take some when it is full.
//
// One account may fill a pool. The others then draw on a reserve of half its capacity, each as long as it would hold no more than is
// left (the dynamic threshold of Choudhury and Hahne, IEEE/ACM Transactions on Networking, 1998). Nothing that the first one gives
// back returns to it until it is down to its share: two greedy accounts settle at half the capacity each, and n at 1.5 / (n + 1).
// A light account therefore always finds room.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/async/owner.h"

namespace tholos::base {

struct PoolUse {
  int64_t capacity = 0;
  int64_t total = 0;
  int64_t own = 0;  // of the account that asks
  bool is_admin = false;
};

// Whether `amount` may be taken although the pool is full or others wait. It never is by an account that is alone.
bool IsWithinShare(const PoolUse& use, int64_t amount);

// Not thread-safe.
class Holdings {
 public:
  // A negative amount gives back.
  void Add(Account account, int64_t amount);
  int64_t total() const { return total_; }
  int64_t Of(Account account) const;
  bool IsWithinShare(Account account, int64_t amount, int64_t capacity) const {
    return base::IsWithinShare({capacity, total_, Of(account), account.is_admin}, amount);
  }
  // For limits that bound no memory: it has less than an equal part of `limit`.
  bool IsBelowEqualPart(Account account, int64_t limit) const;
  // Another account holds more than eight times as much.
  bool IsLight(Account account) const;

 private:
  struct Entry {
    Account account;
    int64_t held = 0;
  };
  std::vector<Entry> entries_;  // none of which holds 0
  int64_t total_ = 0;
};

}  // namespace tholos::base
