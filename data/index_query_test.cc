#include "data/index_query.h"

#include "gtest/gtest.h"

namespace tholos::data {
namespace {

IndexQuery Query() {
  IndexQuery query{.index = "by_name", .terms = {{"a", "b"}, {"c", ""}}, .limit = 7};
  query.range = {.start = -5, .end = 9};
  query.after = Position{DecoratedKey::Of("k"), "c"};
  return query;
}

TEST(IndexQuery, ComesBackAsItWas) {
  EXPECT_EQ(*DecodeIndexQuery(EncodeIndexQuery(Query())), Query());
  IndexQuery without = Query();
  without.after.reset();
  EXPECT_EQ(*DecodeIndexQuery(EncodeIndexQuery(without)), without);
}

TEST(IndexQuery, HasPartsOnlyWithAVectorAndInOrder) {
  IndexQuery query{.index = "by_v", .near = "abcd", .parts = {{-5, 0}, {0, 3}, {9, kMinToken}}};
  EXPECT_EQ(*DecodeIndexQuery(EncodeIndexQuery(query)), query);
  query.parts = {{0, 3}, {2, 5}};
  EXPECT_FALSE(DecodeIndexQuery(EncodeIndexQuery(query)).ok());
  query.parts = {{0, 3}};
  query.near.clear();
  EXPECT_FALSE(DecodeIndexQuery(EncodeIndexQuery(query)).ok());
}

IndexQuery QueryOfPartition() {
  IndexQuery query = Query();
  query.key = DecoratedKey::Of("k");
  query.slices = {{"a", "b"}, {"c", "d"}};
  query.reversed = true;
  return query;
}

TEST(IndexQuery, OfOnePartitionComesBackToo) {
  EXPECT_EQ(*DecodeIndexQuery(EncodeIndexQuery(QueryOfPartition())), QueryOfPartition());
  IndexMatches matches{.places = {{DecoratedKey::Of("k"), "b"}, {DecoratedKey::Of("k"), "a"}},
                       .reversed = true};
  EXPECT_EQ(*DecodeIndexMatches(EncodeIndexMatches(matches)), matches);
  matches.reversed = false;
  EXPECT_FALSE(DecodeIndexMatches(EncodeIndexMatches(matches)).ok()) << "out of order";
}

TEST(IndexMatches, ComeBackAsTheyWere) {
  IndexMatches matches{.more = true};
  Position a{DecoratedKey::Of("a"), std::nullopt};
  Position b{DecoratedKey::Of("b"), "c"};
  if (b.key < a.key) std::swap(a, b);
  matches.places = {a, b};
  EXPECT_EQ(*DecodeIndexMatches(EncodeIndexMatches(matches)), matches);
  std::swap(matches.places[0], matches.places[1]);
  EXPECT_FALSE(DecodeIndexMatches(EncodeIndexMatches(matches)).ok()) << "out of order";
  EXPECT_FALSE(DecodeIndexMatches(EncodeIndexMatches({.more = true})).ok()) << "no place to go on";
}

TEST(IndexQuery, WhatIsCutShortOrChangedIsMalformed) {
  for (const std::string& bytes :
       {EncodeIndexQuery(Query()), EncodeIndexQuery(QueryOfPartition())}) {
    for (size_t size = 0; size < bytes.size(); ++size) {
      EXPECT_FALSE(DecodeIndexQuery(bytes.substr(0, size)).ok()) << size;
    }
  }
  IndexQuery query = Query();
  query.terms = {{"c", "d"}, {"a", "b"}};
  EXPECT_FALSE(DecodeIndexQuery(EncodeIndexQuery(query)).ok()) << "terms out of order";
  query = Query();
  query.limit = 0;
  EXPECT_FALSE(DecodeIndexQuery(EncodeIndexQuery(query)).ok());
}

}  // namespace
}  // namespace tholos::data
