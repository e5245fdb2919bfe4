#include "repair/scrubber.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "base/disk_error.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/system_replication.h"
#include "data/schema/stored_tables.h"
#include "data/schema/views.h"
#include "replica/decisions.h"

namespace tholos::repair {
namespace {

constexpr absl::Duration kSuspectsInterval = absl::Seconds(2);
constexpr absl::Duration kScrubRetry = absl::Seconds(5);
// Every failed read makes a file suspect again, so damage that stays is checked only this often.
constexpr absl::Duration kLossRecheck = absl::Minutes(10);
constexpr absl::Duration kScrubLook = absl::Minutes(1);
// The scrub of a larger table would delay the checks of suspect files, so it is left to ScrubSlowly.
constexpr uint64_t kScrubAtOnceBytes = 1 << 30;

// A shard's own file spans the stripes of all other shards, which have lost nothing.
TokenSet WithinStripes(const TokenSet& tokens, const storage::Damage& damage,
                       base::Sharding sharding) {
  if (!sharding.striped() || damage.shared) return tokens;
  const auto shard = static_cast<int>(damage.shard);
  TokenSet stripes;
  for (const auto& [from, last] : tokens) {
    for (auto first = sharding.FirstTokenOf(shard, from, last); first.has_value();) {
      const auto behind = sharding.FirstTokenOf((shard + 1) % sharding.count, *first, last);
      stripes.push_back({*first, behind.has_value() ? *behind - 1 : last});
      first = behind.has_value() ? sharding.FirstTokenOf(shard, *behind, last) : std::nullopt;
    }
  }
  return stripes;
}

}  // namespace

Scrubber::Scrubber(Context& context, Ledger& ledger)
    : context_(context),
      ledger_(ledger),
      damaged_files_(context.metrics.AddCounter("tholos_repair_damaged_files_total",
                                                "Damaged SSTables that were set aside")),
      lost_tables_(
          context.metrics.AddGauge("tholos_repair_unrecoverable_tables",
                                   "Tables with lost rows that no other replica can restore")) {}

std::string Scrubber::LossOf(const data::TableId& table) const {
  const auto found = losses_.find(table);
  if (found != losses_.end()) return found->second;
  const TokenSet lost = ledger_.Peek(table).unrecoverable;
  if (lost.empty()) return disk_errors_.contains(table) ? disk_errors_.at(table) : "";
  return "rows may be lost: too few intact replicas had the token ranges " +
         replica::DescribeTokens(lost);
}

bool Scrubber::IsOfView(const data::TableId& table) const {
  return data::ViewOfEntries(context_.cluster.Get()->schema(), table) != nullptr;
}

base::Task<absl::Status> Scrubber::RebuildView(data::TableId entries, std::string why) {
  const data::ViewPtr view = data::ViewOfEntries(context_.cluster.Get()->schema(), entries);
  THOLOS_CHECK(view != nullptr);
  // A build would stop at the table's damage, and the whole view would refuse reads.
  absl::Status status = absl::FailedPreconditionError("its table has a damaged file");
  if (!losses_.contains(view->table->id)) status = co_await context_.rebuild_view(entries);
  context_.log.Warning("repair", base::StrCat("the view ", view->shown->QualifiedName(),
                                              " has lost entries (", why, "). ",
                                              status.ok() ? "It is built again from its table"
                                                          : "Its new build cannot begin yet: ",
                                              status.message()));
  co_return status;
}

base::Task<absl::StatusOr<Finding>> Scrubber::Handle(data::TableId table, storage::Damage damage,
                                                     Action action) {
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  const auto schema = state->schema().FindTable(table);
  if (schema == nullptr) co_return absl::NotFoundError("the table was dropped or truncated");
  const auto groups = ledger_.Groups(*state, schema->keyspace);
  Finding finding{.error = damage.error, .lost = replica::Normalized(damage.lost)};
  // Tokens that this node does not own may be the last copy too (cluster/range_cleanup.h).
  finding.lost_for_good = finding.lost;
  for (const Group& group : *groups) {
    if (group.replicas.size() > (group.Has(context_.self) ? 1U : 0U) ||
        schema->keyspace == cluster::kExpendableKeyspace)
      finding.lost_for_good = replica::Minus(finding.lost_for_good, group.tokens);
  }
  if (action != Action::kReport && !finding.lost_for_good.empty() && IsOfView(table)) {
    const absl::Status begun = co_await RebuildView(table, finding.error);
    if (!begun.ok()) {
      base::StrAppend(&finding.error, ". The view cannot be built again yet: ", begun.message());
      co_return finding;
    }
    finding.error += ". The view is built again; `tholos tasks` shows the progress";
    finding.lost_for_good.clear();
    finding.set_aside = true;
    damaged_files_.Add();
    co_return finding;
  }
  if (action == Action::kReport || (action == Action::kHeal && !finding.lost_for_good.empty()))
    co_return finding;

  // No pass may close the gap before the file has lost its tokens.
  const auto held = ledger_.held.insert(table);
  if (CareOf(*state, *schema) != Care::kNone && !context_.faults.Has("damage_forgotten")) {
    const bool has_unrepaired = CareOf(*state, *schema) != Care::kFull ||
                                !context_.state.MarksOf(table)->Peek(finding.lost).empty();
    ledger_.OpenGap(
        table, {.tokens = WithinStripes(
                    replica::Common(finding.lost, SharedTokens(*groups, context_.self)), damage,
                    context_.executor.sharding()),
                .complete_before_seconds = std::max(kNever, damage.oldest_tombstone_seconds),
                .lost_until_seconds = has_unrepaired ? kUnlimited : kNever});
  }
  absl::Status status = co_await ledger_.Save();
  if (status.ok()) status = co_await context_.engine->upkeep().SetAside(table, std::move(damage));
  ledger_.held.erase(held);
  if (!status.ok()) co_return status;
  finding.set_aside = true;
  damaged_files_.Add();
  context_.log.Warning(
      "repair",
      base::StrCat("a damaged file of ", schema->QualifiedName(), " was set aside (", finding.error,
                   "). The token ranges ", replica::DescribeTokens(finding.lost),
                   finding.lost_for_good.empty() ? " are restored from the other replicas"
                                                 : " have lost rows"));
  co_return finding;
}

base::Task<absl::StatusOr<std::vector<Finding>>> Scrubber::Scrub(data::TableId table,
                                                                 bool all_files, Action action) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      std::vector<storage::Damage> damages,
      co_await context_.engine->upkeep().FindDamage(table, all_files, &context_.stop_flag));
  std::vector<Finding> findings;
  std::string loss;
  for (storage::Damage& damage : damages) {
    THOLOS_CO_ASSIGN_OR_RETURN(Finding finding, co_await Handle(table, std::move(damage), action));
    if (!finding.set_aside && !finding.lost_for_good.empty()) {
      base::StrAppend(&loss, loss.empty() ? "rows are lost: " : "; ", finding.error,
                      ": no other replica has its rows in the token ranges ",
                      replica::DescribeTokens(finding.lost_for_good, 100));
    }
    findings.push_back(std::move(finding));
    if (context_.cluster.Get()->schema().PeekTable(table) == nullptr) co_return findings;
  }
  const auto schema = context_.cluster.Get()->schema().FindTable(table);
  if (!loss.empty() && schema != nullptr && std::exchange(losses_[table], loss) != loss &&
      !IsOfView(table)) {
    context_.log.Error(
        "repair",
        base::StrCat(loss, ". Restore a backup, or give these rows up with `tholos repair scrub ",
                     schema->QualifiedName(), " --discard`"));
  }
  if (loss.empty() && all_files && losses_.erase(table) > 0) next_checks_.erase(table);
  if (all_files) disk_errors_.erase(table);
  // The lost entries of a view are never given up: its new build ends the loss.
  if (action == Action::kDiscard && !IsOfView(table)) {
    const auto clear = [](TableRecord& record) { record.unrecoverable.clear(); };
    ledger_.Change(table, clear);
    // Lost commits were of the keyspace's tables.
    if (schema != nullptr) {
      if (const auto paxos = context_.cluster.Get()->schema().FindTable(schema->keyspace,
                                                                        replica::kDecisionsTable))
        ledger_.Change(paxos->id, clear);
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await ledger_.Save());
  }
  co_return findings;
}

void Scrubber::Start() {
  const base::WorkOwner owner = base::WorkOwner::Maintenance();
  context_.runner.Start({.name = "repair.damaged_files",
                         .is_bulk = true,
                         .period = kSuspectsInterval,
                         .owner = owner},
                        &Scrubber::WatchSuspects, this);
  if (context_.options.scrub_interval != absl::InfiniteDuration())
    context_.runner.Start(
        {.name = "repair.scrub", .is_bulk = true, .period = kScrubLook, .owner = owner},
        &Scrubber::ScrubSlowly, this);
}

base::Task<absl::Status> Scrubber::WatchSuspects() {
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  const auto is_dropped = [&state](const auto& of) {
    return state->schema().FindTable(of.first) == nullptr;
  };
  std::erase_if(losses_, is_dropped);
  std::erase_if(retries_, is_dropped);
  std::set<data::TableId> lost = ledger_.TablesWithUnrecoverableTokens();
  for (const auto& [table, loss] : losses_) lost.insert(table);
  for (const data::TableId& table : lost) {
    if (!IsOfView(table) || next_checks_.contains(table)) continue;
    const absl::Status begun = co_await RebuildView(table, "no intact replica has them");
    if (!begun.ok())
      next_checks_[table] =
          context_.clock.Now() + (absl::IsFailedPrecondition(begun) ? kScrubLook : kScrubRetry);
  }
  lost_tables_.Set(static_cast<int64_t>(lost.size()));
  std::erase_if(next_checks_, [this](const auto& of) { return of.second < context_.clock.Now(); });
  std::set<data::TableId> tables;
  for (const auto& [table, retry] : retries_) tables.insert(table);
  for (const data::TableId& table : co_await context_.engine->upkeep().SuspectTables())
    tables.insert(table);
  for (const data::TableId& table : tables) {
    if (!next_checks_.contains(table) && !context_.runner.stopping())
      co_await ScrubOrRetry(table, /*all_files=*/retries_.contains(table));
  }
  co_return retries_.empty() ? absl::OkStatus() : retries_.begin()->second.error;
}

base::Task<void> Scrubber::ScrubOrRetry(data::TableId table, bool all_files) {
  const auto findings = co_await Scrub(table, all_files, Action::kHeal);
  if (base::IsDiskError(findings.status())) {
    disk_errors_[table] =
        base::StrCat("the disk fails during a scrub: ", findings.status().message());
    context_.log.Error("repair", disk_errors_[table]);
  }
  if (findings.ok() || absl::IsNotFound(findings.status())) {
    disk_errors_.erase(table);
    retries_.erase(table);
    if (findings.ok() && !std::ranges::all_of(*findings, &Finding::set_aside))
      next_checks_[table] = context_.clock.Now() + kLossRecheck;
    if (all_files || !findings.ok() || std::ranges::none_of(*findings, &Finding::set_aside))
      co_return;
    // A bad disk seldom damages one file alone. The others heal with it, and not one after another.
    const auto stats = co_await context_.engine->Stats(table);
    if (stats.ok() && stats->sstable_bytes <= kScrubAtOnceBytes) {
      co_await ScrubOrRetry(table, /*all_files=*/true);
    } else {
      ledger_.Change(table, [](TableRecord& record) { record.scrubbed_seconds = 0; });
    }
    co_return;
  }
  Retry& retry = retries_[table];
  retry.error = findings.status();
  next_checks_[table] = context_.clock.Now() +
                        base::Backoff(kScrubRetry, absl::Hours(12), (2 * retry.failures++) + 1);
}

// A table's first scrub comes one interval after this node has first seen the table.
base::Task<absl::Status> Scrubber::ScrubSlowly() {
  const data::Schema::Ptr schema = context_.cluster.Get()->schema_ptr();
  for (const auto& table : schema->tables()) {
    const int64_t now = context_.clock.WallSeconds();
    const int64_t scrubbed = ledger_.Peek(table->id).scrubbed_seconds;
    if (scrubbed != kNever) {
      if (absl::AbsDuration(absl::Seconds(now - scrubbed)) < context_.options.scrub_interval)
        continue;
      co_await ScrubOrRetry(table->id, /*all_files=*/true);
      if (context_.runner.stopping()) co_return absl::OkStatus();
    }
    ledger_.Change(table->id, [now](TableRecord& record) { record.scrubbed_seconds = now; });
  }
  co_return co_await ledger_.SaveIfDue();
}

}  // namespace tholos::repair
