// The JSON of POST /console/query (docs/internals/console.md).
#pragma once

#include <string>
#include <string_view>

#include "cql/query_processor.h"
#include "node/http/server.h"

namespace tholos::node::http {

struct ConsoleQuery {
  std::string text;
  cql::QueryOptions options;
  bool as_text =
      false;  // Values are strings as the shell shows them, so that JavaScript loses no digits.
};

// kInvalidArgument names the member that is wrong.
absl::StatusOr<ConsoleQuery> ParseConsoleQuery(std::string_view body);
Page ResultPage(const cql::QueryResult& result, bool as_text, std::string_view role);
Page ErrorPage(int status, const absl::Status& error);

}  // namespace tholos::node::http
