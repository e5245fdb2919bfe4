// RoleClasses: the scheduling classes of the roles that have used this node, and their names.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "base/async/owner.h"
#include "base/mutex.h"
#include "cql/auth/needs.h"

namespace tholos::cql {

// Thread-safe.
class RoleClasses {
 public:
  // Further roles get their classes too, but are all called "(other)".
  static constexpr size_t kNamesMax = 100'000;

  struct Class {
    std::string_view role;  // It lives as long as the RoleClasses.
    uint32_t id = base::WorkOwner::kNode;
  };

  // Confined to a shard.
  class Cache {
   public:
    explicit Cache(RoleClasses& classes) : classes_(classes) {}
    // A caller that is the node itself counts as the operator.
    Class Of(const auth::Identity& who);

   private:
    RoleClasses& classes_;
    absl::flat_hash_map<std::string, Class> known_;
    Class last_ = {auth::Identity::kAnonymous, base::WorkOwner::kAnonymous};
  };

  // Classes that are no roles have their names in parentheses.
  std::string_view NameOf(uint32_t id) const;

 private:
  Class Add(const std::string& role);

  mutable base::Mutex mutex_;
  std::multimap<uint32_t, std::string> names_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::cql
