// The part of a prepared statement's id that depends on types.
//
// A driver encodes values by the types of its first PREPARE. After UNPREPARED most drivers prepare again, compare only the id, and
// resend the same bytes. So the id must change if those bytes would now mean something else, and in no other case: a driver that
// gets another id fails the request.
#pragma once

#include <string>
#include <string_view>

#include "cql/analysis/context.h"

namespace tholos::cql {

// Encodes the revisions (data/schema/type_history.h) of the columns that an analysed statement binds. The result is empty while
// they all have their first types.
std::string TypeRevisionsOf(std::string_view text, const AnalysisContext& context);

}  // namespace tholos::cql
