// Types by the names of Cassandra's classes, as the schemas of old programs and tools have them:
//
//   'org.apache.cassandra.db.marshal.MapType(UTF8Type,Int32Type)'    map<text, int>
//   'VectorType(FloatType, 3)'                                       vector<float, 3>
//   'UserType(ks,61646472,...)'                                      ks.addr, as it is defined now
#pragma once

#include <string_view>

#include "absl/status/statusor.h"
#include "cql/ast_terms.h"

namespace tholos::cql {

// The result is the type as CQL names it. LexicalUUIDType, a uuid with another order, becomes uuid;
// ReversedType(T) becomes T. The error is kInvalidArgument: "expected ')' ...", or "there is no
// type for Cassandra's class X". `position` is that of the text, for later errors.
absl::StatusOr<TypeName> ParseClassType(std::string_view text, Position position);

}  // namespace tholos::cql
