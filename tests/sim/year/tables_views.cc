// Two materialized views of the table `cells`. The table's model checks each of their reads.
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/views/build_progress.h"
#include "tests/sim/year/tables.h"

namespace tholos::sim::year {
namespace {

Task<absl::Status> TryDropWithViews(World& world, std::string table) {
  const auto run = [&world](const std::string& text) {
    return world.Send(world.NewRequest(world.AnyNode(), Level::kQuorum, text),
                      {.timeout = absl::Seconds(5)});
  };
  const Answer views = co_await run("SELECT view_name, base_table_name FROM system_schema.views");
  for (const auto& row : views.rows)
    if (row[1] == table)
      THOLOS_CO_RETURN_IF_ERROR(
          (co_await run("DROP MATERIALIZED VIEW IF EXISTS y." + row[0].value_or(""))).status);
  co_return (co_await run("DROP TABLE IF EXISTS y." + table)).status;
}

// Until then a view can lack a failed write that a read of the table has found. Leaderboards checks acknowledged ones in that time.
bool IsBuiltFromAllReplicas(World& world, const std::string& name) {
  return std::ranges::all_of(world.Serving(), [&](int n) {
    const data::ViewPtr view =
        world.cluster().node(n)->cluster()->schema().FindView(kKeyspace, name);
    return view == nullptr || !coordinator::IsBuilding(*view);
  });
}

}  // namespace

Task<void> DropWithViews(World& world, std::string table) {
  co_await world.Insist("a DROP with views", [&] { return TryDropWithViews(world, table); });
}

bool MissesDropOfView(World& world, int n, const std::string& name) {
  if (!world.cluster().serving(n)) return false;
  const data::ViewPtr own = world.cluster().node(n)->cluster()->schema().FindView(kKeyspace, name);
  const data::ViewPtr newest = world.Metadata()->schema->FindView(kKeyspace, name);
  return own != nullptr && (newest == nullptr || newest->entries->id != own->entries->id);
}

Task<void> Tables::UseViews() {
  const bool by_row = world_.Chance(0.5);
  if (world_.Chance(0.1)) {
    const std::string name = by_row ? "y.by_row" : "y.by_value";
    std::string text =
        base::StrCat("CREATE MATERIALIZED VIEW IF NOT EXISTS ", name,
                     " AS SELECT p, c, v, m, e, l FROM y.cells WHERE c IS NOT NULL ",
                     by_row ? "PRIMARY KEY (c, p)" : "AND v IS NOT NULL PRIMARY KEY ((p, c), v)");
    if (world_.Chance(0.05)) text = "DROP MATERIALIZED VIEW " + name;
    if (world_.Chance(0.05)) text = "ALTER MATERIALIZED VIEW " + name + " WITH comment = 'altered'";
    (void)co_await world_.Send(world_.NewRequest(world_.AnyNode(), Level::kQuorum, text));
  }
  const int64_t row = world_.random().Between(0, 2);
  if (by_row) co_return co_await ReadViewByRow(row);
  const int64_t partition = world_.random().Between(0, kCellPartitions - 1);
  Report("view by_value", co_await ReadViewByValue(partition, row));
}

Task<void> Tables::ReadViewByRow(int64_t row) {
  const RequestPtr request =
      world_.NewRequest(world_.AnyNode(), Level::kQuorum,
                        base::StrCat("SELECT p, c, v, m, e, l FROM y.by_row WHERE c = ", row));
  const bool was_built = IsBuiltFromAllReplicas(world_, "by_row");
  const bool was_dropped = MissesDropOfView(world_, request->node, "by_row");
  const Answer answer =
      co_await world_.Send(request, {.page_size = world_.Chance(0.2) ? 2U : 100U});
  if (!answer.status.ok() || (was_dropped && MissesDropOfView(world_, request->node, "by_row")))
    co_return;
  ++world_.report().reads;
  Partitions found = CellsOf(answer);
  for (int64_t p = 0; p < kCellPartitions; ++p)
    if (was_built || found.contains(p))
      Report("view by_row", cells_[static_cast<size_t>(p)].Check(*request, {row, row}, found[p]));
}

// Values grow, so a lower bound keeps the read from finding the row by a former key.
Task<std::string> Tables::ReadViewByValue(int64_t partition, int64_t row) {
  const int64_t from = world_.NextValue() - world_.random().Between(0, 500);
  const RequestPtr request =
      world_.NewRequest(world_.AnyNode(), Level::kQuorum,
                        base::StrCat("SELECT p, c, v FROM y.by_value WHERE p = ", partition,
                                     " AND c = ", row, " AND v >= ", from));
  const bool was_built = IsBuiltFromAllReplicas(world_, "by_value");
  const bool was_dropped = MissesDropOfView(world_, request->node, "by_value");
  const Answer answer = co_await world_.Send(request);
  if (was_dropped && MissesDropOfView(world_, request->node, "by_value")) co_return "";
  if (!answer.status.ok() || answer.pages > 1 || (!was_built && answer.rows.empty())) co_return "";
  ++world_.report().reads;
  if (answer.rows.size() > 1) co_return "a row is repeated: " + request->ToString();
  co_return cells_[static_cast<size_t>(partition)].Check(*request, {row, row, 'v'},
                                                         CellsOf(answer)[partition], from);
}

}  // namespace tholos::sim::year
