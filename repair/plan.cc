#include "repair/plan.h"

#include <algorithm>
#include <utility>

#include "absl/container/btree_map.h"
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

// What the replicas have, as far as the proof of stale.h needs it.
struct Evidence {
  Page intact;                            // the merge of the replicas that are not suspect
  absl::btree_map<ValueId, bool> proven;  // by all suspect replicas that have the value
};

void JudgeValues(const StaleRule& rule, size_t holder, const data::Partition& partition,
                 Evidence* evidence) {
  const data::Token token = partition.key.token;
  replica::ForEachValue(partition, [&](std::string_view clustering, data::Timestamp timestamp) {
    const ValueId value{token, timestamp, replica::FilterOfRow(token, clustering)};
    evidence->proven.emplace(value, true).first->second &=
        rule.was_on_intact_replica(holder, value);
  });
}

Evidence GatherEvidence(const Comparison& comparison, const StaleRule& rule,
                        const Holdings& holdings) {
  Page fetched{.partitions = comparison.fetched};
  fetched.Hash(comparison.scan.session);
  Evidence evidence;
  for (size_t i = 0; i < comparison.suspect.size(); ++i) {
    const auto is_suspect = [&](const data::Partition& partition) {
      return replica::Contains(comparison.suspect[i], partition.key.token);
    };
    for (const Page* source : {&comparison.page, &std::as_const(fetched)}) {
      auto items = source->Select([&](uint64_t hash) { return holdings.Has(i, hash); });
      for (const data::Partition& partition : items)
        if (is_suspect(partition)) JudgeValues(rule, i, partition, &evidence);
      std::erase_if(items, is_suspect);
      evidence.intact.Merge(std::move(items));
    }
  }
  return evidence;
}

void FindLacking(Comparison* comparison, Plan* plan) {
  Page& page = comparison->page;
  const Holdings holdings(*comparison);
  const std::optional<StaleRule>& rule = comparison->rule;
  const Evidence evidence =
      rule.has_value() ? GatherEvidence(*comparison, *rule, holdings) : Evidence();
  const bool grows = !comparison->fetched.empty();
  if (grows) page.Merge(std::move(comparison->fetched));
  if (rule.has_value()) {
    const auto is_proven = [&](const ValueId& value) {
      const auto found = evidence.proven.find(value);
      const bool is_stale = found != evidence.proven.end() && found->second;
      const int64_t seconds = value.timestamp / 1'000'000;
      if (!is_stale && (seconds < comparison->purged_before_seconds ||
                        seconds > rule->now_seconds + kDaySeconds))
        ++plan->kept_in_doubt;
      return is_stale;
    };
    auto tombstones =
        TombstonesForStale(page.partitions, evidence.intact.partitions, *rule, is_proven);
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
