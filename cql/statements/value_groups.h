// ValueGroups: the groups of one page of a GROUP BY by value (analysis/grouping.h).
//
// It keeps the groups with the smallest keys behind the previous page. Once it is full, its largest key
// can only decrease. A group that was dropped therefore never returns, and those that remain are complete.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "cql/analysis/selection.h"

namespace tholos::cql {

class ValueGroups {
 public:
  // `selection` outlives it. `groups_max` is positive.
  ValueGroups(const Selection& selection, std::string after, uint64_t groups_max)
      : selection_(selection), after_(std::move(after)), groups_max_(groups_max) {}

  // Adds the row of evaluation.view to the group with this key, unless that is not of this page.
  absl::Status Add(const std::string& key, Evaluation& evaluation);

  size_t size() const { return groups_.size(); }
  // An estimate of its memory.
  size_t bytes() const { return bytes_; }
  // Removes the group with the smallest key, appends its row, and returns the key.
  absl::StatusOr<std::string> FinishFirst(Evaluation& evaluation, RowsResult* out);

 private:
  struct Entry {
    explicit Entry(const Selection& selection) : group(selection) {}
    Group group;
    size_t bytes = 0;
  };

  const Selection& selection_;
  const std::string after_;
  const uint64_t groups_max_;
  std::map<std::string, Entry> groups_;
  size_t bytes_ = 0;
};

}  // namespace tholos::cql
