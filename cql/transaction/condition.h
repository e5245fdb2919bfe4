// The condition of an IF in a transaction.
#pragma once

#include <vector>

#include "cql/analysis/operand.h"

namespace tholos::cql {

class TransactionCondition {
 public:
  // REQUIRES: context->references is set.
  static absl::StatusOr<TransactionCondition> Analyze(const Predicate& predicate,
                                                      const data::TableSchema& table,
                                                      AnalysisContext* context);
  // Takes its values out of the request. A comparison with null is false.
  absl::StatusOr<bool> Holds(Request& request) const;

 private:
  absl::Status AnalyzeTerms(const Predicate& predicate, Receiver receiver,
                            AnalysisContext* context);

  Predicate::Kind kind_ = Predicate::Kind::kComparison;
  Operator op_ = Operator::kEqual;
  data::DataType type_;
  std::vector<Operand> operands_;
  std::vector<TransactionCondition> parts_;
};

}  // namespace tholos::cql
