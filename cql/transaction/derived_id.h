// The request id of a transaction whose client gave none (docs/internals/transactions.md, "Resends").
//
// A driver that resends a request keeps its client timestamp, so all copies have the same hash.
#pragma once

#include <string>
#include <vector>

#include "cql/plan.h"

namespace tholos::cql {

class DerivedId {
 public:
  // True if the request has a client timestamp and a connection, and no id of its own.
  static bool AppliesTo(const QueryOptions& options) {
    return options.connection.has_value() && options.timestamp.has_value() &&
           !options.request_id.has_value();
  }

  // For each statement, before its values are taken.
  void Add(const Plan& plan, const std::vector<BoundValue>& values);
  // Requires AppliesTo. The role is that of the request.
  void Assign(const QueryOptions& options, Request* request);

 private:
  std::string digests_;
};

}  // namespace tholos::cql
