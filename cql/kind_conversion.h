// Bound values whose kind is not that of their marker's type, but that can mean only one value of it.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "cql/given_kind.h"

namespace tholos::cql {

// An integer becomes one of any integer type that holds it, and text becomes a UUID. So do the fields of a tuple, and the elements of a
// collection if they are all of one kind. Other kinds get the error of CheckKind. The result is not validated.
absl::StatusOr<std::string> ConvertKind(const GivenKind& kind, std::string_view bytes,
                                        const data::DataType& type);

}  // namespace tholos::cql
