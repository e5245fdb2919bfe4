// SELECT: from the syntax tree to a plan.
#include <algorithm>
#include <memory>
#include <utility>

#include "base/status_macros.h"
#include "cql/analysis/timeout.h"
#include "cql/statements/point_read.h"
#include "cql/statements/select_plan.h"
#include "cql/statements/statements.h"
#include "cql/system_tables.h"
#include "data/schema/indexes.h"
#include "data/schema/views.h"
#include "data/similarity.h"

namespace tholos::cql {
namespace {

class SelectAnalysis {
 public:
  SelectAnalysis(const SelectStatement& statement, TablePtr table, AnalysisContext* context)
      : statement_(statement), table_(std::move(table)), context_(context) {}

  absl::StatusOr<PlanPtr> Run() {
    spec_.table = table_;
    if (const data::ViewPtr view = context_->state->schema().FindView(table_->id))
      spec_.viewed = view->table;
    spec_.all_columns = statement_.items.empty();
    spec_.distinct = statement_.distinct;
    spec_.statement_hash = context_->statement_hash;
    THOLOS_ASSIGN_OR_RETURN(spec_.selection, Selection::Analyze(statement_, *table_, context_));
    THOLOS_ASSIGN_OR_RETURN(spec_.where, Restrictions::Analyze(table_, statement_.where, context_,
                                                               /*reads=*/true));
    THOLOS_RETURN_IF_ERROR(AnalyzeLimits());
    THOLOS_RETURN_IF_ERROR(CheckDistinct());
    THOLOS_RETURN_IF_ERROR(AnalyzeOrder());
    THOLOS_RETURN_IF_ERROR(AnalyzeGrouping());
    const bool may_filter = statement_.allow_filtering || IsSystemTable(*table_);
    spec_.may_filter = may_filter;
    if (!may_filter) THOLOS_RETURN_IF_ERROR(spec_.where.needs_filtering());
    THOLOS_RETURN_IF_ERROR(AnalyzeTimeout(statement_.timeout, *table_, context_));
    return PointReadPlan::Of(std::move(spec_));
  }

 private:
  absl::Status AnalyzeLimits() {
    if (statement_.limit) {
      THOLOS_RETURN_IF_ERROR(AnalyzeLimit(*statement_.limit, "[limit]", "LIMIT", &spec_.limit));
    }
    if (!statement_.per_partition_limit) return absl::OkStatus();
    const Position position = statement_.per_partition_limit->position();
    if (spec_.selection.has_aggregates() && statement_.group_by.empty()) {
      return ErrorAt(position, "PER PARTITION LIMIT is not allowed with aggregate queries.");
    }
    if (statement_.distinct) {
      return ErrorAt(position, "PER PARTITION LIMIT is not allowed with SELECT DISTINCT queries");
    }
    return AnalyzeLimit(*statement_.per_partition_limit, "[per_partition_limit]",
                        "PER PARTITION LIMIT", &spec_.per_partition_limit);
  }

  absl::Status AnalyzeLimit(const Term& term, std::string_view name, std::string_view what,
                            std::optional<Operand>* out) {
    const auto* literal = std::get_if<Literal>(&term.value);
    if (literal != nullptr && (literal->text.starts_with('-') ||
                               literal->text.find_first_not_of('0') == std::string::npos)) {
      return ErrorAt(literal->position, what, " must be strictly positive");
    }
    THOLOS_ASSIGN_OR_RETURN(*out,
                            AnalyzeInteger(term, name, data::TypeId::kInt, *table_, context_));
    return absl::OkStatus();
  }

  absl::Status AnalyzeGrouping() {
    const std::vector<Selector>& terms = statement_.group_by;
    if (terms.empty()) return absl::OkStatus();
    absl::StatusOr<Grouping> grouping =
        Grouping::Analyze(terms, *table_, spec_.where, statement_.distinct, context_);
    if (!grouping.ok() && statement_.allow_filtering && !statement_.distinct)
      grouping = Grouping::AnalyzeByValue(terms, *table_, context_);
    THOLOS_ASSIGN_OR_RETURN(spec_.grouping, std::move(grouping));
    const bool ordered = !statement_.order_by.empty();
    if (!spec_.grouping->is_by_value() || !(ordered || statement_.per_partition_limit))
      return absl::OkStatus();
    return ErrorAt(terms[0].position(), ordered ? "ORDER BY" : "PER PARTITION LIMIT",
                   " is only supported with a GROUP BY on a prefix of the PRIMARY KEY");
  }

  absl::Status CheckDistinct() {
    if (!statement_.distinct) return absl::OkStatus();
    const ColumnRef* other =
        spec_.selection.FirstOutside(data::ColumnKind::kPartitionKey, data::ColumnKind::kStatic);
    if (other != nullptr) {
      return ErrorAt(statement_.position,
                     "SELECT DISTINCT queries must only request partition key columns and/or "
                     "static columns (not ",
                     other->column->name, ")");
    }
    // When the partitions are given one by one, whoever asks knows their keys.
    const size_t needed = spec_.where.has_partition_keys() ? 0 : table_->partition_key_size();
    for (size_t i = 0; i < needed; ++i) {
      if (spec_.selection.Uses(data::ColumnKind::kPartitionKey, static_cast<uint32_t>(i))) {
        continue;
      }
      return ErrorAt(statement_.position,
                     "SELECT DISTINCT queries must request all the partition key columns (missing ",
                     table_->columns[i].name, ")");
    }
    if (spec_.where.restricts_clustering()) {
      return ErrorAt(statement_.position,
                     "SELECT DISTINCT with WHERE clause only supports restriction by partition key "
                     "and/or static columns.");
    }
    return absl::OkStatus();
  }

  // As in Cassandra, a column that is named again keeps its first position and gets the last direction.
  std::vector<Ordering> OrderingsByColumn() const {
    std::vector<Ordering> orderings;
    for (const Ordering& ordering : statement_.order_by) {
      const auto earlier = std::ranges::find(orderings, ordering.column, &Ordering::column);
      if (earlier != orderings.end()) {
        earlier->descending = ordering.descending;
      } else if (orderings.size() <=
                 table_->clustering_size()) {  // One more is enough to be refused.
        orderings.push_back(ordering);
      }
    }
    return orderings;
  }

  // The order that is asked for must be the table's, or its exact reverse. Clustering columns that
  // WHERE fixes to one value may be left out.
  absl::Status AnalyzeOrder() {
    if (statement_.order_by.empty()) return absl::OkStatus();
    const Position position = statement_.order_by[0].position;
    if (std::ranges::any_of(statement_.order_by,
                            [](const Ordering& each) { return each.near.has_value(); }))
      return AnalyzeNearest();
    if (!spec_.where.has_partition_keys()) {
      return ErrorAt(position,
                     "ORDER BY is only supported when the partition key is restricted by an EQ or "
                     "an IN.");
    }
    const size_t first = table_->partition_key_size();
    size_t place = 0;
    std::optional<bool> reversed;
    for (const Ordering& ordering : OrderingsByColumn()) {
      THOLOS_ASSIGN_OR_RETURN(const data::ColumnSchema* column,
                              ResolveColumn(*table_, ordering.column));
      if (column->kind != data::ColumnKind::kClustering) {
        return ErrorAt(ordering.position,
                       "Order by is currently only supported on the clustered columns of the "
                       "PRIMARY KEY, got ",
                       column->name);
      }
      const size_t wanted = ColumnRef::Of(*table_, *column).index;
      while (place < wanted && spec_.where.IsClusteringEqual(place)) ++place;
      if (place != wanted) {
        return ErrorAt(ordering.position,
                       "Order by currently only supports the ordering of columns following their "
                       "declared order in the PRIMARY KEY");
      }
      const bool against = ordering.descending != table_->columns[first + place].descending;
      if (reversed && *reversed != against) {
        return ErrorAt(ordering.position, "Unsupported order by relation");
      }
      reversed = against;
      ++place;
    }
    spec_.reversed = spec_.order.reversed = *reversed;
    const bool makes_one_row = spec_.selection.has_aggregates() && statement_.group_by.empty();
    if (spec_.where.has_partition_in() && !makes_one_row) spec_.order.columns = place;
    return absl::OkStatus();
  }

  absl::Status AnalyzeNearest() {
    const Ordering& ordering = statement_.order_by[0];
    const Position position = ordering.position;
    if (statement_.order_by.size() > 1) {
      return ErrorAt(position, "ANN ordering does not support any other ordering");
    }
    if (ordering.descending) return ErrorAt(position, "Descending ANN ordering is not supported");
    THOLOS_ASSIGN_OR_RETURN(const data::ColumnSchema* column,
                            ResolveColumn(*table_, ordering.column));
    const data::DataType& type = column->type;
    if (type.id() != data::TypeId::kVector || type.arguments()[0].id() != data::TypeId::kFloat) {
      return ErrorAt(position, "ANN ordering is only supported on float vector indexes");
    }
    const std::vector<data::IndexSchema> indexes = data::IndexesOf(*table_);
    const auto index = std::find_if(indexes.begin(), indexes.end(),
                                    [&](const auto& each) { return each.column == column->name; });
    if (index == indexes.end()) {
      return ErrorAt(position, "ANN ordering by ", column->name,
                     " requires the column to be indexed: CREATE INDEX ON ",
                     QuoteName(table_->keyspace), ".", QuoteName(table_->name), " (",
                     QuoteName(column->name), ")");
    }
    if (!statement_.limit) {
      return ErrorAt(
          position,
          "Top-K queries must have a limit specified and the limit must be less than the "
          "query page size");
    }
    if (spec_.selection.has_aggregates() || !statement_.group_by.empty() ||
        statement_.per_partition_limit || statement_.distinct) {
      return ErrorAt(position, "Top-K queries can not be run with aggregation");
    }
    SelectPlan::Nearest nearest{.column = ColumnRef::Of(*table_, *column),
                                .index = index->name,
                                .similarity = data::SimilarityOf(*index)};
    THOLOS_ASSIGN_OR_RETURN(
        nearest.vector, Operand::Analyze(*ordering.near, Receiver::Of(*table_, *column), context_));
    spec_.nearest = std::move(nearest);
    return absl::OkStatus();
  }

  const SelectStatement& statement_;
  const TablePtr table_;
  AnalysisContext* context_;
  SelectPlan::Spec spec_;
};

}  // namespace

absl::StatusOr<PlanPtr> Analyze(const SelectStatement& statement, AnalysisContext* context) {
  THOLOS_ASSIGN_OR_RETURN(const std::string keyspace, ResolveKeyspace(statement.table, *context));
  if (const data::ViewPtr view = context->state->schema().FindView(keyspace, statement.table.name))
    return SelectAnalysis(statement, view->shown, context).Run();
  THOLOS_ASSIGN_OR_RETURN(TablePtr table, ResolveTable(statement.table, *context));
  return SelectAnalysis(statement, std::move(table), context).Run();
}

}  // namespace tholos::cql
