#include "node/purge/remains.h"

#include "backup/schedule.h"
#include "base/status_macros.h"
#include "cluster/metadata_log.h"
#include "coordinator/system_schema.h"
#include "data/schema/cdc.h"
#include "data/schema/tombstone_gc.h"
#include "node/monitor/future_writes.h"
#include "node/node_options.h"
#include "node/purge/leftovers.h"
#include "replica/request_notes.h"

namespace tholos::node {
namespace {

using base::Task;
using Sentences = std::vector<std::string>;

std::string SpanText(int64_t seconds) {
  if (seconds >= 86400 && seconds % 86400 == 0) return base::StrCat(seconds / 86400, "d");
  return seconds == 0 ? "0s" : absl::FormatDuration(absl::Seconds(seconds));
}

Task<absl::Status> AddOfTable(const PurgeContext& context, const data::TableSchema& table,
                              Sentences* out) {
  const std::string name = table.QualifiedName();
  out->push_back(base::StrCat(
      "Tombstones of ", name, " keep the keys of deleted rows and collection elements for ",
      SpanText(data::GraceSeconds(table)),
      " after the deletion, and until a later repair. A purge after that removes them."));
  if (const int32_t ttl = data::CdcLimitsOf(table).ttl_seconds; table.options.cdc)
    out->push_back(base::StrCat(
        "The change log of ", name, " keeps the keys of changed rows ",
        ttl == 0 ? "until it is full" : "for up to " + SpanText(int64_t{ttl} * 5 / 4), "."));
  THOLOS_CO_ASSIGN_OR_RETURN(
      const monitor::FutureWrites future,
      co_await monitor::FindFutureWrites(context.node, context.engine, context.options,
                                         context.deps.clock, table, base::Deadline::Infinite()));
  if (future.found())
    out->push_back(base::StrCat(
        name, " has ", future.Describe(),
        ". A plain DELETE leaves those rows: use DELETE with IF EXISTS, and purge again."));
  co_return absl::OkStatus();
}

void AddOfBackups(const PurgeContext& context, Sentences* out) {
  const backup::Schedule schedule = backup::Schedule::Of(*context.node.metadata().metadata());
  if (!schedule.location.empty())
    out->push_back(base::StrCat(
        "Scheduled backups", schedule.log_stream.IsNil() ? "" : " and shipped commit logs", " in ",
        schedule.location, " stay for ", SpanText(schedule.keep_seconds + schedule.every_seconds),
        ", and a dropped table's last one until you prune it."));
  out->emplace_back("Any backup that you took by hand stays until you prune it.");
}

}  // namespace

Task<absl::StatusOr<Sentences>> FindRemains(const PurgeContext& context, const PurgeScope& scope) {
  Sentences remains;
  for (const auto& table : scope.tables)
    THOLOS_CO_RETURN_IF_ERROR(co_await AddOfTable(context, *table, &remains));
  if (!scope.paxos_tables.empty())
    remains.push_back(base::StrCat(
        "The Paxos state keeps partition keys for 3d after their last lightweight transaction, and "
        "results of transactions for ",
        SpanText(absl::ToInt64Seconds(replica::kRequestNoteLife)),
        ". A purge after that removes them."));
  THOLOS_CO_ASSIGN_OR_RETURN(const Sentences leftovers, co_await FindLeftovers(context, scope));
  remains.insert(remains.end(), leftovers.begin(), leftovers.end());
  THOLOS_CO_ASSIGN_OR_RETURN(const auto traces,
                             co_await context.engine.Stats(coordinator::SessionsTable().id));
  if (traces.partitions > 0)
    remains.emplace_back(
        "Traces keep statements and their values for 1d. A purge after that removes them.");
  if (context.options.backup.stores != nullptr) AddOfBackups(context, &remains);
  remains.emplace_back("The node's log and the console's history can name partition keys.");
  if (context.options.audit != nullptr)
    remains.emplace_back("The audit log keeps statements until its files rotate.");
  co_return remains;
}

}  // namespace tholos::node
