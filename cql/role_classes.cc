#include "cql/role_classes.h"

#include <array>

namespace tholos::cql {
namespace {

constexpr std::array<std::string_view, 5> kBuiltInClasses = {
    "(node)", auth::Identity::kAnonymous, "(logins)", "(maintenance)", "(operator)"};
constexpr std::string_view kOtherClasses = "(other)";
constexpr size_t kCachedClassesMax = 10'000;

}  // namespace

RoleClasses::Class RoleClasses::Cache::Of(const auth::Identity& who) {
  if (who.role == last_.role) return last_;
  if (who.role.empty()) {
    const uint32_t id = who.is_node ? base::WorkOwner::kOperator : base::WorkOwner::kAnonymous;
    return {kBuiltInClasses[id], id};
  }
  if (known_.size() == kCachedClassesMax) known_.clear();
  const auto [entry, is_new] = known_.try_emplace(who.role);
  if (is_new) entry->second = classes_.Add(who.role);
  return last_ = entry->second;
}

RoleClasses::Class RoleClasses::Add(const std::string& role) {
  const uint32_t id = base::WorkOwner::OfRole(role).work_class;
  const base::MutexLock lock(&mutex_);
  for (auto [known, end] = names_.equal_range(id); known != end; ++known)
    if (known->second == role) return {known->second, id};
  if (names_.size() == kNamesMax) return {kOtherClasses, id};
  return {names_.emplace(id, role)->second, id};
}

std::string_view RoleClasses::NameOf(uint32_t id) const {
  if (id < kBuiltInClasses.size()) return kBuiltInClasses[id];
  const base::MutexLock lock(&mutex_);
  const auto found = names_.find(id);
  if (found == names_.end()) return kOtherClasses;
  return found->second;
}

}  // namespace tholos::cql
