// Bound values put in the order of a statement's markers, and checked.
#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "cql/kept_bytes.h"
#include "cql/limits.h"
#include "cql/plan.h"
#include "cql/query_processor.h"

namespace tholos::cql {

// Puts `*values` in order. Either no value has a name (then one for each marker, in order) or all
// have (then each marker takes the value of its parameter's name). kInvalid names the marker: "bind
// marker 2 (v): int takes 4 bytes, not 3".
absl::Status BindValues(const std::vector<ResultColumn>& parameters, const QueryLimits& limits,
                        std::vector<BoundValue>* values);

// About what BindValues and the execution build of these values. It is 0 for most requests.
struct BindingBytes {
  size_t parts = 0;   // for the elements of collections, and for values that several markers take
  size_t copies = 0;  // of large values on their way to the replicas
};
BindingBytes BytesToBind(const Plan& plan, const std::vector<BoundValue>& values);

// About what the keys of the plan's IN lists take. Requires that BindValues has accepted the values.
size_t BytesOfKeys(const Plan& plan, const std::vector<BoundValue>& values,
                   const QueryLimits& limits);

// Like BindValues, for values in the layout of PointStatement::values, which stay where they are unless they have to be normalised.
// False: something is wrong with them, and BindValues says what.
bool BindValueViews(const std::vector<ResultColumn>& parameters, const QueryLimits& limits,
                    std::string_view values, KeptBytes& kept, std::vector<ArgumentView>* views);

}  // namespace tholos::cql
