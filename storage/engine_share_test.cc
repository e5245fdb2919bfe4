// Token ranges that another engine copies out of this one's own SSTables.
#include <set>

#include "base/strings.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "sstable/format.h"
#include "storage/testing/engine_world.h"
#include "storage/testing/range_files.h"

namespace tholos::storage {
namespace {

using data::Token;
using data::TokenRange;

const data::TableId kTable = TestTableId(0);
// Tokens around a third of all keys.
constexpr TokenRange kRange{.start = -(Token{1} << 61), .end = Token{1} << 62};

class EngineShare : public testing::Test {
 protected:
  void Open(int shards) {
    w_.emplace(1, shards);
    // So a file of more than a KiB is no small one.
    w_->options.memtable_bytes_max = 64 << 10;
    ASSERT_TRUE(w_->OpenNow().ok());
  }
  template <typename Task>
  auto Run(Task task) {
    return w_->world.Run(std::move(task));
  }
  void PutKeys(int from, int to, const std::string& value) {
    for (int i = from; i < to; ++i) {
      data::Mutation put{.table = kTable};
      put.update.key = data::DecoratedKey::Of(base::StrCat("k", i));
      put.update.rows.push_back(
          {.clustering = "c", .cells = {data::Cell::Value(0, 10, base::StrCat(i, value))}});
      ASSERT_TRUE(Run(w_->Apply(put)).ok());
    }
    ASSERT_TRUE(Run(w_->engine->Flush(std::nullopt)).ok());
  }
  std::set<std::string> InRange(int from, int to) {
    std::set<std::string> keys;
    for (int i = from; i < to; ++i) {
      const std::string key = base::StrCat("k", i);
      if (kRange.Contains(data::DecoratedKey::Of(key).token)) keys.insert(key);
    }
    return keys;
  }
  std::set<std::string> Seen() {
    std::set<std::string> keys;
    const auto visible = Run(w_->Scan(kTable));
    EXPECT_TRUE(visible.ok()) << visible.status();
    if (!visible.ok()) return keys;
    for (const auto& [key, partition] : *visible) {
      if (!partition.empty()) keys.insert(key);
    }
    return keys;
  }

  std::optional<EngineWorld> w_;
};

TEST_F(EngineShare, LargeOnesAreLinkedAndSmallOnesMerged) {
  Open(2);
  PutKeys(0, 300, std::string(200, 'x'));
  for (int i = 300; i < 308; ++i) PutKeys(i, i + 1, "");
  const auto files = Run(w_->engine->sharing().ShareRanges(kTable, {kRange}, "x"));
  ASSERT_TRUE(files.ok()) << files.status();
  int linked = 0;
  for (const SharedFile& file : *files) {
    EXPECT_EQ(file.bytes, w_->world.files().Peek(file.path)->size());
    std::string own = file.path;
    own.erase(own.find("/outgoing/x"), std::string("/outgoing/x").size());
    const auto there = w_->world.files().Peek(own);
    linked += there.ok() && *there == *w_->world.files().Peek(file.path) ? 1 : 0;
  }
  EXPECT_EQ(linked, 2);  // one of each shard
  EXPECT_EQ(files->size(), 3u);

  // They stay when the table has them no more.
  ASSERT_TRUE(Run(w_->engine->Truncate(kTable, std::nullopt)).ok());
  Engine* first = w_->engine;
  w_->options.directory = "/node/data/another";
  ASSERT_TRUE(w_->OpenNow().ok());
  const absl::Status taken = Run(TakeShared(w_->world.files(), w_->engine, kTable, "y", *files));
  ASSERT_TRUE(taken.ok()) << taken;
  ASSERT_TRUE(
      Run(w_->engine->sharing().AdoptChecked(kTable, "y", {sstable::IntervalOf(kRange)})).ok());
  EXPECT_EQ(Seen(), InRange(0, 308));
  ASSERT_TRUE(Run(first->RemoveExport(kTable, "x")).ok());
  EXPECT_THAT(Transfers(*w_), testing::IsEmpty());
  Run(first->Stop());
}

// What a table has dropped may still stand in its files.
TEST_F(EngineShare, WhatWasDroppedDoesNotTravel) {
  Open(1);
  PutKeys(0, 300, std::string(200, 'x'));
  const TokenRange lower{.start = kRange.start, .end = 0};
  ASSERT_TRUE(Run(w_->engine->DropRanges(kTable, {lower})).ok());
  const auto files = Run(w_->engine->sharing().ShareRanges(kTable, {kRange}, "x"));
  ASSERT_TRUE(files.ok()) << files.status();
  Engine* first = w_->engine;
  w_->options.directory = "/node/data/another";
  ASSERT_TRUE(w_->OpenNow().ok());
  ASSERT_TRUE(Run(TakeShared(w_->world.files(), w_->engine, kTable, "y", *files)).ok());
  ASSERT_TRUE(
      Run(w_->engine->sharing().AdoptChecked(kTable, "y", {sstable::IntervalOf(kRange)})).ok());
  std::set<std::string> expected;
  for (const std::string& key : InRange(0, 300)) {
    if (!lower.Contains(data::DecoratedKey::Of(key).token)) expected.insert(key);
  }
  EXPECT_EQ(Seen(), expected);
  Run(first->Stop());
}

}  // namespace
}  // namespace tholos::storage
