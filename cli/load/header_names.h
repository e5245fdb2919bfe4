// Which columns the fields of a header stand for, when it does not spell them.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace tholos::cli {

// The index of the column for each field, or nothing. An equal name comes first, then one in another letter case, and then one
// with other blanks and punctuation, as "Loan ID" for loan_id, unless several fields or columns have those letters.
std::vector<std::optional<size_t>> MatchNames(const std::vector<std::string>& fields,
                                              const std::vector<std::string>& columns);

}  // namespace tholos::cli
