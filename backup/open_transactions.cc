#include "backup/open_transactions.h"

#include <string>
#include <utility>

#include "backup/text.h"
#include "base/status_macros.h"
#include "coordinator/coordinator_impl.h"
#include "coordinator/transaction/record.h"
#include "data/pages.h"

namespace tholos::backup {
namespace {

constexpr size_t kCollectedCommitsMax = 1024;
// A live coordinator gets this long to end its transaction undisturbed.
constexpr absl::Duration kCoordinatorTime = absl::Seconds(1);
constexpr absl::Duration kFinishTime = absl::Seconds(10);

absl::Status CollectCommits(const data::ReadResult& page, std::vector<std::string>* commits) {
  for (const data::Partition& partition : page.partitions) {
    for (const data::Row& row : partition.rows) {
      const auto proposal = coordinator::DecodeProposal(replica::DecisionOf(row, 0).proposal);
      if (!proposal.ok()) continue;  // a promise, or the note of a request id
      THOLOS_ASSIGN_OR_RETURN(auto record, coordinator::RecordOf(*proposal));
      if (!record.has_value() || !record->is_commit()) continue;
      record->writes.clear();  // The anchor's quorum has them.
      commits->push_back(Encode(*record));
    }
  }
  return absl::OkStatus();
}

bool HasGap(const Context& context, const data::TableId& table) {
  return !context.repair.CheckComplete(table, {sstable::TokenInterval::All()}).ok();
}

Task<absl::Status> FinishCommits(Context& context, std::vector<std::string> commits,
                                 const std::atomic<bool>& stop) {
  if (!commits.empty()) co_await context.runner.Sleep(kCoordinatorTime);
  for (std::string& commit : commits) {
    if (stop) co_return absl::CancelledError("the backup was stopped");
    const absl::Status status = co_await context.coordinator->FinishTransaction(
        std::move(commit), context.clock.Now() + kFinishTime);
    if (!status.ok())
      co_return absl::UnavailableError("an open transaction cannot be completed: " +
                                       MessageOf(status));
  }
  co_return absl::OkStatus();
}

}  // namespace

std::vector<std::shared_ptr<const data::TableSchema>> TablesWithCommits(
    const ring::ClusterState& state) {
  auto tables = state.schema().tables();
  std::erase_if(tables, [](const auto& table) { return table->name != replica::kDecisionsTable; });
  return tables;
}

Task<absl::StatusOr<FinishedTransactions>> FinishOpenTransactions(Context& context,
                                                                  std::vector<data::TableId> tables,
                                                                  const std::atomic<bool>& stop) {
  std::vector<std::string> commits;
  FinishedTransactions finished;
  for (const data::TableId& table : tables) {
    bool had_gap = HasGap(context, table);
    for (data::Pages pages(*context.engine, {.table = table, .row_limit = 500},
                           base::Deadline::Infinite());
         pages.more();) {
      if (stop) co_return absl::CancelledError("the backup was stopped");
      const auto page = co_await pages.Next();
      if (absl::IsNotFound(page.status())) break;  // Each remaining keyspace has the commit too.
      if (!page.ok()) co_return page.status();
      had_gap |= HasGap(context, table);
      THOLOS_CO_RETURN_IF_ERROR(CollectCommits(*page, &commits));
      if (commits.size() >= kCollectedCommitsMax)
        THOLOS_CO_RETURN_IF_ERROR(
            co_await FinishCommits(context, std::exchange(commits, {}), stop));
      co_await base::Yield();
    }
    if (had_gap) finished.incomplete.push_back(table);
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await FinishCommits(context, std::move(commits), stop));
  finished.micros = context.NowMicros();
  co_return finished;
}

}  // namespace tholos::backup
