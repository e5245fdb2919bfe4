#include "replica/write.h"

#include <gtest/gtest.h>

#include "base/errors.h"
#include "data/codec.h"

namespace tholos::replica {
namespace {

data::Mutation Put(std::string key, std::string clustering, data::Timestamp timestamp) {
  data::Mutation mutation{.update = {.key = data::DecoratedKey::Of(std::move(key))}};
  mutation.table.bytes[3] = 7;
  data::Row row{.clustering = std::move(clustering), .liveness = data::Liveness::At(timestamp)};
  row.cells.push_back(data::Cell::Value(0, timestamp + 5, "value"));
  mutation.update.rows.push_back(std::move(row));
  return mutation;
}

bool IsInvalid(const absl::Status& status) {
  const auto error = base::GetRequestError(status);
  return error.has_value() && error->kind == base::RequestErrorKind::kInvalid;
}

TEST(WriteTest, TravelsAsItWasMade) {
  const data::Mutation mutation = Put("p", "c", 10);
  const auto write = Write::Of(mutation, 1000, /*clock=*/20);
  ASSERT_TRUE(write.ok()) << write.status();
  EXPECT_EQ(write->mutation(), data::EncodeMutation(mutation));
  const auto back = Write::Parse(write->body);
  ASSERT_TRUE(back.ok()) << back.status();
  for (const Write& each : {*write, *back}) {
    EXPECT_EQ(each.table, mutation.table);
    EXPECT_EQ(each.token, data::TokenOf("p"));
    EXPECT_EQ(each.timestamp, 15);
  }
  EXPECT_EQ(back->body, write->body);
}

TEST(WriteTest, CarriesNoTimestampAboveTheCoordinatorsClock) {
  const data::Mutation mutation = Put("p", "c", 1000);
  EXPECT_EQ(Write::Parse(Write::Of(mutation, 1000, /*clock=*/20)->body)->timestamp, 20);
  EXPECT_EQ(Write::Parse(Write::Again(mutation).body)->timestamp, data::kNoTimestamp);
}

TEST(WriteTest, RefusesWhatNoReplicaCouldKeep) {
  const size_t bytes = data::EncodeMutation(Put("p", "c", 1)).size();
  EXPECT_TRUE(Write::Of(Put("p", "c", 1), bytes).ok());
  EXPECT_TRUE(IsInvalid(Write::Of(Put("p", "c", 1), bytes - 1).status()));
  EXPECT_TRUE(IsInvalid(Write::Of(Put("", "c", 1), 1000).status()));
  const std::string long_key(data::kKeyBytesMax + 1, 'k');
  EXPECT_TRUE(IsInvalid(Write::Of(Put(long_key, "c", 1), 1 << 20).status()));
  EXPECT_TRUE(IsInvalid(Write::Of(Put("p", long_key, 1), 1 << 20).status()));
  EXPECT_TRUE(
      IsInvalid(Write::Of({.update = {.key = data::DecoratedKey::Of("p")}}, 1000).status()));
}

TEST(WriteTest, MalformedHeadsAreDataLoss) {
  const std::string good = Write::Again(Put("p", "c", 1)).body;
  for (size_t size = 0; size <= Write::kTrailerBytes + 18; ++size)
    EXPECT_TRUE(absl::IsDataLoss(Write::Parse(good.substr(0, size)).status())) << size;
}

}  // namespace
}  // namespace tholos::replica
