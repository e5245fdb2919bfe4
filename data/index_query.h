// What a replica is asked to find by an index, and what it finds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "data/read.h"
#include "data/slice.h"

namespace tholos::data {

// Rows that have one of the terms (index_terms.h), of partitions of a token range, behind a place.
struct IndexQuery {
  TableId table;
  std::string index;         // its name
  std::vector<Slice> terms;  // sorted, disjoint
  // Instead of terms: a vector, as a value of the column. Rows with vectors that are most like it.
  std::string near;
  TokenRange range;
  std::optional<Position> after;
  uint32_t limit = 1000;  // places that are found
  // A query may be about one partition, whose token is the whole range: its rows in these slices, the
  // greatest first if reversed.
  std::optional<DecoratedKey> key = std::nullopt;
  std::vector<Slice> slices = {};
  bool reversed = false;
  // A query by a vector may be about these parts of the range alone, which are ascending and disjoint.
  std::vector<TokenRange> parts = {};
  friend bool operator==(const IndexQuery&, const IndexQuery&) = default;
};

// Where such rows may be: some version of the row has, or had, the value. In order of token, key and
// clustering key, each place once. Without a clustering key: anywhere in the partition, of which
// places may follow.
struct IndexMatches {
  std::vector<Position> places;
  bool more = false;      // there may be more behind the last of them
  bool reversed = false;  // as the query
  // A query by a vector gives each place one, comparable within the query. The places are in this order, the
  // greatest first.
  std::vector<float> similarities;
  friend bool operator==(const IndexMatches&, const IndexMatches&) = default;
};

//   query    version (1: 0x01, of one partition 0x02, with parts 0x03) | table id (16) | index (bytes) | count (varint) | terms: lower,
//            upper (bytes each) | near (bytes) | start, end (8 each) | place: flags (1), [key (bytes),
//            [clustering key (bytes)]] | limit (varint) | [version 2: flags (1): 0x01
//            reversed | key (bytes) | count (varint) | slices: lower, upper (bytes each)] |
//            [version 3: count (varint) | parts: start, end (8 each)]
//   matches  version (1: 0x01) | flags (1): 0x01 more, 0x02 similarities, 0x04 reversed |
//            count (varint) | places | [similarities (4 each)]
//            flags of a place: 0x01 there is one, 0x02 with a clustering key
//
// Decode: kDataLoss "malformed ...".
std::string EncodeIndexQuery(const IndexQuery& query);
absl::StatusOr<IndexQuery> DecodeIndexQuery(std::string_view bytes);
std::string EncodeIndexMatches(const IndexMatches& matches);
absl::StatusOr<IndexMatches> DecodeIndexMatches(std::string_view bytes);

}  // namespace tholos::data
