// CQL text -> statement: a recursive-descent parser of CQL 3.4.7.
//
//   absl::StatusOr<ParsedStatement> parsed = Parse("SELECT v FROM t WHERE k = :key");
//   // parsed->statement holds a SelectStatement, parsed->markers is {{0, "key"}}
//
// What parses: CREATE, ALTER and DROP of KEYSPACE, TABLE and TYPE, CREATE and DROP INDEX, TRUNCATE, USE, SELECT, INSERT,
// UPDATE, DELETE, BATCH, DESCRIBE, roles and permissions, each with everything the language gives
// it. What CQL has beyond that (views, functions, triggers, dynamic data masking) is
// refused by name: "line 1:1 CREATE TRIGGER is not supported yet".
//
// Wider than Cassandra's grammar: arithmetic takes parentheses and unary minus everywhere, and
// `a -1` is a subtraction.
//
// Every error is absl::InvalidArgumentError, for what is refused by name absl::UnimplementedError,
// for what is beyond a limit of ParseOptions absl::ResourceExhaustedError, and starts with the
// place, both numbers counting from 1:
//
//   line 1:8 expected a selector, found 'FROM'
//   line 2:5 unterminated string
//
// Time and memory are linear in the number of words and symbols, which is bounded (tokens_max): a
// tree takes up to 90 bytes for each. The stack is bounded by nesting_depth_max. The functions are
// pure and may run on any thread.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cql/ast.h"
#include "cql/position.h"

namespace tholos::cql {

struct ParseOptions {
  // Longer statements are refused before they are read.
  size_t statement_bytes_max = size_t{16} << 20;

  // Words and symbols. The default bounds the memory of the tree at some 180 MiB.
  size_t tokens_max = size_t{1} << 21;

  // How deep terms, selectors, types and parentheses may nest in each other: enough for a type of
  // 64 collections, each in a frozen<>, and its values. A level costs the parser less than 1 KiB of
  // stack without sanitizers.
  int nesting_depth_max = 200;

  // This bounds the operators of a statement's arithmetic. Operators in a row make a tree as deep
  // as the row is long, so it bounds the stack, too.
  int operators_max = 1000;

  // The native protocol counts bound values in 16 bits.
  int bind_markers_max = 65535;

  // Where the text starts, for a statement cut from a script (script.h).
  Position start;
};

struct ParsedStatement {
  Statement statement;
  std::vector<BindMarker> markers;  // all of the statement's; markers[i].index == i
  size_t tokens = 0;                // Its words and symbols.
  uint64_t fingerprint = 0;         // Equal for statements that differ only in their values.
};

// Parses one statement. It may be followed by semicolons, blanks and comments, by nothing else.
absl::StatusOr<ParsedStatement> Parse(std::string_view text, const ParseOptions& options = {});
// The words and symbols before the first lexical error, without a tree. The errors are those of statement_bytes_max and tokens_max.
absl::StatusOr<size_t> CountTokens(std::string_view text, const ParseOptions& options);

}  // namespace tholos::cql
