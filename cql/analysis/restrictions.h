// WHERE: which partitions, which rows of them, and what is left to filter.
//
// What can be looked up by the keys is looked up; any other condition is a filter, for which SELECT
// must say ALLOW FILTERING, unless the table has a secondary index for it. A partition key is fixed column by column (= and IN; the product of the
// lists) or open; of either, token() selects those whose token is in a range.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cql/analysis/alternatives.h"
#include "cql/analysis/clustering.h"
#include "cql/analysis/filter.h"
#include "cql/analysis/operand.h"
#include "cql/analysis/row_view.h"
#include "cql/ast.h"
#include "data/index_terms.h"
#include "data/read.h"

namespace tholos::cql {

class Restrictions {
 public:
  // Every condition of a statement. `reads`: a SELECT, which can use secondary indexes.
  static absl::StatusOr<Restrictions> Analyze(const TablePtr& table,
                                              const std::vector<Relation>& where,
                                              AnalysisContext* context, bool reads = false);
  // INSERT's key: `partition` and `clustering` hold a value for each column, `clustering` may be
  // empty.
  static Restrictions OfKey(const TablePtr& table, std::vector<Operand> partition,
                            std::vector<Operand> clustering);

  // ---- what kind of statement it is ----
  bool has_partition_keys() const { return !partition_.empty(); }
  // More than one partition, or a number of them that only the values tell.
  bool has_partition_in() const;
  bool has_clustering_in() const;
  bool restricts_clustering() const {
    return !steps_.empty() || !bounds_.empty() || filters_clustering_;
  }
  bool fixes_all_clustering() const;
  // Each to one value.
  bool fixes_one_clustering() const;
  bool has_clustering_bounds() const { return !bounds_.empty(); }
  // The clustering column with this place is fixed to one value.
  bool IsClusteringEqual(size_t place) const;
  // The partition-key column with this place is = one value.
  bool IsPartitionEqual(size_t place) const {
    return !partition_.empty() && partition_[place].IsOne();
  }
  // A second execution may name another partition, or another row (Operand::is_volatile).
  bool has_volatile_partition() const {
    return std::ranges::any_of(partition_, &Alternatives::is_volatile);
  }
  bool has_volatile_clustering() const {
    return std::ranges::any_of(steps_, &Alternatives::is_volatile);
  }
  bool has_token_bounds() const { return !token_bounds_.empty(); }
  bool has_filters() const { return !filters_.empty(); }
  // Why ALLOW FILTERING is needed; OK if it is not.
  const absl::Status& needs_filtering() const { return needs_filtering_; }
  // The first partition-key (clustering) column that is not fixed by = or IN.
  const data::ColumnSchema* FirstOpenPartitionColumn() const;
  const data::ColumnSchema* FirstOpenClusteringColumn() const;
  // A condition on anything but the primary key, for statements that take none.
  const Relation* first_filter() const { return first_filter_ ? &*first_filter_ : nullptr; }
  KeyMarkers PartitionKeyMarkers() const;
  // One operand for each primary key column, if the conditions say nothing else; otherwise empty.
  std::vector<Operand> PrimaryKeyOperands() const;

  // ---- what it selects, at execution; kInvalid for null, unset, empty or too large keys ----

  // Requires has_partition_keys(). Distinct, in order of the columns' values. With token bounds an empty
  // key is none.
  absl::StatusOr<std::vector<data::DecoratedKey>> PartitionKeys(Request& request) const;
  // The one key, without the list. Requires has_partition_keys() and !has_partition_in().
  absl::Status PartitionKey(Request& request, data::DecoratedKey* key) const;
  // All tokens without conditions on them; nothing if no token is selected.
  absl::StatusOr<std::optional<data::TokenRange>> Tokens(Request& request) const;
  // See MakeSlices.
  absl::StatusOr<Slices> ClusteringSlices(Request& request) const;
  // Requires fixes_all_clustering(). Distinct, encoded, in order.
  absl::StatusOr<std::vector<std::string>> ClusteringKeys(Request& request) const;
  // Only a pattern's value tells whether an index can find it: without `may_filter` that is checked here.
  absl::StatusOr<std::vector<BoundFilter>> Filters(Request& request, bool may_filter) const;
  // What secondary indexes find of these filters (of Filters): nothing, if none can be used, or the
  // rows are known.
  std::optional<coordinator::IndexCondition> Indexed(const std::vector<BoundFilter>& filters) const;

 private:
  friend class RestrictionsBuilder;
  using Values = std::vector<std::string>;
  struct Bound {
    Operator op = Operator::kLess;
    Alternatives values;  // one, but for NOT IN
  };
  struct TokenBound {
    Operator op = Operator::kEqual;
    std::vector<Operand> values;  // one bigint, or with `of_key` the columns of a partition key
    bool of_key = false;
  };
  struct Filter {
    std::vector<ColumnRef> columns;
    Operator op = Operator::kEqual;
    std::optional<Operand> element;  // the key of m['k']
    std::optional<Operand> part;     // of CONTAINS and m['k']: what is compared with
    Alternatives values;             // of the others
    bool lacks = false;
  };
  // A filter that an index answers.
  struct IndexUse {
    size_t filter = 0;  // its place in filters_
    std::string index;
    data::IndexTerms terms;
  };
  void AddKeyProducts(std::vector<KeyProduct>* products) const;
  absl::Status BindPattern(size_t place, bool may_filter, BoundFilter* filter) const;
  absl::StatusOr<std::vector<Values>> ClusteringPrefixes(Request& request) const;
  absl::StatusOr<data::Token> TokenOf(const TokenBound& bound, Request& request) const;

  TablePtr table_;
  std::vector<Alternatives> partition_;  // by column; empty: open
  std::vector<TokenBound> token_bounds_;
  std::vector<Alternatives> steps_;  // of the first clustering columns, one after the other
  std::vector<Bound> bounds_;
  std::vector<Filter> filters_;
  std::vector<IndexUse> index_uses_;
  bool filters_clustering_ = false;
  std::vector<bool> partition_open_;   // by column
  std::vector<bool> clustering_open_;  // by column
  absl::Status needs_filtering_;
  std::optional<Relation> first_filter_;
};

// kInvalid: more than key_bytes_max. `what` is "partition" or "clustering".
absl::Status CheckKeyBytes(const Request& request, std::string_view what, size_t bytes);

}  // namespace tholos::cql
