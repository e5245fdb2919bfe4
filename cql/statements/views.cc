// CREATE, ALTER and DROP MATERIALIZED VIEW. Each changes the definitions in the view's table, and needs ALTER on that.
#include "data/schema/views.h"
#include "data/schema/purge_option.h"

#include <algorithm>

#include "base/status_macros.h"
#include "coordinator/system_schema.h"
#include "cql/analysis/filter.h"
#include "cql/analysis/operand.h"
#include "cql/statements/options.h"
#include "cql/statements/schema_plan.h"
#include "cql/statements/statements.h"
#include "cql/system_tables.h"
#include "data/schema/compact.h"
#include "data/schema/transactional.h"
#include "data/schema/validate.h"

namespace tholos::cql {
namespace {

using data::ViewCondition;
using data::ViewDefinition;

absl::Status ApplyViewOptions(const std::vector<Option>& options, data::TableSchema* settings) {
  for (const Option& option : options) {
    // Every view is updated synchronously, and has an id of its own.
    if (option.name == "synchronous_updates") {
      THOLOS_RETURN_IF_ERROR(BooleanOption(option).status());
    } else if (option.name != "id") {
      THOLOS_RETURN_IF_ERROR(ApplyTableOption(option, settings));
    }
    if (settings->default_ttl_seconds != 0 || settings->options.cdc ||
        data::IsTransactional(*settings) || data::PurgeSecondsOf(*settings) != 0)
      return ErrorAt(option.position, "Cannot set ", option.name,
                     " for a materialized view: set it for the table");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> ConstantsOf(const Relation& relation, const Term& term,
                                                     const data::TableSchema& table,
                                                     AnalysisContext* context) {
  std::vector<Term> terms = {term};
  if (const auto* tuple = std::get_if<TupleLiteral>(&term.value);
      tuple != nullptr && relation.left == Relation::Left::kTuple)
    terms = tuple->elements;
  if (terms.size() != relation.columns.size())
    return ErrorAt(term.position(), "expected a tuple of ", relation.columns.size(), " values");
  std::vector<std::string> values;
  for (size_t i = 0; i < terms.size(); ++i) {
    THOLOS_ASSIGN_OR_RETURN(const data::ColumnSchema* column,
                            ResolveColumn(table, relation.columns[i]));
    THOLOS_ASSIGN_OR_RETURN(const Operand operand,
                            Operand::Analyze(terms[i], Receiver::Of(table, *column), context));
    const data::Value value = operand.is_constant() ? operand.constant_value() : std::nullopt;
    if (!value.has_value())
      return ErrorAt(terms[i].position(),
                     "the filter of a materialized view takes only constants other than null");
    values.push_back(*value);
  }
  return values;
}

absl::StatusOr<ViewCondition> ViewConditionOf(const Relation& relation,
                                              const data::TableSchema& table,
                                              AnalysisContext* context) {
  ViewCondition condition;
  for (const Identifier& column : relation.columns) condition.columns.push_back(column.name);
  if (relation.op == Operator::kIsNotNull) return condition;
  if (relation.left > Relation::Left::kTuple || relation.op > Operator::kIn || relation.negated)
    return ErrorAt(
        relation.position,
        "the filter of a materialized view takes only comparisons of columns, IN and IS NOT NULL");
  condition.outcomes = (IsInOrder(relation.op, -1) ? ViewCondition::kLess : 0) |
                       (IsInOrder(relation.op, 0) ? ViewCondition::kEqual : 0) |
                       (IsInOrder(relation.op, 1) ? ViewCondition::kGreater : 0);
  const auto* list = std::get_if<TermList>(&relation.right);
  for (const Term& term :
       list != nullptr ? list->terms : std::vector{std::get<Term>(relation.right)}) {
    THOLOS_ASSIGN_OR_RETURN(condition.alternatives.emplace_back(),
                            ConstantsOf(relation, term, table, context));
  }
  return condition;
}

// As in ScyllaDB and Cassandra 3, a sole partition key column of the table needs no IS NOT NULL.
absl::Status DefineViewKey(const CreateTableStatement& statement, const data::TableSchema& table,
                           ViewDefinition* view) {
  const PrimaryKey& key = statement.primary_key;
  for (const auto* names : {&key.partition, &key.clustering}) {
    for (const Identifier& name : *names) {
      THOLOS_ASSIGN_OR_RETURN(const data::ColumnSchema* column, ResolveColumn(table, name));
      const bool restricted = std::ranges::any_of(view->where, [&name](const ViewCondition& each) {
        return std::ranges::count(each.columns, name.name) > 0;
      });
      if (!restricted &&
          (column->kind != data::ColumnKind::kPartitionKey || table.partition_key_size() > 1))
        return ErrorAt(name.position, "Primary key column '", name.name,
                       "' must be restricted with 'IS NOT NULL' or otherwise");
      if (!restricted) view->where.push_back({{name.name}});
      view->key.push_back(
          {name.name, names == &key.partition,
           names == &key.clustering && column->descending && statement.clustering_order.empty()});
    }
  }
  // As in ScyllaDB, it may leave columns out. They are ascending.
  for (size_t i = 0; const Ordering& ordering : statement.clustering_order) {
    while (i < key.clustering.size() && ordering.column != key.clustering[i]) ++i;
    if (i == key.clustering.size())
      return ErrorAt(ordering.position,
                     "CLUSTERING ORDER BY must name the clustering columns in their order");
    view->key[key.partition.size() + i++].descending = ordering.descending;
  }
  return absl::OkStatus();
}

absl::StatusOr<ViewDefinition> DefineView(const ViewStatement& statement,
                                          const data::TableSchema& table,
                                          AnalysisContext* context) {
  ViewDefinition view{.name = statement.view.table.name};
  if (statement.view.compact_storage || data::IsCompact(table))
    return ErrorAt(statement.position, "materialized views do not go with COMPACT STORAGE");
  if (statement.select.items.empty() && table.has_static())
    return ErrorAt(statement.position,
                   "a materialized view cannot include static columns: select the others by name");
  for (const SelectItem& item : statement.select.items) {
    const auto* column = std::get_if<Identifier>(&item.selector.value);
    if (column == nullptr || item.alias.has_value())
      return ErrorAt(item.position,
                     "Can only select columns by name when defining a materialized view");
    view.selected.push_back(column->name);
  }
  for (const Relation& relation : statement.select.where) {
    THOLOS_ASSIGN_OR_RETURN(view.where.emplace_back(), ViewConditionOf(relation, table, context));
  }
  THOLOS_RETURN_IF_ERROR(DefineViewKey(statement.view, table, &view));
  THOLOS_RETURN_IF_ERROR(ApplyViewOptions(statement.view.options, &view.settings));
  return view;
}

// Replaces the table's view of this name with `view`, or with nothing.
absl::StatusOr<data::Schema> WithViewDefinition(const data::Schema& schema, data::TableSchema table,
                                                const std::string& name, const ViewDefinition* view,
                                                int64_t now_micros) {
  std::vector<ViewDefinition> views = data::ViewDefinitionsOf(table);
  std::erase_if(views, [&name](const ViewDefinition& each) { return each.name == name; });
  if (view != nullptr) views.push_back(*view);
  if (view != nullptr && views.size() > data::kViewsMax)
    return base::InvalidRequest(
        base::StrCat("a table can have ", data::kViewsMax, " materialized views"));
  data::SetViewDefinitions(views, &table);
  if (std::ranges::any_of(table.options.extensions, [](const auto& each) {
        return each.second.size() > data::kOptionBytesMax;
      }))
    return base::InvalidRequest(
        "the columns, filter and options of a materialized view can take 8 KiB");
  return schema.WithAlteredTable(std::move(table), now_micros);
}

PlanPtr ViewPlan(const std::string& table, SchemaPlan::Spec spec) {
  auth::Needs needs =
      auth::To(auth::Permission::kAlter, auth::Resource::Table(spec.result.keyspace, table));
  return std::make_shared<SchemaPlan>(std::move(needs), std::move(spec));
}

absl::StatusOr<PlanPtr> PlanNewView(const ViewStatement& statement, const std::string& keyspace,
                                    AnalysisContext* context) {
  const std::string& name = statement.view.table.name;
  const Position position = statement.view.table.position;
  if (coordinator::IsHiddenTable(name)) return ErrorAt(position, "the name ", name, " is reserved");
  THOLOS_RETURN_IF_ERROR(CheckedName(data::CheckTableName(name), position));
  QualifiedName from = statement.select.table;
  if (!from.keyspace.empty() && from.keyspace != keyspace)
    return ErrorAt(from.position,
                   "Cannot create a materialized view on a table in a different keyspace");
  from.keyspace = keyspace;
  THOLOS_ASSIGN_OR_RETURN(const TablePtr table, ResolveWritableTable(from, *context));
  THOLOS_ASSIGN_OR_RETURN(const ViewDefinition view, DefineView(statement, *table, context));
  SchemaPlan::Spec spec{.kind = "create_view", .result = {"CREATED", "TABLE", keyspace, name}};
  for (const ViewCondition& condition : view.where) {
    if (std::ranges::count(view.key, condition.columns[0], &ViewDefinition::KeyColumn::name) == 0)
      spec.warnings.push_back("IS NOT NULL has no effect on " + condition.columns[0] +
                              ", which is not in the view's primary key");
  }
  if (statement.conditional)
    spec.already_done = [keyspace, name](const data::Schema& schema) {
      return schema.FindView(keyspace, name) != nullptr;
    };
  spec.change = [table, view](const data::Schema& schema,
                              int64_t now_micros) -> absl::StatusOr<data::Schema> {
    if (schema.FindView(table->keyspace, view.name) != nullptr)
      return base::MakeRequestError(
          {.kind = base::RequestErrorKind::kAlreadyExists,
           .keyspace = table->keyspace,
           .name = view.name},
          base::StrCat("materialized view ", table->keyspace, ".", view.name, " already exists"));
    const TablePtr present = schema.FindTable(table->keyspace, table->name);
    if (present == nullptr || present->declared_id() != table->declared_id())
      return base::InvalidRequest("table " + table->QualifiedName() + " was dropped meanwhile");
    return WithViewDefinition(schema, *present, view.name, &view, now_micros);
  };
  return ViewPlan(table->name, std::move(spec));
}

}  // namespace

absl::StatusOr<PlanPtr> Analyze(const ViewStatement& statement, AnalysisContext* context) {
  THOLOS_ASSIGN_OR_RETURN(const std::string keyspace,
                          ResolveKeyspace(statement.view.table, *context));
  if (IsProtectedKeyspace(keyspace))
    return NotModifiableAt(statement.view.table.position, keyspace);
  if (statement.kind == ViewStatement::Kind::kCreate)
    return PlanNewView(statement, keyspace, context);
  const std::string& name = statement.view.table.name;
  const bool drops = statement.kind == ViewStatement::Kind::kDrop;
  const data::ViewPtr known = context->state->schema().FindView(keyspace, name);
  const std::string table = known == nullptr ? name : known->table->name;
  SchemaPlan::Spec spec{.kind = drops ? "drop_view" : "alter_view",
                        .result = {drops ? "DROPPED" : "UPDATED", "TABLE", keyspace, name}};
  if (statement.conditional)
    spec.already_done = [keyspace, name](const data::Schema& schema) {
      return schema.FindView(keyspace, name) == nullptr;
    };
  spec.change = [keyspace, table, drops, given = statement.view](
                    const data::Schema& schema,
                    int64_t now_micros) -> absl::StatusOr<data::Schema> {
    const data::ViewPtr view = schema.FindView(keyspace, given.table.name);
    if (view == nullptr)
      return ErrorAt(given.table.position, "Materialized view '", keyspace, ".", given.table.name,
                     "' doesn't exist");
    // The permission was checked for `table`.
    if (view->table->name != table)
      return base::Overloaded("the view has only just been created: try again");
    ViewDefinition altered = view->definition;
    THOLOS_RETURN_IF_ERROR(ApplyViewOptions(given.options, &altered.settings));
    return WithViewDefinition(schema, *view->table, altered.name, drops ? nullptr : &altered,
                              now_micros);
  };
  return ViewPlan(table, std::move(spec));
}

}  // namespace tholos::cql
