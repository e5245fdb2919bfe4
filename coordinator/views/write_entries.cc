// Every write to a table with views is preceded by its entries, whether a client, Paxos, the batchlog or a hint sends it.
#include <algorithm>
#include <tuple>

#include "base/async/when_all.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/requests.h"
#include "coordinator/views/entries.h"
#include "coordinator/views/write_entries.h"
#include "coordinator/write/write.h"
#include "data/codec.h"

namespace tholos::coordinator {
namespace {

constexpr size_t kEntryRowsAtOnce = 128;
constexpr size_t kEntryWriteBytes = 64 << 10;
// A replica that lacks the entries' table knows of a DROP that this node is about to learn.
constexpr absl::Duration kDropWait = absl::Milliseconds(500);

// Entries of one partition become one write.
std::vector<data::Mutation> Joined(std::vector<data::Mutation> entries, size_t bytes_max) {
  if (entries.size() <= 1) return entries;
  std::ranges::sort(entries, {}, [](const data::Mutation& each) {
    return std::tie(each.table, each.update.key, each.update.rows[0].clustering);
  });
  std::vector<data::Mutation> joined;
  size_t bytes = 0;
  for (data::Mutation& entry : entries) {
    THOLOS_CHECK(entry.update.rows.size() == 1);
    data::Row& row = entry.update.rows[0];
    bytes += data::ApproximateBytes(row);
    if (!joined.empty() && bytes <= bytes_max && joined.back().table == entry.table &&
        joined.back().update.key == entry.update.key &&
        joined.back().update.rows.back().clustering != row.clustering) {
      joined.back().update.rows.push_back(std::move(row));
    } else {
      bytes = 0;
      joined.push_back(std::move(entry));
    }
  }
  return joined;
}

}  // namespace

absl::Status CheckEntries(ShardContext& shard, const data::TableId& table,
                          const data::Partition& update, ConsistencyLevel level) {
  const ring::ClusterState& state = *shard.cluster.state.Get();
  for (const data::ViewPtr& view : state.schema().ViewsOf(table))
    for (const data::Row& row : update.rows) {
      std::vector<data::Mutation> entry;
      THOLOS_RETURN_IF_ERROR(AddEntries(*view, {.key = update.key, .rows = {row}}, {}, &entry));
      if (!entry.empty())
        THOLOS_RETURN_IF_ERROR(PlanKey(shard.cluster, state, view->table->keyspace,
                                       entry[0].update.key.token, level, PlanWrite)
                                   .status());
    }
  return absl::OkStatus();
}

base::Task<absl::Status> Writer::WriteEntriesFor(replica::WritePtr write, RequestOptions options) {
  THOLOS_CO_ASSIGN_OR_RETURN(data::Mutation mutation, data::DecodeMutation(write->mutation()));
  if (shard_.options.faults.Has("entries_written_at_one"))
    options.consistency = ConsistencyLevel::kOne;
  const ring::ClusterState::Ptr state = shard_.cluster.state.Get();
  const auto views = state->schema().ViewsOf(write->table);
  std::vector<data::Mutation> entries;
  std::vector<data::Row> rows = std::exchange(mutation.update.rows, std::vector<data::Row>(1));
  for (data::Row& row : rows) {
    std::swap(mutation.update.rows[0], row);
    // A key that is too long was refused by CheckViewKeys, unless the write is older than the view. The view's upkeep reports it then.
    for (const data::ViewPtr& view : views)
      AddEntries(*view, mutation.update, {PresentTime(shard_.time) / 1'000'000}, &entries)
          .IgnoreError();
    if (entries.size() >= kEntryRowsAtOnce || &row == &rows.back())
      THOLOS_CO_RETURN_IF_ERROR(
          co_await WriteEntries(std::exchange(entries, {}), options, write->timestamp));
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> Writer::WriteEntries(std::vector<data::Mutation> entries,
                                              RequestOptions options, data::Timestamp clock) {
  entries = Joined(std::move(entries),
                   std::min<size_t>(kEntryWriteBytes, shard_.options.mutation_bytes_max / 4));
  if (entries.size() == 1)
    co_return co_await WriteEntry(std::move(entries[0]), std::move(options), clock);
  // A page of a build that has to wait for other datacenters does so once.
  const bool is_far_build = options.background &&
                            options.consistency == ConsistencyLevel::kEachQuorum &&
                            shard_.cluster.state.Get()->datacenters().size() > 1;
  const size_t at_once = kEntryRowsAtOnce * (is_far_build ? 8 : 1);
  for (size_t next = 0; next < entries.size();) {
    std::vector<base::Task<absl::Status>> writes;
    while (next < entries.size() && writes.size() < at_once)
      writes.push_back(WriteEntry(std::move(entries[next++]), options, clock));
    const std::vector<absl::Status> written = co_await base::WhenAll(std::move(writes));
    for (const absl::Status& status : written)
      if (!status.ok()) co_return status;
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> Writer::WriteEntry(data::Mutation entry, RequestOptions options,
                                            data::Timestamp clock) {
  if (base::IsContended()) co_await base::YieldIfDue();
  THOLOS_CO_ASSIGN_OR_RETURN(replica::Write encoded,
                             replica::Write::Of(entry, shard_.options.mutation_bytes_max, clock));
  const replica::WritePtr write = std::make_shared<const replica::Write>(std::move(encoded));
  const absl::Status status = co_await Perform(write, options, /*sent=*/false);
  const auto error = base::GetRequestError(status);
  if (!error.has_value()) co_return status;
  const auto find = [&] { return shard_.cluster.state.Get()->schema().PeekTable(entry.table); };
  const base::Deadline end =
      std::min<base::Deadline>(options.deadline, shard_.clock.Now() + kDropWait);
  while (error->kind == base::RequestErrorKind::kFailure && find() != nullptr &&
         shard_.clock.Now() < end)
    co_await base::SleepFor(kDropWait / 50);
  if (find() == nullptr) co_return absl::OkStatus();
  co_return base::MakeRequestError(
      *error, base::StrCat("materialized view ", find()->name.substr(data::kEntriesPrefix.size()),
                           ": ", status.message()));
}

}  // namespace tholos::coordinator
