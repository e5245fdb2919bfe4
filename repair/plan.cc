#include "repair/plan.h"

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "base/check.h"

namespace tholos::repair {
namespace {

constexpr int64_t kDaySeconds = 86400;

// Tells which replica has which item.
class Holdings {
 public:
  explicit Holdings(const Comparison& comparison)
      : own_(comparison.page.hashes.begin(), comparison.page.hashes.end()),
        differences_(comparison.differences) {}

  bool Has(size_t replica, uint64_t hash) const {
    return own_.contains(hash) != std::ranges::binary_search(differences_[replica], hash);
  }

 private:
  const absl::flat_hash_set<uint64_t> own_;
  const std::vector<Hashes>& differences_;
};

Page MergeOfIntact(const Comparison& comparison, const Holdings& holdings) {
  Page fetched{.partitions = comparison.fetched};
  fetched.Hash(comparison.scan.session);
  Page intact;
  for (size_t i = 0; i < comparison.suspect.size(); ++i) {
    for (const Page* source : {&comparison.page, &std::as_const(fetched)}) {
      auto items = source->Select([&](uint64_t hash) { return holdings.Has(i, hash); });
      std::erase_if(items, [&](const data::Partition& partition) {
        return replica::Contains(comparison.suspect[i], partition.key.token);
      });
      intact.Merge(std::move(items));
    }
  }
  return intact;
}

void FindLacking(Comparison* comparison, Plan* plan) {
  Page& page = comparison->page;
  const Holdings holdings(*comparison);
  const std::optional<StaleRule>& rule = comparison->rule;
  const Page intact = rule.has_value() ? MergeOfIntact(*comparison, holdings) : Page();
  const bool grows = !comparison->fetched.empty();
  if (grows) page.Merge(std::move(comparison->fetched));
  if (rule.has_value()) {
    StaleRule counting = *rule;
    counting.was_on_intact_replica = [&](data::Token token, data::Timestamp timestamp) {
      const bool is_stale = rule->was_on_intact_replica(token, timestamp);
      const int64_t seconds = timestamp / 1'000'000;
      if (!is_stale &&
          (seconds < comparison->scan.cut_off_seconds || seconds > rule->now_seconds + kDaySeconds))
        ++plan->kept_in_doubt;
      return is_stale;
    };
    auto tombstones = TombstonesForStale(page.partitions, intact.partitions, counting);
    for (const data::Partition& partition : tombstones) {
      const auto is_suspect = [&partition](const TokenSet& tokens) {
        return replica::Contains(tokens, partition.key.token);
      };
      THOLOS_CHECK(std::ranges::any_of(comparison->suspect, is_suspect) &&
                   !std::ranges::all_of(comparison->suspect, is_suspect))
          << "a value is dropped only after a loss, and only if an intact replica was read";
    }
    plan->drops = !tombstones.empty();
    page.Merge(std::move(tombstones));
  }
  if (grows || plan->drops) page.Hash(comparison->scan.session);
  for (size_t i = 0; i < plan->lacking.size(); ++i) {
    Page lacking{.partitions = page.Select([&](uint64_t hash) { return !holdings.Has(i, hash); })};
    if (plan->drops && comparison->suspect[i].empty()) lacking.Purge(kLongAgoSeconds + 1);
    plan->totals.repaired += lacking.partitions.size();
    plan->lacking[i] = std::move(lacking.partitions);
  }
}

}  // namespace

Plan PlanPushes(Comparison comparison) {
  THOLOS_CHECK(comparison.suspect.size() == comparison.differences.size());
  Plan plan;
  plan.lacking.resize(comparison.differences.size());
  if (!std::ranges::all_of(comparison.differences, &Hashes::empty)) FindLacking(&comparison, &plan);
  const Step& scan = comparison.scan;
  for (const data::Partition& partition : comparison.page.partitions) {
    const auto rows = std::ranges::count_if(
        partition.rows, [&scan](const data::Row& row) { return row.LiveAt(scan.began_seconds); });
    plan.totals.rows += static_cast<uint64_t>(rows);
    if (rows > 0 && (!scan.after.has_value() || scan.after->key != partition.key))
      ++plan.totals.partitions;
  }
  return plan;
}

}  // namespace tholos::repair
