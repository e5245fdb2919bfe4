// The statements on the table `cells`. Every value that they write is unique.
#include <utility>

#include "base/strings.h"
#include "tests/sim/year/tables.h"

namespace tholos::sim::year {
namespace {

constexpr int64_t kCellRows = 3;
constexpr int64_t kCollectionKeys = 3;
constexpr char kSelectCells[] = "SELECT p, c, v, s, m, e, l FROM y.cells";

CellChange ValueChange(const Cell& cell, int64_t value) {
  return {.cells = CellRange::Of(cell), .value = value};
}

std::string WhereRow(int64_t partition, int64_t row) {
  return base::StrCat(" WHERE p = ", partition, " AND c = ", row);
}

}  // namespace

Tables::Modification Tables::AnyDelete(int64_t partition, const std::string& with) {
  const int64_t row = world_.random().Between(0, kCellRows - 1);
  const std::string from = base::StrCat("FROM y.cells", with, " WHERE p = ", partition);
  const auto erase = [](std::string text, CellRange cells) {
    return Modification{.text = std::move(text), .changes = {{.cells = cells}}};
  };
  switch (world_.random().Below(8)) {
    case 0:
      return erase("DELETE " + from, {});
    case 1:
      return erase(base::StrCat("DELETE ", from, " AND c >= ", row), {.first_row = row});
    case 2:
      return erase(base::StrCat("DELETE ", from, " AND c < ", row + 1), {0, row});
    case 3:
      return erase("DELETE s " + from, {kStaticRow, kStaticRow});
    case 4:
      return erase(base::StrCat("DELETE l ", from, " AND c = ", row), {row, row, 'l'});
    case 5:
      return erase(base::StrCat("UPDATE y.cells", with, " SET v = null", WhereRow(partition, row)),
                   {row, row, 'v'});
    default:
      return erase(base::StrCat("DELETE ", from, " AND c = ", row), {row, row});
  }
}

Tables::Modification Tables::AnyCollectionUpdate(int64_t partition, const std::string& with) {
  const int64_t row = world_.random().Between(0, kCellRows - 1);
  const int64_t key = world_.random().Between(0, kCollectionKeys - 1);
  const int64_t value = world_.NextValue();
  const auto update = [&](const std::string& assignment, std::vector<CellChange> changes) {
    return Modification{
        .text = base::StrCat("UPDATE y.cells", with, " SET ", assignment, WhereRow(partition, row)),
        .changes = std::move(changes)};
  };
  switch (world_.random().Below(6)) {
    case 0:
      return update(base::StrCat("m[", key, "] = ", value), {ValueChange({row, 'm', key}, value)});
    case 1:
      return update(base::StrCat("m = m - {", key, "}"), {{.cells = {row, row, 'm', key}}});
    case 2: {
      std::vector<CellChange> changes = {ValueChange({row, 'm', key}, value)};
      for (int64_t each = 0; each < kCollectionKeys; ++each) {
        changes.push_back(
            {.cells = {row, row, 'm', each}, .just_before = true, .overwritten = each == key});
      }
      return update(base::StrCat("m = {", key, ": ", value, "}"), std::move(changes));
    }
    case 3:
      return update(base::StrCat("e = e + {", key, "}"), {ValueChange({row, 'e', key}, 1)});
    case 4:
      return update(base::StrCat("e = e - {", key, "}"), {{.cells = {row, row, 'e', key}}});
    default:
      return update(base::StrCat("l = l + [", value, "]"), {ValueChange({row, 'l', value}, 1)});
  }
}

Tables::Modification Tables::AnyModification(int64_t partition, std::optional<Micros> timestamp) {
  const bool deletes = world_.Sometimes(Feature::kDeletes, 0.3);
  int ttl = 0;
  if (!deletes && world_.Sometimes(Feature::kTtl, 0.4)) ttl = world_.Pick<int>({1, 2, 5, 20, 7200});
  std::string with = timestamp.has_value() ? base::StrCat(" USING TIMESTAMP ", *timestamp) : "";
  if (ttl != 0) base::StrAppend(&with, with.empty() ? " USING" : " AND", " TTL ", ttl);
  const int64_t row = world_.random().Between(0, kCellRows - 1);
  const int64_t value = world_.NextValue();
  Modification made{.changes = {ValueChange({row, 'v'}, value)}};
  if (deletes) {
    made = AnyDelete(partition, with);
  } else if (world_.Sometimes(Feature::kCollections, 0.5)) {
    made = AnyCollectionUpdate(partition, with);
  } else if (world_.Chance(0.15)) {
    made.text = base::StrCat("UPDATE y.cells", with, " SET s = ", value, " WHERE p = ", partition);
    made.changes = {ValueChange({kStaticRow, 's'}, value)};
  } else if (world_.Chance(0.5)) {
    made.text = base::StrCat("UPDATE y.cells", with, " SET v = ", value, WhereRow(partition, row));
  } else {
    made.text = base::StrCat("INSERT INTO y.cells (p, c, v) VALUES (", partition, ", ", row, ", ",
                             value, ")", with);
  }
  made.model = &cells_[static_cast<size_t>(partition)];
  for (CellChange& change : made.changes) {
    change.timestamp = timestamp;
    if (change.value.has_value()) change.ttl_seconds = ttl;
  }
  return made;
}

Task<void> Tables::WriteCells() {
  const int64_t partition = world_.random().Between(0, kCellPartitions - 1);
  const int n = world_.AnyNode();
  std::vector<Modification> parts;
  SendOptions options{.timestamp = ClientTimestamp()};
  std::string text;
  if (partition == 0 && world_.Sometimes(Feature::kFutureTimestamps, 0.2)) {
    // It is less than kGrace ahead, so every leap overtakes it.
    parts.push_back(
        AnyModification(partition, world_.now() + world_.random().Between(3, 300) * kSecond));
    text = parts[0].text;
  } else if (world_.Sometimes(Feature::kBatches, 0.25)) {
    parts.push_back(AnyModification(partition, std::nullopt));
    parts.push_back(AnyModification((partition + 1) % kCellPartitions, std::nullopt));
    text = base::StrCat(world_.Chance(0.5) ? "BEGIN BATCH " : "BEGIN UNLOGGED BATCH ",
                        parts[0].text, "; ", parts[1].text, "; APPLY BATCH");
  } else {
    const bool in_text = world_.Chance(0.5);
    parts.push_back(
        AnyModification(partition, in_text ? std::exchange(options.timestamp, {}) : std::nullopt));
    text = parts[0].text;
  }
  // After a write at a lower level, a view may lack a row that a read of the table has happened to find.
  const Level level = world_.Has(Feature::kViews) ? Level::kQuorum : WriteLevel();
  co_await Modify(world_.NewRequest(n, level, text), std::move(parts), options);
}

Task<void> Tables::ReadCells() {
  const int64_t partition = world_.random().Between(0, kCellPartitions - 1);
  std::string text = base::StrCat(kSelectCells, " WHERE p = ", partition);
  CellRange range;
  if (world_.Chance(0.3)) {
    range.first_row = range.last_row = world_.random().Between(0, kCellRows - 1);
    text = "SELECT p, c, v, m, e, l FROM y.cells" + WhereRow(partition, range.first_row);
  } else if (world_.Chance(0.3)) {
    text += " ORDER BY c DESC";
  } else if (world_.Has(Feature::kAggregates) && world_.Chance(0.5)) {
    // Each group is one row, so the model can judge it.
    range = {.first_row = 0, .column = 'v'};
    text = base::StrCat("SELECT p, c, ", world_.Chance(0.5) ? "max" : "min",
                        "(v) AS v FROM y.cells WHERE p = ", partition, " GROUP BY p, c");
  }
  const SendOptions options{.page_size = world_.Chance(0.2) ? 2u : 100u};
  (void)co_await ReadPartition(world_.NewRequest(world_.AnyNode(), ReadLevel(), text),
                               &cells_[static_cast<size_t>(partition)], range, options);
}

// Without the index the same statement scans the ring and filters.
Task<void> Tables::SearchCells() {
  if (world_.Chance(0.3)) {
    const char* text = world_.Chance(0.7) ? "CREATE INDEX IF NOT EXISTS by_v ON y.cells (v)"
                                          : "DROP INDEX IF EXISTS y.by_v";
    (void)co_await world_.Send(world_.NewRequest(world_.AnyNode(), Level::kQuorum, text));
  }
  const int64_t from = world_.NextValue() - world_.random().Between(0, 100);
  const RequestPtr request = world_.NewRequest(
      world_.AnyNode(), Level::kQuorum,
      base::StrCat("SELECT p, c, v FROM y.cells WHERE v >= ", from, " ALLOW FILTERING"));
  const Answer answer = co_await world_.Send(request);
  if (!answer.status.ok()) co_return;
  ++world_.report().reads;
  Partitions found = CellsOf(answer);
  for (int64_t p = 0; p < kCellPartitions; ++p) {
    for (const auto& [cell, value] : found[p])
      if (value < from)
        Report("cells", "a search returned too small a value: " + request->ToString());
    Report("cells", cells_[static_cast<size_t>(p)].Check(*request, {.first_row = 0, .column = 'v'},
                                                         found[p], from));
  }
}

}  // namespace tholos::sim::year
