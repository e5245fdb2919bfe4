#include "cql/analysis/restrictions.h"

#include <algorithm>
#include <iterator>
#include <limits>

#include "base/check.h"
#include "base/status_macros.h"
#include "cql/analysis/wildcard_pattern.h"
#include "cql/functions/token.h"
#include "data/key.h"

namespace tholos::cql {
namespace {

absl::Status TooManyKeys(std::string_view what, size_t found, size_t limit) {
  return base::InvalidRequest(base::StrCat("the IN lists of the statement select at least ", found,
                                           " ", what, ", the limit is ", limit));
}

size_t KeyBytesOf(const std::vector<std::vector<std::string>>& keys) {
  size_t bytes = 0;
  for (const std::vector<std::string>& key : keys)
    for (const std::string& part : key) bytes += part.size();
  return bytes;
}

// Each alternative extended by each prefix.
absl::StatusOr<std::vector<std::vector<std::string>>> Product(
    std::vector<std::vector<std::string>> prefixes,
    std::vector<std::vector<std::string>> alternatives, std::string_view what, size_t limit) {
  const size_t found = prefixes.size() * alternatives.size();
  if (found > limit) return TooManyKeys(what, found, limit);
  if (const size_t bytes = found <= 1 ? 0
                                      : (KeyBytesOf(prefixes) * alternatives.size()) +
                                            (KeyBytesOf(alternatives) * prefixes.size());
      bytes > kExpandedKeyBytesMax) {
    return base::InvalidRequest(base::StrCat("the IN lists expand to keys of ", bytes,
                                             " bytes, the limit is ", kExpandedKeyBytesMax));
  }
  if (prefixes.size() == 1 && prefixes[0].empty()) return alternatives;
  if (alternatives.size() == 1) {
    for (std::vector<std::string>& prefix : prefixes) {
      prefix.insert(prefix.end(), alternatives[0].begin(), alternatives[0].end());
    }
    return prefixes;
  }
  std::vector<std::vector<std::string>> product;
  product.reserve(prefixes.size() * alternatives.size());
  for (const std::vector<std::string>& prefix : prefixes) {
    for (const std::vector<std::string>& alternative : alternatives) {
      product.push_back(prefix);
      product.back().insert(product.back().end(), alternative.begin(), alternative.end());
    }
  }
  return product;
}

}  // namespace

absl::Status CheckKeyBytes(const Request& request, std::string_view what, size_t bytes) {
  const size_t limit = request.services->limits.key_bytes_max;
  if (bytes <= limit) return absl::OkStatus();
  return base::InvalidRequest(
      base::StrCat("a ", what, " key of ", bytes, " bytes, the limit is ", limit));
}

Restrictions Restrictions::OfKey(const TablePtr& table, std::vector<Operand> partition,
                                 std::vector<Operand> clustering) {
  Restrictions result;
  result.table_ = table;
  result.clustering_open_.resize(table->clustering_size(), clustering.empty());
  result.partition_open_.resize(table->partition_key_size(), false);
  size_t column = 0;
  for (Operand& operand : partition) {
    result.partition_.push_back(Alternatives::Of(std::move(operand), *table, column++));
  }
  for (Operand& operand : clustering) {
    result.steps_.push_back(Alternatives::Of(std::move(operand), *table, column++));
  }
  return result;
}

bool Restrictions::has_partition_in() const {
  return std::any_of(partition_.begin(), partition_.end(),
                     [](const Alternatives& alternatives) { return !alternatives.IsOne(); });
}

bool Restrictions::has_clustering_in() const {
  return !std::ranges::all_of(steps_, &Alternatives::IsOne);
}

void Restrictions::AddKeyProducts(std::vector<KeyProduct>* products) const {
  const auto add_product = [products](const std::vector<Alternatives>& factors) {
    std::ranges::transform(factors, std::back_inserter(products->emplace_back()),
                           &Alternatives::AsKeyFactor);
  };
  if (has_partition_in()) add_product(partition_);
  if (has_clustering_in() || std::ranges::count(bounds_, Operator::kNotEqual, &Bound::op) > 0) {
    add_product(steps_);
    for (const Bound& bound : bounds_) products->back().push_back(bound.values.AsKeyFactor());
  }
  for (const Filter& filter : filters_) {
    if (!filter.part && !filter.values.IsOne()) products->push_back({filter.values.AsKeyFactor()});
  }
}

bool Restrictions::fixes_all_clustering() const { return FirstOpenClusteringColumn() == nullptr; }

bool Restrictions::fixes_one_clustering() const {
  return fixes_all_clustering() &&
         std::all_of(steps_.begin(), steps_.end(), [](const auto& step) { return step.IsOne(); });
}

bool Restrictions::IsClusteringEqual(size_t place) const {
  size_t first = 0;
  for (const Alternatives& step : steps_) {
    if (place < first + step.width()) return step.IsOne();
    first += step.width();
  }
  return std::any_of(filters_.begin(), filters_.end(), [&](const Filter& filter) {
    const ColumnRef& column = filter.columns[0];
    return filter.columns.size() == 1 && filter.op == Operator::kEqual &&
           column.column->kind == data::ColumnKind::kClustering && column.index == place;
  });
}

const data::ColumnSchema* Restrictions::FirstOpenPartitionColumn() const {
  const auto open = std::find(partition_open_.begin(), partition_open_.end(), true);
  if (open == partition_open_.end()) return nullptr;
  return &table_->columns[open - partition_open_.begin()];
}

const data::ColumnSchema* Restrictions::FirstOpenClusteringColumn() const {
  const auto open = std::find(clustering_open_.begin(), clustering_open_.end(), true);
  if (open == clustering_open_.end()) return nullptr;
  return &table_->columns[partition_open_.size() + (open - clustering_open_.begin())];
}

KeyMarkers Restrictions::PartitionKeyMarkers() const {
  KeyMarkers markers(partition_open_.size());
  for (size_t i = 0; i < partition_.size(); ++i) markers[i] = partition_[i].LastMarker();
  for (const Filter& filter : filters_) {
    const ColumnRef& column = filter.columns[0];
    if (column.kind != data::ColumnKind::kPartitionKey) continue;
    markers[column.index] = std::max(markers[column.index], filter.values.LastMarker());
  }
  return markers;
}

std::vector<Operand> Restrictions::PrimaryKeyOperands() const {
  if (!has_partition_keys() || !fixes_all_clustering() || has_token_bounds() || has_filters() ||
      has_clustering_bounds()) {
    return {};
  }
  std::vector<Operand> operands;
  for (const std::vector<Alternatives>* columns : {&partition_, &steps_}) {
    for (const Alternatives& column : *columns) {
      if (column.operand() == nullptr) return {};
      operands.push_back(*column.operand());
    }
  }
  return operands;
}

absl::Status Restrictions::PartitionKey(Request& request, data::DecoratedKey* key) const {
  Values values;
  values.reserve(partition_.size());
  for (const Alternatives& column : partition_) {
    THOLOS_RETURN_IF_ERROR(column.TakeOne(request, &values));
  }
  // A key of one bound value is that value. It is valid by now; what else it has to be, the
  // encoding says.
  std::string& first = values[0];
  const bool fits = !first.empty() && first.size() <= data::kKeyBytesMax;
  if (values.size() == 1 && fits && partition_[0].marker()) {
    key->key = std::move(first);
  } else {
    THOLOS_ASSIGN_OR_RETURN(key->key, data::EncodePartitionKey(*table_, values));
  }
  THOLOS_RETURN_IF_ERROR(CheckKeyBytes(request, "partition", key->key.size()));
  key->token = data::TokenOf(key->key);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<data::DecoratedKey>> Restrictions::PartitionKeys(
    Request& request) const {
  if (!has_partition_in() && !has_token_bounds()) {
    std::vector<data::DecoratedKey> keys(1);
    THOLOS_RETURN_IF_ERROR(PartitionKey(request, &keys[0]));
    return keys;
  }
  std::vector<Values> keys(1);
  for (size_t i = 0; i < partition_.size(); ++i) {
    const data::ColumnSchema& column = table_->columns[i];
    THOLOS_ASSIGN_OR_RETURN(std::vector<Values> values, partition_[i].Take(request));
    const auto less = [&column](const Values& a, const Values& b) {
      return column.type.Compare(a[0], b[0]) < 0;
    };
    std::sort(values.begin(), values.end(), less);
    values.erase(std::unique(values.begin(), values.end()), values.end());
    THOLOS_ASSIGN_OR_RETURN(keys, Product(std::move(keys), std::move(values), "partitions",
                                          request.services->limits.in_product_max));
  }
  std::vector<data::DecoratedKey> decorated;
  decorated.reserve(keys.size());
  for (const Values& key : keys) {
    // No partition has an empty key, so among the tokens there is none to find.
    if (has_token_bounds() && key.size() == 1 && key[0].empty()) continue;
    THOLOS_ASSIGN_OR_RETURN(std::string encoded, data::EncodePartitionKey(*table_, key));
    THOLOS_RETURN_IF_ERROR(CheckKeyBytes(request, "partition", encoded.size()));
    decorated.push_back(data::DecoratedKey::Of(std::move(encoded)));
  }
  return decorated;
}

absl::StatusOr<data::Token> Restrictions::TokenOf(const TokenBound& bound, Request& request) const {
  Values values;
  for (size_t i = 0; i < bound.values.size(); ++i) {
    const std::string_view column = table_->columns[i].name;
    THOLOS_ASSIGN_OR_RETURN(
        std::string value,
        bound.values[i].TakeValue(request,
                                  bound.of_key ? column : std::string_view("partition key token")));
    values.push_back(std::move(value));
  }
  if (!bound.of_key) return data::DecodeBigint(values[0]);
  return TokenOfKey(*table_, values);
}

absl::StatusOr<std::optional<data::TokenRange>> Restrictions::Tokens(Request& request) const {
  constexpr data::Token kMaxToken = std::numeric_limits<data::Token>::max();
  using Range = std::optional<data::TokenRange>;
  // Tokens in (after, upto]; kMinToken is no token.
  data::Token after = data::kMinToken;
  data::Token upto = kMaxToken;
  if (request.tokens.has_value()) {
    after = request.tokens->start;
    if (request.tokens->end != data::kMinToken) upto = request.tokens->end;
  }
  for (const TokenBound& bound : token_bounds_) {
    THOLOS_ASSIGN_OR_RETURN(const data::Token token, TokenOf(bound, request));
    const bool from = bound.op == Operator::kEqual || bound.op == Operator::kGreaterOrEqual;
    const bool to = bound.op == Operator::kEqual || bound.op == Operator::kLessOrEqual;
    // As an upper end it is the end of the ring: the last of the ranges that drivers read a table by.
    // Beside keys it is a token, which none has.
    if (token == data::kMinToken && bound.op != Operator::kGreater) {
      if (has_partition_keys() && bound.op != Operator::kGreaterOrEqual) return Range();
      continue;
    }
    if (bound.op == Operator::kGreater) after = std::max(after, token);
    if (from) after = std::max(after, token - 1);
    if (to) upto = std::min(upto, token);
    if (bound.op == Operator::kLess) upto = std::min(upto, token - 1);
  }
  if (after >= upto) return Range();
  return Range({after, upto == kMaxToken ? data::kMinToken : upto});
}

absl::StatusOr<std::vector<Restrictions::Values>> Restrictions::ClusteringPrefixes(
    Request& request) const {
  std::vector<Values> prefixes(1);
  prefixes[0].reserve(clustering_open_.size());
  for (const Alternatives& step : steps_) {
    if (prefixes.size() == 1 && step.IsOne()) {
      THOLOS_RETURN_IF_ERROR(step.TakeOne(request, &prefixes[0]));
      continue;
    }
    THOLOS_ASSIGN_OR_RETURN(std::vector<Values> alternatives, step.Take(request));
    THOLOS_ASSIGN_OR_RETURN(prefixes, Product(std::move(prefixes), std::move(alternatives), "rows",
                                              request.services->limits.in_product_max));
  }
  return prefixes;
}

absl::StatusOr<Slices> Restrictions::ClusteringSlices(Request& request) const {
  THOLOS_ASSIGN_OR_RETURN(const std::vector<Values> prefixes, ClusteringPrefixes(request));
  std::vector<ClusteringBound> bounds;
  std::vector<Values> excluded;
  for (const Bound& bound : bounds_) {
    THOLOS_ASSIGN_OR_RETURN(std::vector<Values> values, bound.values.Take(request));
    if (bound.op != Operator::kNotEqual) {
      bounds.push_back({bound.op, std::move(values[0])});
    } else {
      std::ranges::move(values, std::back_inserter(excluded));
    }
  }
  absl::StatusOr<Slices> slices = MakeSlices(*table_, prefixes, bounds);
  if (excluded.empty() || !slices.ok()) return slices;
  THOLOS_ASSIGN_OR_RETURN(excluded, Product(prefixes, std::move(excluded), "rows",
                                            request.services->limits.in_product_max));
  return WithoutPrefixes(*table_, *slices, excluded);
}

absl::StatusOr<std::vector<std::string>> Restrictions::ClusteringKeys(Request& request) const {
  THOLOS_ASSIGN_OR_RETURN(const std::vector<Values> prefixes, ClusteringPrefixes(request));
  std::vector<std::string> keys;
  keys.reserve(prefixes.size());
  for (const Values& prefix : prefixes) {
    THOLOS_ASSIGN_OR_RETURN(std::string key, data::EncodeClustering(*table_, prefix));
    THOLOS_RETURN_IF_ERROR(CheckKeyBytes(request, "clustering", key.size()));
    keys.push_back(std::move(key));
  }
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

absl::Status Restrictions::BindPattern(size_t place, bool may_filter, BoundFilter* filter) const {
  const auto use = std::ranges::find(index_uses_, place, &IndexUse::filter);
  const bool indexed = use != index_uses_.end();
  const data::TextAnalysis analysis = indexed ? use->terms.like_analysis() : data::TextAnalysis();
  std::string pattern = filter->alternatives[0][0];
  const std::string& column = filter->columns[0].column->name;
  const std::optional<std::string> literal = WildcardPattern::AsSimple(pattern);
  if (analysis.tokenizes() && !literal.has_value())
    return base::InvalidRequest(base::StrCat("index ", use->index, " splits ", column,
                                             " into tokens, so a LIKE value can have % only at its "
                                             "beginning and its end, and _ only as \\_"));
  if (literal.has_value() && (analysis.tokenizes() || *literal != pattern)) {
    pattern = *literal;
  } else if (!WildcardPattern::IsSimple(pattern)) {
    THOLOS_ASSIGN_OR_RETURN(WildcardPattern parsed, WildcardPattern::Parse(pattern, analysis));
    filter->wildcards = std::make_shared<const WildcardPattern>(std::move(parsed));
    // The index finds the rows that have the first literal text.
    pattern =
        pattern.substr(0, pattern.find_first_of("%_\\", pattern.starts_with('%') ? 1 : 0)) + "%";
    if (!WildcardPattern::IsSimple(pattern)) {
      if (may_filter || !indexed) return absl::OkStatus();
      return base::InvalidRequest(
          base::StrCat("index ", use->index,
                       " finds nothing by the beginning of this LIKE value: use ALLOW FILTERING"));
    }
  }
  THOLOS_ASSIGN_OR_RETURN(filter->like, data::LikePattern::Parse(pattern, analysis));
  if (may_filter || !indexed || use->terms.CanFind(filter->like->kind())) return absl::OkStatus();
  return base::InvalidRequest(
      base::StrCat("index ", use->index,
                   " cannot find a LIKE value that begins with %: use ALLOW FILTERING, or make a "
                   "SASIIndex with the option 'mode': 'CONTAINS' on ",
                   column));
}

absl::StatusOr<std::vector<BoundFilter>> Restrictions::Filters(Request& request,
                                                               bool may_filter) const {
  std::vector<BoundFilter> bound;
  for (const Filter& filter : filters_) {
    BoundFilter& out = bound.emplace_back();
    out.columns = filter.columns;
    out.op = filter.op;
    out.lacks = filter.lacks;
    const std::string& name = filter.columns[0].column->name;
    if (filter.element) {
      THOLOS_ASSIGN_OR_RETURN(out.element, filter.element->TakeValue(request, name));
    }
    if (filter.part) {
      THOLOS_ASSIGN_OR_RETURN(std::string part, filter.part->TakeValue(request, name));
      out.alternatives.push_back({std::move(part)});
    } else {
      THOLOS_ASSIGN_OR_RETURN(out.alternatives, filter.values.Take(request));
    }
    if (out.op == Operator::kLike)
      THOLOS_RETURN_IF_ERROR(BindPattern(bound.size() - 1, may_filter, &out));
  }
  for (const IndexUse& use : index_uses_) {
    BoundFilter& filter = bound[use.filter];
    if (filter.op == Operator::kLike) continue;
    filter.analysis = use.terms.analysis();
    filter.as_ipv6 = filter.columns[0].column->type.id() == data::TypeId::kInet;
    for (std::vector<std::string>& alternative : filter.alternatives) {
      std::string& value = alternative[0];
      filter.written.push_back(value);
      value = filter.as_ipv6 ? data::AsIpv6(value) : filter.analysis.Apply(value);
    }
  }
  for (BoundFilter& filter : bound) filter.SortAlternatives();
  return bound;
}

namespace {

// The terms of rows that pass a filter: sorted, disjoint.
Slices TermsOf(const BoundFilter& filter, const data::IndexTerms& terms) {
  if (filter.alternatives.empty()) return {};  // IN ()
  const std::string& value = filter.written[0];
  switch (filter.op) {
    case Operator::kLess:
      return {terms.Below(value, false)};
    case Operator::kLessOrEqual:
      return {terms.Below(value, true)};
    case Operator::kGreater:
      return {terms.Above(value, false)};
    case Operator::kGreaterOrEqual:
      return {terms.Above(value, true)};
    default:
      break;
  }
  if (filter.element) return {terms.EqualEntry(*filter.element, value)};
  Slices all;
  for (const std::string& alternative : filter.written) all.push_back(terms.Equal(alternative));
  return Union(std::move(all));
}

// The same for an inet column. The terms of a range depend on both its bounds, so these are taken from all filters.
Slices TermsOfAddresses(const BoundFilter& filter, const std::vector<BoundFilter>& filters,
                        const data::IndexTerms& terms) {
  if (filter.op == Operator::kEqual || filter.op == Operator::kIn) {
    Slices all;
    for (const std::vector<std::string>& alternative : filter.alternatives) {
      std::ranges::move(terms.Addresses(alternative[0], alternative[0]), std::back_inserter(all));
    }
    return Union(std::move(all));
  }
  std::string first;
  std::string last(16, '\xFF');
  for (const BoundFilter& bound : filters) {
    if (!bound.as_ipv6 || bound.columns[0].column != filter.columns[0].column) continue;
    const bool lower = bound.op == Operator::kGreater || bound.op == Operator::kGreaterOrEqual;
    (lower ? first : last) = bound.alternatives[0][0];
  }
  return terms.Addresses(first, last);
}

// The smaller, the fewer rows are expected.
int Width(const Slices& terms) {
  if (std::all_of(terms.begin(), terms.end(), data::IsOneTerm)) return terms.size() > 1 ? 1 : 0;
  return terms.front().lower.empty() || terms.back().upper.empty() ? 3 : 2;
}

}  // namespace

std::optional<coordinator::IndexCondition> Restrictions::Indexed(
    const std::vector<BoundFilter>& filters) const {
  // An index says nothing about known rows that reading them does not.
  if (has_partition_keys() && fixes_all_clustering()) return std::nullopt;
  const auto is_static = [](const IndexUse& use) {
    return use.terms.kind() == data::ColumnKind::kStatic;
  };
  // All rows of a known partition have the same of those.
  const bool only_rows = has_partition_keys() && !std::ranges::all_of(index_uses_, is_static);
  std::vector<coordinator::IndexCondition> conditions;
  std::vector<coordinator::IndexCondition> patterns;  // A value fulfils each by another term.
  for (const IndexUse& use : index_uses_) {
    if (only_rows && is_static(use)) continue;
    const BoundFilter& filter = filters[use.filter];
    if (filter.wildcards && !filter.like) continue;
    if (filter.like) {
      for (Slices& terms : use.terms.Like(*filter.like))
        patterns.push_back({use.index, std::move(terms)});
      continue;
    }
    Slices terms =
        filter.as_ipv6 ? TermsOfAddresses(filter, filters, use.terms) : TermsOf(filter, use.terms);
    // Two conditions on one value are one. Two on elements may be fulfilled by different ones.
    const auto same = std::ranges::find(conditions, use.index, &coordinator::IndexCondition::index);
    if (same == conditions.end() || use.terms.of_elements()) {
      conditions.push_back({use.index, std::move(terms)});
    } else {
      same->terms = Intersect(same->terms, terms);
    }
  }
  std::ranges::move(patterns, std::back_inserter(conditions));
  if (conditions.empty()) return std::nullopt;
  for (coordinator::IndexCondition& condition : conditions) {
    // Nothing can be in both ranges; any index finds that out.
    if (condition.terms.empty()) condition.terms = {{"\x01", data::Behind("\x01")}};
  }
  std::ranges::stable_sort(conditions, {},
                           [](const auto& condition) { return Width(condition.terms); });
  coordinator::IndexCondition first = std::move(conditions.front());
  conditions.erase(conditions.begin());
  first.others = std::move(conditions);
  return first;
}

}  // namespace tholos::cql
