// The literals of collections, tuples, user types and vectors:
//
//   list, vector   ['a', 'b']
//   set            {'a', 'b'}
//   map            {'a': 1, 'b': 2}
//   tuple          ('a', null)
//   UDT            {street: 'a', "No": null}
//
// Read are also those that other programs write of the same values:
//
//   JSON           ["a", "it's \"b\""] for lists, sets, tuples; {"a": 1}; {"street": null}
//   Python         {'a', "it's"}, set(), frozenset({'a'}), [UUID('...')], ('a',), None, 'it\'s'
//   cqlsh          {street: , number: 1}, where null is nothing
//   numpy          [ 0.5 -2. ], ['a' 'b']
//   DuckDB         {a=1, 'b c'=2}
//   tuples         a:1:@ (the old notation, with \: for a colon and @ for null)
//
// What is in single quotes is read as CQL has it, a backslash as itself; in double quotes as JSON. A text without quotes runs to
// the separator or the end of its container, past any pairs of brackets: [401(k), Harbour (2019, uncut), https://example.org].
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "data/types/data_type.h"

namespace tholos::data {

// Whether the literal of a simple type is in single quotes.
bool IsQuoted(const DataType& type);

// A valid value of a type with parameters.
std::string FormatLiteral(const DataType& type, std::string_view bytes);
// A whole text as a literal of a type with parameters, between blanks. Elements may be in quotes or not.
// kInvalidArgument says what was expected where.
absl::StatusOr<std::string> ParseLiteral(const DataType& type, std::string_view text);
// The same with `parse_simple` in place of DataType::FromText for the values of simple types.
using SimpleParser = std::function<absl::StatusOr<std::string>(const DataType&, std::string_view)>;
absl::StatusOr<std::string> ParseLiteral(const DataType& type, std::string_view text,
                                         const SimpleParser& parse_simple);

// Static texts that say where a value was read otherwise than cqlsh's COPY FROM reads it. Each is there once.
using Guesses = std::vector<std::string_view>;
void AddGuess(std::string_view guess, Guesses* guesses);

struct LiteralOptions {
  const SimpleParser& parse_simple;
  std::string_view null = {};  // one more word for a null field
  // Only with this may a text have a bracket without its partner, because nothing tells that from a damaged literal.
  Guesses* guesses = nullptr;
};
absl::StatusOr<std::string> ParseLiteral(const DataType& type, std::string_view text,
                                         const LiteralOptions& options);

}  // namespace tholos::data
