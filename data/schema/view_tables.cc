// The views of a schema, and their tables of entries.
#include <set>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/schema/generation.h"
#include "data/schema/staging.h"
#include "data/schema/state.h"
#include "data/schema/tombstone_gc.h"
#include "data/schema/views.h"

namespace tholos::data {
namespace {

// Entries are purged by their own rule. Their grace period sets how long hints last and how often repair runs, as for the rows.
TableSchema EntriesTableOf(const View& view, const ViewBuild& build) {
  TableSchema entries{.keyspace = view.shown->keyspace,
                      .name = EntriesName(view.shown->name),
                      .next_column_id = kWitnessColumn + 1};
  if (const int64_t grace = GraceSeconds(*view.table); grace > 0) entries.gc_grace_seconds = grace;
  entries.options = view.shown->options;
  entries.options.extensions.clear();
  entries.options.read_repair = TableOptions().read_repair;
  entries.options.compaction = TableOptions().compaction;
  for (size_t i = 0; i < view.sources.size(); ++i)
    entries.columns.emplace_back(view.shown->columns[i]).name = base::StrCat("key", i);
  entries.columns.push_back({.name = "witnesses",
                             .type = DataType::Set(DataType(TypeId::kBlob), /*frozen=*/false),
                             .id = kWitnessColumn});
  SetViewBuild(build, &entries);
  return entries;
}

absl::StatusOr<Schema> WithEntriesOf(const View& view, Schema schema, int64_t now) {
  const TableSchema& table = *view.table;
  const std::string name = EntriesName(view.definition.name);
  auto present = schema.FindTable(table.keyspace, name);
  ViewBuild build = present == nullptr ? ViewBuild() : ViewBuildOf(*present);
  if (present != nullptr && build.table.IsNil())
    return base::InvalidRequest("a view needs the name of table " + present->QualifiedName());
  if (present != nullptr && IsEarlierId(table, build.table)) {
    // The table is empty, and whoever can write to its new generation knows the view.
    build = {.table = table.id, .complete = true};
    THOLOS_ASSIGN_OR_RETURN(schema, schema.WithTruncatedTable(table.keyspace, name, now));
    present = schema.FindTable(table.keyspace, name);
  }
  if (present != nullptr && build.table == table.id) {
    TableSchema entries = EntriesTableOf(view, build);
    entries.id = present->id;
    entries.generation = present->generation;
    if (entries == *present) return schema;
    return schema.WithAlteredTable(std::move(entries), now);
  }
  if (present != nullptr) {
    THOLOS_ASSIGN_OR_RETURN(schema, schema.WithoutTable(table.keyspace, name, now));
  }
  TableSchema entries = EntriesTableOf(view, {.table = table.id});
  entries.id = schema.NewTableId(entries);
  return schema.WithTable(std::move(entries), now);
}

}  // namespace

absl::StatusOr<Schema> WithViewsInStep(Schema schema, int64_t now_micros) {
  const auto tables = schema.tables();
  std::set<std::pair<std::string, std::string>> needed;
  for (const auto& table : tables) {
    if (IsStagingName(table->name)) continue;
    for (const ViewDefinition& definition : ViewDefinitionsOf(*table)) {
      if (!needed.emplace(table->keyspace, EntriesName(definition.name)).second ||
          schema.FindTable(table->keyspace, definition.name) != nullptr)
        return base::MakeRequestError({.kind = base::RequestErrorKind::kAlreadyExists,
                                       .keyspace = table->keyspace,
                                       .name = definition.name},
                                      base::StrCat("table or view ", table->keyspace, ".",
                                                   definition.name, " already exists"));
      THOLOS_ASSIGN_OR_RETURN(const View view, ResolveView(definition, table));
      THOLOS_ASSIGN_OR_RETURN(schema, WithEntriesOf(view, schema, now_micros));
    }
  }
  for (const auto& table : tables) {
    if (!IsEntriesName(table->name) || ViewBuildOf(*table).table.IsNil() ||
        needed.contains({table->keyspace, table->name}))
      continue;
    THOLOS_ASSIGN_OR_RETURN(schema, schema.WithoutTable(table->keyspace, table->name, now_micros));
  }
  return schema;
}

// A definition without its entries is no view: the table is staged or alone in a snapshot, or WithViewsInStep is still to run.
void Schema::State::DeriveViews() {
  views.clear();
  views_by_table.clear();
  for (const auto& [id, table] : visible_by_id) {
    for (const ViewDefinition& definition : ViewDefinitionsOf(*table)) {
      const auto& neighbours = visible_tables.at(table->keyspace);
      const auto entries = neighbours.find(EntriesName(definition.name));
      absl::StatusOr<View> view = ResolveView(definition, table);
      if (entries == neighbours.end() || !view.ok()) continue;
      view->entries = entries->second;
      view->build = ViewBuildOf(*view->entries);
      if (view->build.table != id) continue;
      const auto shown = std::make_shared<TableSchema>(*view->shown);
      shown->id = view->entries->declared_id();
      shown->id.bytes[0] ^= 0xFF;
      view->shown = shown;
      views[shown->id] =
          views_by_table[id].emplace_back(std::make_shared<const View>(*std::move(view)));
    }
  }
}

const std::map<TableId, ViewPtr>& Schema::views() const { return state_->views; }

std::span<const ViewPtr> Schema::ViewsOf(const TableId& table) const {
  const auto found = state_->views_by_table.find(table);
  return found == state_->views_by_table.end() ? std::span<const ViewPtr>() : found->second;
}

ViewPtr Schema::FindView(const TableId& shown) const {
  const auto found = state_->views.find(shown);
  return found == state_->views.end() ? nullptr : found->second;
}

ViewPtr Schema::FindView(std::string_view keyspace, std::string_view name) const {
  for (const auto& [id, view] : state_->views)
    if (view->shown->name == name && view->shown->keyspace == keyspace) return view;
  return nullptr;
}

std::shared_ptr<const TableSchema> FindStored(const Schema& schema, std::string_view keyspace,
                                              std::string_view name) {
  const ViewPtr view = schema.FindView(keyspace, name);
  return view != nullptr ? view->entries : schema.FindTable(keyspace, name);
}

}  // namespace tholos::data
