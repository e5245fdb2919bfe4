// StatementLedger: what a loop knows of statements, by WorkOwner::statement.
//
// Nobody tells a replica that a statement has ended. So each of the two tables forgets an entry when kGeneration to twice as many
// others have been written since.
#pragma once

#include <cstdint>
#include <utility>

#include "absl/container/flat_hash_map.h"

namespace tholos::base {

class StatementLedger {
 public:
  static constexpr size_t kGeneration = 3500;

  void Charge(uint64_t statement, int64_t nanos) { nanos_.Add(statement, nanos); }
  int64_t NanosOf(uint64_t statement) const { return nanos_.Get(statement); }
  void Cancel(uint64_t statement) { cancelled_.Add(statement, 1); }
  bool IsCancelled(uint64_t statement) const { return cancelled_.Get(statement) != 0; }

 private:
  class RecentSums {
   public:
    void Add(uint64_t key, int64_t amount) {
      const int64_t sum = Get(key) + amount;
      if (young_.size() == kGeneration) old_ = std::exchange(young_, {});
      young_[key] = sum;
    }
    int64_t Get(uint64_t key) const {
      if (young_.empty()) return 0;
      if (const auto found = young_.find(key); found != young_.end()) return found->second;
      const auto found = old_.find(key);
      return found == old_.end() ? 0 : found->second;
    }

   private:
    absl::flat_hash_map<uint64_t, int64_t> young_;
    absl::flat_hash_map<uint64_t, int64_t> old_;
  };

  RecentSums nanos_;
  RecentSums cancelled_;
};

}  // namespace tholos::base
