#include "coordinator/decide/stale_proposal.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "coordinator/read/read.h"
#include "data/codec.h"
#include "data/pages.h"
#include "data/schema/tombstone_gc.h"
#include "replica/decisions.h"
#include "replica/write.h"

namespace tholos::coordinator {
namespace {

base::Task<absl::Status> RepairSlices(ShardContext& shard, const data::Mutation& mutation,
                                      std::vector<data::Slice> slices, base::Deadline deadline,
                                      data::Timestamp* newest) {
  Reader reader(shard);
  data::ReadCommand command{
      .table = mutation.table, .key = mutation.update.key, .slices = std::move(slices)};
  const RequestOptions options{
      .consistency = ConsistencyLevel::kAll, .deadline = deadline, .repair = true};
  for (data::Pages pages(reader, std::move(command), options); pages.more();) {
    THOLOS_CO_ASSIGN_OR_RETURN(const ReadPage page, co_await pages.Next());
    *newest = std::max(*newest, page.newest.value_or(data::kNoTimestamp));
  }
  co_return absl::OkStatus();
}

}  // namespace

bool IsStale(ShardContext& shard, const data::TableId& table, data::Timestamp ballot) {
  const auto schema = shard.cluster.state.Get()->schema().FindTable(table);
  if (schema == nullptr || shard.time.skew.TooWrong()) return false;
  const absl::Duration age =
      absl::Microseconds(shard.clock.WallMicros()) - absl::Microseconds(ballot);
  // A proposer stops at its deadline, and two clocks differ by at most twice the tolerated skew.
  const absl::Duration proposer_gone =
      std::min(replica::kOpenMax, 10 * shard.options.request_time_max + 2 * shard.time.skew.max());
  return age > std::max(proposer_gone,
                        absl::Seconds(data::UnpurgedSeconds(*schema, shard.clock.WallSeconds())));
}

base::Task<absl::StatusOr<bool>> RepairRowsOf(ShardContext& shard, std::string write,
                                              base::Deadline deadline) {
  THOLOS_CO_ASSIGN_OR_RETURN(const replica::Write parsed, replica::Write::Parse(std::move(write)));
  THOLOS_CO_ASSIGN_OR_RETURN(const data::Mutation mutation,
                             data::DecodeMutation(parsed.mutation()));
  data::Timestamp newest = data::kNoTimestamp;
  for (const data::RangeTombstone& range : mutation.update.range_tombstones)
    THOLOS_CO_RETURN_IF_ERROR(
        co_await RepairSlices(shard, mutation, {range.range}, deadline, &newest));
  std::vector<data::Slice> rows;
  rows.reserve(mutation.update.rows.size());
  for (const data::Row& row : mutation.update.rows)
    rows.push_back({row.clustering, data::Behind(row.clustering)});
  // Any read has the static row and the partition's tombstone. This slice adds no row to them.
  if (rows.empty()) rows.push_back({"", std::string(1, '\0')});
  THOLOS_CO_RETURN_IF_ERROR(
      co_await RepairSlices(shard, mutation, std::move(rows), deadline, &newest));
  co_return newest == replica::LargestTimestamp(mutation.update);
}

}  // namespace tholos::coordinator
