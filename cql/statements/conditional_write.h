// A conditional statement in one execution, or a batch with some: all conditions are judged by what is
// there, and if they hold all statements write, as one (coordinator/conditional.h). All are of one
// partition.
//
// Operations on lists that have to know the list take it from the same reading, so nobody changes it in
// between. All that is written has the timestamp of the decision; the deletion of a partition or of a
// range of rows is one microsecond older, so it leaves what the batch itself writes there.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "cql/statements/write_plan.h"

namespace tholos::cql {

class ConditionalWrite {
 public:
  // `answer` is that of the statements that will be added, and outlives this object.
  explicit ConditionalWrite(const ConditionalAnswer& answer) : answer_(answer) {}

  // Takes its values out of the request. The plan outlives this. kInvalid: another partition than
  // before, several partitions or rows, conditions that exclude each other.
  absl::Status Add(const WritePlan& plan, Request& request);
  // Once. Leaves the answer in the request.
  base::Task<absl::Status> Run(Request& request);

 private:
  // On one row.
  struct RowConditions {
    Conditions::Kind kind = Conditions::Kind::kNone;
    std::vector<BoundCondition> columns;
  };
  struct Statement {
    const WritePlan* plan;
    WritePlan::Bound bound;
  };

  absl::Status CheckTargets(const WritePlan& plan, const WritePlan::Bound& bound) const;
  absl::Status AddConditions(const WritePlan& plan, const WritePlan::Bound& bound,
                             Request& request);
  absl::Status AddTo(std::optional<std::string> row, Conditions::Kind kind,
                     std::optional<BoundCondition> condition);
  data::ReadCommand Command(const Request& request) const;
  // Nothing: the statements or their answer need whole rows.
  std::optional<CellNeeds> Needs() const;
  std::vector<data::Slice> WrittenRows() const;
  base::Task<void> FindFirstRow(Request& request);
  bool Hold(const data::Partition& found, int64_t now_seconds) const;
  absl::StatusOr<std::optional<data::Mutation>> Decide(const data::Partition& found,
                                                       data::Timestamp timestamp, Request& request);

  const ConditionalAnswer& answer_;
  std::vector<Statement> statements_;
  std::map<std::optional<std::string>, RowConditions> conditions_;  // nothing: the static row
  std::set<std::string> lists_;  // rows that are read for their lists, or for NOT NULL
  // These describe the last decision.
  data::Partition found_;         // when the conditions did not hold
  bool changes_nothing_ = false;  // they held, and there was nothing to write
};

}  // namespace tholos::cql
