#include "cql/statistics/shard_statistics.h"

#include "absl/container/inlined_vector.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_join.h"
#include "base/checksum.h"
#include "cql/statistics/normalize.h"
#include "cql/text.h"
#include "data/schema/indexes.h"

namespace tholos::cql {
namespace {

// A batch is known by its first different statements, whatever their order and number.
absl::InlinedVector<size_t, 8> DistinctPlans(std::span<const PlanPtr> plans) {
  absl::InlinedVector<size_t, 8> distinct;
  for (size_t i = 0; i < plans.size() && distinct.size() < 8; ++i) {
    const uint64_t fingerprint = plans[i]->fingerprint();
    if (fingerprint != 0 && std::ranges::none_of(distinct, [&](size_t j) {
          return plans[j]->fingerprint() == fingerprint;
        }))
      distinct.push_back(i);
  }
  return distinct;
}

StatementName NameOfPlans(std::span<const PlanPtr> plans,
                          absl::FunctionRef<std::string(size_t)> text_of) {
  std::optional<StatementName> name;
  std::vector<std::string> texts;
  for (const size_t i : DistinctPlans(plans)) {
    texts.push_back(NormalizeStatement(text_of(i)));
    for (const auth::Need& need : plans[i]->needs().all) {
      const auto table =
          auth::Resource::FromStored(need.granted_on[0]).value_or(auth::Resource::AllKeyspaces());
      if (!name) name = {table.keyspace, table.name, ""};
      if (name->keyspace != table.keyspace) name = StatementName();
      if (name->table != table.name) name->table.clear();
    }
  }
  std::ranges::sort(texts);
  StatementName result = name.value_or(StatementName());
  result.query = plans.size() == 1
                     ? texts[0]
                     : Abbreviate("BEGIN BATCH " + absl::StrJoin(texts, "; ") + "; APPLY BATCH",
                                  kNormalizedBytesMax);
  return result;
}

}  // namespace

uint64_t ShardStatistics::FingerprintOf(const Plan& plan, uint64_t of_text) {
  const std::vector<auth::Need>& needs = plan.needs().all;
  if (needs.empty() || (plan.write_plan() == nullptr && plan.kind() != "select" &&
                        plan.kind() != "batch" && plan.kind() != "transaction"))
    return 0;
  for (const auth::Need& need : needs) {
    const std::string& table = need.granted_on[0];
    const auto system =
        table.starts_with("data/system") ? auth::Resource::FromStored(table) : std::nullopt;
    if (system && auth::IsKeyspaceOfNodes(system->keyspace)) return 0;
    of_text = base::Checksum64(table, of_text);
  }
  return of_text | 1;
}

ShardStatistics::Entry* ShardStatistics::EntryOf(std::span<const PlanPtr> plans,
                                                 absl::FunctionRef<std::string(size_t)> text_of) {
  uint64_t fingerprint = 0;
  if (plans.size() == 1) {
    fingerprint = plans[0]->fingerprint();
  } else {
    for (const size_t i : DistinctPlans(plans)) fingerprint += 2 * plans[i]->fingerprint();
  }
  if (fingerprint == 0) return nullptr;
  if (Entry* known = Find(fingerprint)) return known;
  if (entries_.size() >= kStatementsMax) Evict();
  Entry& entry = entries_[fingerprint];
  entry.stats.name = NameOfPlans(plans, text_of);
  entry.stats.is_read = plans[0]->kind() == "select";
  return &entry;
}

void ShardStatistics::Evict() {
  std::vector<std::pair<uint64_t, uint64_t>> by_usage;
  for (auto& [fingerprint, entry] : entries_) {
    by_usage.emplace_back(entry.usage, fingerprint);
    entry.usage /= 2;
  }
  std::ranges::nth_element(by_usage, by_usage.begin() + (kStatementsMax / 4));
  for (const auto& [usage, fingerprint] : std::span(by_usage).first(kStatementsMax / 4)) {
    const auto evicted = entries_.extract(fingerprint);
    others_[evicted.mapped().stats.is_read ? 1 : 0].Merge(evicted.mapped().stats);
  }
}

void ShardStatistics::Record(std::span<const PlanPtr> plans,
                             absl::FunctionRef<std::string(size_t i)> text_of,
                             base::MonotonicTime began, const Request& request,
                             absl::Status* status, std::string_view role) {
  Entry* entry = EntryOf(plans, text_of);
  if (entry == nullptr) return;
  const auto nanos = static_cast<uint64_t>(clock_.Now().nanos - began.nanos);
  const auto* rows = std::get_if<RowsResult>(&request.result.result);
  const uint64_t returned = rows != nullptr && status->ok() ? rows->row_count : 0;
  const ReadWork& work = request.work;
  entry->Count(nanos, returned, work.rows);
  entry->NoteRole(role);
  StatementStats& stats = entry->stats;
  stats.tombstones += work.tombstones;
  if (!status->ok()) {
    ++stats.errors;
    const std::string table = stats.name.keyspace + "." + stats.name.table;
    status->SetPayload(kFailedTablePayload, absl::Cord(table));
  }
  if (work.tombstones >= std::max<uint64_t>(1000, 100 * work.rows)) {
    ++stats.tombstone_calls;
    stats.last_tombstone_call_micros = request.wall_micros;
  }
  if (work.scanned_for != nullptr && work.rows >= std::max<uint64_t>(1000, 10 * returned)) {
    ++stats.scans;
    const std::string& column = work.scanned_for->name;
    const auto table = request.state->schema().FindTable(stats.name.keyspace, stats.name.table);
    // An index that the column has already does not serve the statement.
    const bool helps =
        work.index_would_help && table != nullptr &&
        std::ranges::count(data::IndexesOf(*table), column, &data::IndexSchema::column) == 0;
    stats.scanned_for = helps ? column.substr(0, 256) : "";
    stats.last_scan_micros = request.wall_micros;
  }
  if (absl::Nanoseconds(nanos) < slow_from_) return;
  if (slow_.size() == kSlowMax) slow_.pop_front();
  slow_.push_back({.name = stats.name,
                   .began_micros = clock_.WallMicros() - static_cast<int64_t>(nanos / 1000),
                   .nanos = nanos,
                   .rows_read = work.rows,
                   .tombstones = work.tombstones,
                   .error = status->ok() ? "" : absl::StatusCodeToString(status->code()),
                   .id = ++slow_count_,
                   .role = std::string(role)});
}

std::vector<StatementStats> ShardStatistics::Statements() const {
  std::vector<StatementStats> all;
  all.reserve(entries_.size() + others_.size());
  for (const auto& [fingerprint, entry] : entries_) all.push_back(entry.stats);
  for (const StatementStats& others : others_)
    if (others.latencies.count() > 0) all.push_back(others);
  return all;
}

RequestTotals ShardStatistics::Totals() const {
  RequestTotals totals;
  const auto add = [&totals](const StatementStats& stats) {
    (stats.is_read ? totals.reads : totals.writes).Merge(stats.latencies);
    totals.errors += stats.errors;
  };
  for (const auto& [fingerprint, entry] : entries_) add(entry.stats);
  std::ranges::for_each(others_, add);
  return totals;
}

}  // namespace tholos::cql
