// Conditions that the keys cannot look up: they are tried on each row, for which SELECT must say
// ALLOW FILTERING.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <memory>
#include "cql/analysis/row_view.h"
#include "cql/ast.h"
#include "data/text/like_pattern.h"
#include "data/text_analysis.h"

namespace tholos::cql {

class WildcardPattern;

// This tells whether a comparison holds for values in this order: below 0, the first is less. The
// operator is =, IN, != or that of a range.
bool IsInOrder(Operator op, int order);

// Its operands are evaluated once for each execution. Null fulfils no condition.
//
//   a < 1, a IN (1, 2)             one column; alternatives of one value
//   (a, b) >= (1, 2)               several columns, compared one after the other
//   c CONTAINS 1                   values of the collection
//   c CONTAINS KEY 'k'             keys of the map
//   m['k'] = 1                     one value of the map, its key in `element`
//   t LIKE 'a%'                    one text, its pattern in `like`
struct BoundFilter {
  std::vector<ColumnRef> columns;
  Operator op = Operator::kEqual;
  data::Value element;
  std::vector<std::vector<std::string>>
      alternatives;  // one, but for IN and NOT IN, whose operator is !=
  // An index may compare texts in its own way, such as without regard to case. `alternatives` have
  // been through this analysis already.
  data::TextAnalysis analysis;
  // An index orders addresses by data::AsIpv6, which `alternatives` have been through as well.
  bool as_ipv6 = false;
  std::optional<data::LikePattern> like;
  // If set, it decides, and `like` only tells an index where to search.
  std::shared_ptr<const WildcardPattern> wildcards;
  // The alternatives before the analysis, which need not give the same text when it is applied twice.
  std::vector<std::string> written;
  bool lacks = false;  // CONTAINS and CONTAINS KEY are negated.

  // Call this after the last change to `alternatives`, so that Matches can search them.
  void SortAlternatives();
  bool Matches(const RowView& view) const;

 private:
  bool IsBefore(const std::vector<std::string>& a, const std::vector<std::string>& b) const {
    return CompareTo(b, a) < 0;
  }
  int CompareTo(const std::vector<std::string>& alternative,
                const std::vector<std::string>& values) const;
};

}  // namespace tholos::cql
