// Token ranges that are exported, adopted by another engine, and dropped.
#include <algorithm>
#include <set>

#include "base/async/when_all.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/codec.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "sstable/format.h"
#include "sstable/reader.h"
#include "sstable/verifier.h"
#include "storage/testing/engine_world.h"
#include "storage/testing/range_files.h"

namespace tholos::storage {
namespace {

using absl::StatusCode;
using base::Task;
using data::Cell;
using data::Mutation;
using data::Token;
using data::TokenRange;
using testing::HasSubstr;
using testing::IsEmpty;

const data::TableId kTable = TestTableId(0);

Mutation Put(const std::string& key, data::Timestamp timestamp, std::string value = "v") {
  Mutation mutation{.table = kTable};
  mutation.update.key = data::DecoratedKey::Of(key);
  mutation.update.rows.push_back(
      {.clustering = "c", .cells = {Cell::Value(0, timestamp, std::move(value))}});
  return mutation;
}

// The result has `size` bytes that no compression makes smaller.
std::string Noise(size_t size) {
  static base::RandomStream random(1);
  std::string noise(size, ' ');
  for (char& c : noise) c = static_cast<char>(random.Below(256));
  return noise;
}

std::string Key(int i) { return base::StrCat("k", i); }
Token TokenOf(const std::string& key) { return data::DecoratedKey::Of(key).token; }

Task<absl::Status> Damage(base::FileSystem& fs, std::string path, uint64_t offset) {
  THOLOS_CO_ASSIGN_OR_RETURN(auto file, co_await fs.Open(path, base::OpenMode::kReadWrite));
  THOLOS_CO_ASSIGN_OR_RETURN(std::string byte, co_await file->Read(offset, 1));
  byte[0] ^= 8;
  absl::Status written = co_await file->Write(offset, byte);
  (co_await file->Close()).IgnoreError();
  co_return written;
}

// Tokens around a third of all keys.
constexpr TokenRange kRange{.start = -(Token{1} << 61), .end = Token{1} << 62};

class EngineRanges : public testing::Test {
 protected:
  void Open(uint64_t seed, int shards) {
    w_.emplace(seed, shards);
    ASSERT_TRUE(w_->OpenNow().ok());
  }
  template <typename Task>
  auto Run(Task task) {
    return w_->world.Run(std::move(task));
  }
  void PutKeys(int from, int to, data::Timestamp timestamp, std::string value = "v") {
    for (int i = from; i < to; ++i) {
      const absl::Status put = Run(w_->Apply(Put(Key(i), timestamp, value)));
      ASSERT_TRUE(put.ok()) << put;
    }
  }
  // The result has the keys that are in the range if `inside` is true, and otherwise those outside of it.
  std::set<std::string> Keys(int from, int to, bool inside) {
    std::set<std::string> keys;
    for (int i = from; i < to; ++i) {
      if (kRange.Contains(TokenOf(Key(i))) == inside) keys.insert(Key(i));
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
  // An engine beside the first one, which is `engine` from now on.
  Engine* OpenAnother() {
    Engine* first = w_->engine;
    w_->options.directory = "/node/data/another";
    EXPECT_TRUE(w_->OpenNow().ok());
    return first;
  }
  std::vector<RangeFile> Export(Engine* engine, uint64_t file_bytes_max = 1 << 20) {
    auto files = Run(engine->ExportRanges(kTable, {kRange}, "x", file_bytes_max));
    EXPECT_TRUE(files.ok()) << files.status();
    return files.ok() ? *files : std::vector<RangeFile>();
  }

  std::optional<EngineWorld> w_;
};

TEST_F(EngineRanges, TravelWithTombstonesAndWhatHasExpired) {
  Open(1, 3);
  PutKeys(0, 60, 10);
  ASSERT_TRUE(Run(w_->engine->Flush(std::nullopt)).ok());
  PutKeys(60, 90, 10);
  // A tombstone of what the other one has; and a value that has expired.
  const std::string deleted = *Keys(0, 60, true).begin();
  Mutation deletion{.table = kTable};
  deletion.update.key = data::DecoratedKey::Of(deleted);
  deletion.update.deletion = {20, w_->now_seconds()};
  ASSERT_TRUE(Run(w_->Apply(deletion)).ok());
  const std::string expired = *Keys(0, 60, true).rbegin();
  Mutation expiring{.table = kTable};
  expiring.update.key = data::DecoratedKey::Of(expired);
  expiring.update.rows.push_back(
      {.clustering = "c", .cells = {Cell::Expiring(0, 20, "e", 1, w_->now_seconds())}});
  ASSERT_TRUE(Run(w_->Apply(expiring)).ok());
  w_->world.RunFor(absl::Seconds(5));

  Engine* first = OpenAnother();
  PutKeys(0, 60, 15, "older than the deletion");
  const std::vector<RangeFile> files = Export(first);
  ASSERT_FALSE(files.empty());
  ASSERT_TRUE(Run(CopyIncoming(w_->world.files(), w_->engine, kTable, "y", files)).ok());
  const absl::Status adopted = Run(w_->engine->AdoptIncoming(kTable, "y"));
  ASSERT_TRUE(adopted.ok()) << adopted;

  std::set<std::string> expected = Keys(0, 60, false);
  expected.merge(Keys(0, 90, true));
  expected.erase(deleted);
  expected.erase(expired);
  EXPECT_EQ(Seen(), expected);
  // As it was written: not a tombstone made of it here.
  const data::ReadCommand command{.table = kTable, .key = data::DecoratedKey::Of(expired)};
  const auto read = Run(w_->engine->Read(command, w_->Soon()));
  ASSERT_TRUE(read.ok() && read->partitions.size() == 1 && read->partitions[0].rows.size() == 1);
  EXPECT_EQ(read->partitions[0].rows[0].cells, expiring.update.rows[0].cells);
  // What is newer there stays.
  const auto newer = Run(w_->ReadPartition(kTable, *Keys(0, 60, true).upper_bound(deleted)));
  EXPECT_EQ(newer->rows.begin()->second.begin()->second, "older than the deletion");

  Run(first->Stop());
  w_->StopNow();
  w_->world.PowerLossAndBoot();
  ASSERT_TRUE(w_->OpenNow().ok());
  EXPECT_EQ(Seen(), expected);
}

TEST_F(EngineRanges, FilesAreInTokenOrderAndBounded) {
  Open(2, 3);
  for (int i = 0; i < 400; ++i) ASSERT_TRUE(Run(w_->Apply(Put(Key(i), 10, Noise(500)))).ok());
  const std::vector<RangeFile> files = Export(w_->engine, 20'000);
  ASSERT_GT(files.size(), 3u);
  Token last = kRange.start;
  uint64_t rows = 0;
  for (const RangeFile& file : files) {
    const std::string directory = file.path.substr(0, file.path.rfind('/'));
    EXPECT_THAT(directory, testing::EndsWith("/outgoing/x"));
    EXPECT_EQ(file.path, base::StrCat(directory, "/", sstable::FileName(file.generation)));
    EXPECT_EQ(file.bytes, w_->world.files().Peek(file.path)->size());
    EXPECT_LE(file.bytes, 20'000u);
    const auto report =
        Run(sstable::VerifyTable(w_->world.files(), directory, file.generation, kTable));
    ASSERT_TRUE(report.ok() && report->ok()) << report->ToString();
    const auto table = Run(sstable::SSTable::Open(
        w_->world.files(),
        {.directory = directory, .generation = file.generation, .table = kTable}));
    EXPECT_GT((*table)->metadata().statistics.first_key.token, last);
    last = (*table)->metadata().statistics.last_key.token;
    rows += file.rows;
  }
  EXPECT_LE(last, kRange.end);
  EXPECT_EQ(rows, Keys(0, 400, true).size());
  // A second one takes the place of the first; nothing is left when it is removed.
  ASSERT_EQ(Export(w_->engine).size(), 1u);
  EXPECT_EQ(Transfers(*w_).size(), 1u);
  ASSERT_TRUE(Run(w_->engine->RemoveExport(kTable, "x")).ok());
  ASSERT_TRUE(Run(w_->engine->RemoveExport(kTable, "x")).ok());
  EXPECT_THAT(Transfers(*w_), IsEmpty());
  EXPECT_EQ(Seen().size(), 400u);
}

TEST_F(EngineRanges, NothingInTheRangeGivesNoFile) {
  Open(3, 2);
  EXPECT_THAT(Export(w_->engine), IsEmpty());
  for (const std::string& key : Keys(0, 30, false)) {
    ASSERT_TRUE(Run(w_->Apply(Put(key, 10))).ok());
  }
  EXPECT_THAT(Export(w_->engine), IsEmpty());
  ASSERT_TRUE(Run(w_->engine->MakeIncoming(kTable, "x")).ok());
  EXPECT_TRUE(Run(w_->engine->AdoptIncoming(kTable, "x")).ok());
  EXPECT_EQ(Run(w_->engine->AdoptIncoming(kTable, "x")).code(), StatusCode::kNotFound);
  EXPECT_EQ(Run(w_->engine->ExportRanges(TestTableId(9), {kRange}, "x", 1)).status().code(),
            StatusCode::kNotFound);
  EXPECT_EQ(Run(w_->engine->DropRanges(TestTableId(9), {kRange})).code(), StatusCode::kNotFound);
  for (const std::string name : {"", "..", "a/b", "x.tmp"}) {
    EXPECT_EQ(Run(w_->engine->ExportRanges(kTable, {kRange}, name, 1)).status().code(),
              StatusCode::kInvalidArgument);
    EXPECT_EQ(Run(w_->engine->MakeIncoming(kTable, name)).status().code(),
              StatusCode::kInvalidArgument);
  }
}

// Writes that have begun, from several shards.
class Writes {
 public:
  Writes(EngineWorld& w, int shards) : w_(w), scopes_(static_cast<size_t>(shards)) {}

  // Each gets as far as it can at once.
  Task<void> Begin(std::string prefix, int count, base::WorkOwner owner = {}) {
    for (size_t i = 0; i < scopes_.size(); ++i) {
      co_await base::RunOn(w_.world.shard(static_cast<int>(i)),
                           BeginFrom(&scopes_[i], base::StrCat(prefix, i, "-"), count, owner));
    }
  }
  Task<void> End() {
    for (size_t i = 0; i < scopes_.size(); ++i) {
      co_await base::RunOn(w_.world.shard(static_cast<int>(i)), scopes_[i].Stop());
    }
  }

 private:
  Task<void> BeginFrom(base::Scope* scope, std::string prefix, int count, base::WorkOwner owner) {
    const base::OwnerScope as_owner(owner);
    for (int i = 0; i < count; ++i) scope->SpawnNow(Write(base::StrCat(prefix, i)));
    co_return;
  }
  Task<void> Write(std::string key) {
    const absl::Status written =
        co_await w_.engine->Apply(data::EncodeMutation(Put(key, 10)), base::Deadline::Infinite());
    EXPECT_TRUE(written.ok()) << written;
  }

  EngineWorld& w_;
  std::vector<base::Scope> scopes_;
};

TEST_F(EngineRanges, ADropWaitsForWritesInTheQueueOfTheirRole) {
  for (const std::string_view bug : {"", "queued_writes_overtaken"}) {
    w_.emplace(1, 2);
    w_->options.faults = {bug};
    ASSERT_TRUE(w_->OpenNow().ok());
    Writes writes(*w_, 2);
    Run([&]() -> Task<void> {
      const base::WorkOwner role = base::WorkOwner::OfRole("reports");
      for (int i = 0; i < 2000; ++i) base::Loop::Current().ReadyFor(role, std::noop_coroutine());
      co_await writes.Begin("before", 20, role);
      EXPECT_TRUE((co_await w_->engine->DropRanges(kTable, {TokenRange()})).ok());
      co_await writes.End();
    });
    EXPECT_EQ(Seen().empty(), bug.empty());
  }
}

TEST_F(EngineRanges, WhatWasAcceptedBeforeTheCallIsCopiedOrDropped) {
  constexpr int kShards = 3;
  constexpr int kEach = 20;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    const bool drop = seed % 2 == 0;
    Open(seed, kShards);
    // Some wait for memory.
    if (seed % 3 == 0) {
      w_->StopNow();
      w_->options.memtable_bytes_max = 8 << 10;
      ASSERT_TRUE(w_->OpenNow().ok());
    }
    const TokenRange whole;
    std::optional<std::vector<RangeFile>> files;
    Writes writes(*w_, kShards);
    Run([&]() -> Task<void> {
      co_await writes.Begin("before", kEach);
      if (seed % 7 > 3) co_await base::SleepFor(absl::Microseconds(seed % 7 * 40));
      if (drop) {
        std::vector<Task<absl::Status>> both;
        both.push_back(w_->engine->DropRanges(kTable, {whole}));
        both.push_back([](Writes* later) -> Task<absl::Status> {
          co_await later->Begin("after", kEach);
          co_return absl::OkStatus();
        }(&writes));
        // What comes later may be on disk before the others are dropped.
        both.push_back([](Engine* engine) -> Task<absl::Status> {
          absl::Status flushed;
          for (int i = 0; i < 20 && flushed.ok(); ++i) flushed = co_await engine->Flush(kTable);
          co_return flushed;
        }(w_->engine));
        for (const auto& status : co_await base::WhenAll(std::move(both))) {
          EXPECT_TRUE(status.ok()) << status;
        }
      } else {
        auto exported = co_await w_->engine->ExportRanges(kTable, {whole}, "x", 1 << 20);
        EXPECT_TRUE(exported.ok()) << exported.status();
        files = *std::move(exported);
      }
      co_await writes.End();
    });
    if (drop) {
      const std::set<std::string> seen = Seen();
      EXPECT_EQ(seen.size(), size_t{kShards * kEach}) << seed;
      for (const std::string& key : seen) EXPECT_TRUE(key.starts_with("after")) << key << seed;
      w_->world.PowerLossAndBoot();
      ASSERT_TRUE(w_->OpenNow().ok());
      EXPECT_EQ(Seen(), seen) << seed;
    } else {
      uint64_t rows = 0;
      for (const RangeFile& file : *files) rows += file.rows;
      EXPECT_EQ(rows, uint64_t{kShards * kEach}) << seed;
    }
    if (HasFailure()) return;
  }
}

// Appends a letter to the value of a row.
Task<absl::Status> Append(Engine* engine, std::string key, data::Timestamp timestamp) {
  const data::ReadCommand command{.table = kTable, .key = data::DecoratedKey::Of(key)};
  const auto longer =
      [key, timestamp](const data::ReadResult& found) -> absl::StatusOr<std::optional<Mutation>> {
    std::string value = "x";
    for (const auto& partition : found.partitions) {
      for (const auto& row : partition.rows) value += row.cells[0].value;
    }
    return Put(key, timestamp, value);
  };
  co_return (co_await engine->Update(command, longer, base::Deadline::Infinite())).status();
}

// An update reads and writes as one: it sees what it is dropped with, and nothing else.
TEST_F(EngineRanges, UpdatesComeBeforeADropOrAfterIt) {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    Open(seed, 2);
    constexpr int kEach = 4;
    Run([&]() -> Task<void> {
      std::vector<Task<absl::Status>> all;
      for (int i = 0; i < kEach; ++i) all.push_back(Append(w_->engine, Key(1), 10 + i));
      all.push_back(w_->engine->DropRanges(kTable, {{}}));
      for (int i = 0; i < kEach; ++i) all.push_back(Append(w_->engine, Key(1), 20 + i));
      for (const auto& status : co_await base::WhenAll(std::move(all))) {
        EXPECT_TRUE(status.ok()) << status;
      }
    });
    const auto seen = Run(w_->ReadPartition(kTable, Key(1)));
    ASSERT_EQ(seen->rows.at("c").begin()->second, std::string(kEach, 'x')) << seed;
  }
}

TEST_F(EngineRanges, DroppedOnesStayAwayAndMayComeAgain) {
  for (const char* cached_rows : {"NONE", "ALL"}) {
    w_.emplace(4, 3);
    w_->schema = TestSchema(2, 864000, cached_rows);
    ASSERT_TRUE(w_->OpenNow().ok());
    PutKeys(0, 60, 10);
    ASSERT_TRUE(Run(w_->engine->Flush(std::nullopt)).ok());
    PutKeys(0, 90, 20);
    const std::string in = *Keys(0, 60, true).begin();
    ASSERT_FALSE(Run(w_->ReadRow(kTable, in, "c"))->empty());
    const absl::Status dropped = Run(w_->engine->DropRanges(kTable, {kRange}));
    ASSERT_TRUE(dropped.ok()) << dropped;
    EXPECT_TRUE(Run(w_->ReadRow(kTable, in, "c"))->empty());
    EXPECT_EQ(Seen(), Keys(0, 90, false));
    // Older than what was there.
    ASSERT_TRUE(Run(w_->Apply(Put(in, 5, "again"))).ok());
    std::set<std::string> expected = Keys(0, 90, false);
    expected.insert(in);
    EXPECT_EQ(Seen(), expected);
    w_->world.PowerLossAndBoot();
    ASSERT_TRUE(w_->OpenNow().ok());
    EXPECT_EQ(Seen(), expected);
    EXPECT_EQ(Run(w_->ReadRow(kTable, in, "c"))->rows["c"].begin()->second, "again");
    ASSERT_TRUE(Run(w_->engine->CompactAll(kTable)).ok());
    EXPECT_EQ(Seen(), expected);
    w_->BootWithShards(2);
    ASSERT_TRUE(w_->OpenNow().ok());
    EXPECT_EQ(Seen(), expected);
  }
}

TEST_F(EngineRanges, FilesOfWhichNothingIsHeldAreRemoved) {
  Open(5, 2);
  PutKeys(0, 60, 10);
  ASSERT_TRUE(Run(w_->engine->Flush(std::nullopt)).ok());
  ASSERT_GT(Run(w_->engine->Stats(kTable))->sstables, 0u);
  // All keys, but not all tokens.
  std::set<Token> tokens;
  for (int i = 0; i < 60; ++i) tokens.insert(TokenOf(Key(i)));
  const TokenRange around{.start = *tokens.begin() - 1, .end = *tokens.rbegin()};
  ASSERT_TRUE(Run(w_->engine->DropRanges(kTable, {around})).ok());
  EXPECT_EQ(Run(w_->engine->Stats(kTable))->sstables, 0u);
  w_->StopNow();
  for (const std::string& path : w_->Files()) EXPECT_FALSE(path.ends_with(".sst")) << path;
}

TEST_F(EngineRanges, SpaceOfWhatWasDroppedComesBack) {
  Open(9, 1);
  for (int i = 0; i < 600; ++i) ASSERT_TRUE(Run(w_->Apply(Put(Key(i), 10, Noise(500)))).ok());
  ASSERT_TRUE(Run(w_->engine->Flush(std::nullopt)).ok());
  ASSERT_TRUE(Run(w_->engine->CompactAll(kTable)).ok());
  const auto bytes_on_disk = [&] {
    w_->world.RunFor(absl::Minutes(2));
    uint64_t bytes = 0;
    for (const std::string& path : w_->Files()) {
      if (path.ends_with(".sst")) bytes += w_->world.files().Peek(path)->size();
    }
    return bytes;
  };
  const uint64_t all = bytes_on_disk();
  // Without compactions the space waits for a cleanup.
  ASSERT_TRUE(Run(w_->engine->SetAutoCompaction(kTable, false)).ok());
  const Token quarter = Token{1} << 62;
  ASSERT_TRUE(Run(w_->engine->DropRanges(kTable, {{.start = 0, .end = quarter}})).ok());
  EXPECT_EQ(bytes_on_disk(), all);
  EXPECT_LT(Run(w_->engine->Stats(kTable))->sstable_bytes, all * 4 / 5);
  EXPECT_NEAR(w_->engine->LiveBytes(), all, all / 100.0);
  ASSERT_TRUE(Run(w_->engine->Cleanup(kTable)).ok());
  EXPECT_LT(bytes_on_disk(), all * 4 / 5);
  ASSERT_TRUE(Run(w_->engine->SetAutoCompaction(kTable, true)).ok());
  ASSERT_TRUE(
      Run(w_->engine->DropRanges(kTable, {{.start = quarter, .end = 2 * (quarter - 1)}})).ok());
  EXPECT_LT(bytes_on_disk(), all * 3 / 5);
}

TEST_F(EngineRanges, AdoptingManyAndCompactingGoSideBySide) {
  Open(10, 2);
  for (int i = 0; i < 300; ++i) ASSERT_TRUE(Run(w_->Apply(Put(Key(i), 10, Noise(500)))).ok());
  const auto copies = Run(ReadFiles(w_->world.files(), Export(w_->engine, 8 << 10)));
  ASSERT_GT(copies->size(), 10u);
  ASSERT_TRUE(Run(w_->engine->DropRanges(kTable, {kRange})).ok());
  PutKeys(0, 300, 5);
  ASSERT_TRUE(Run(w_->engine->Flush(std::nullopt)).ok());
  // One that is told to stop ends with kCancelled.
  const auto adopt_all = [](EngineWorld* w, std::vector<FileCopy> files) -> Task<absl::Status> {
    for (const FileCopy& file : files) {
      THOLOS_CO_RETURN_IF_ERROR(
          (co_await WriteIncoming(w->world.files(), w->engine, kTable, "y", {file})).status());
      THOLOS_CO_RETURN_IF_ERROR(co_await w->engine->AdoptIncoming(kTable, "y"));
    }
    co_return absl::OkStatus();
  };
  Run([&]() -> Task<void> {
    std::vector<Task<absl::Status>> both;
    both.push_back(adopt_all(&*w_, *copies));
    for (int i = 0; i < 3; ++i) both.push_back(w_->engine->CompactAll(kTable));
    for (const auto& status : co_await base::WhenAll(std::move(both)))
      EXPECT_TRUE(status.ok()) << status;
  });
  EXPECT_EQ(Seen().size(), 300u);
  const auto row = Run(w_->ReadPartition(kTable, *Keys(0, 300, true).begin()));
  EXPECT_EQ(row->rows.at("c").begin()->second.size(), 500u);
}

TEST_F(EngineRanges, ADamagedFileAddsNothing) {
  Open(6, 2);
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(Run(w_->Apply(Put(Key(i), 10, Noise(300)))).ok());
  const std::vector<RangeFile> files = Export(w_->engine, 10'000);
  ASSERT_GT(files.size(), 2u);
  ASSERT_TRUE(Run(w_->engine->Truncate(kTable, std::nullopt)).ok());
  const uint64_t size = w_->world.files().Peek(files[1].path)->size();
  // In a data block, in the index and its neighbours, in the footer.
  for (const uint64_t offset : {uint64_t{100}, size - 400, size - 150, size - 50}) {
    const auto directory = Run(CopyIncoming(w_->world.files(), w_->engine, kTable, "y", files));
    ASSERT_TRUE(directory.ok()) << directory.status();
    const std::string path = base::StrCat(*directory, "/", sstable::FileName(files[1].generation));
    ASSERT_TRUE(Run(Damage(w_->world.files(), path, offset)).ok());
    const absl::Status adopted = Run(w_->engine->AdoptIncoming(kTable, "y"));
    EXPECT_EQ(adopted.code(), StatusCode::kDataLoss) << offset;
    EXPECT_THAT(adopted.message(), HasSubstr(path));
    EXPECT_THAT(Seen(), IsEmpty());
  }
  // Files of another table are refused.
  ASSERT_TRUE(Run(CopyIncoming(w_->world.files(), w_->engine, TestTableId(1), "y", files)).ok());
  EXPECT_EQ(Run(w_->engine->AdoptIncoming(TestTableId(1), "y")).code(), StatusCode::kDataLoss);

  ASSERT_TRUE(Run(CopyIncoming(w_->world.files(), w_->engine, kTable, "y", files)).ok());
  ASSERT_TRUE(Run(w_->engine->AdoptIncoming(kTable, "y")).ok());
  EXPECT_EQ(Seen(), Keys(0, 200, true));
}

TEST_F(EngineRanges, AStartRemovesWhatWasUnderWay) {
  Open(7, 2);
  PutKeys(0, 60, 10);
  ASSERT_TRUE(Run(w_->engine->Snapshot(kTable, "s")).ok());
  const std::vector<RangeFile> files = Export(w_->engine);
  ASSERT_TRUE(Run(CopyIncoming(w_->world.files(), w_->engine, kTable, "y", files)).ok());
  EXPECT_FALSE(Transfers(*w_).empty());
  w_->world.KillAndBoot();
  ASSERT_TRUE(w_->OpenNow().ok());
  EXPECT_THAT(Transfers(*w_), IsEmpty());
  EXPECT_EQ(Run(w_->engine->ListSnapshots())->size(), 1u);
  EXPECT_EQ(Seen().size(), 60u);
}

TEST_F(EngineRanges, AFullDiskLosesNothingAndLeavesNothing) {
  Open(8, 2);
  PutKeys(0, 300, 10, Noise(1000));
  ASSERT_TRUE(Run(w_->engine->Flush(std::nullopt)).ok());
  const std::vector<RangeFile> files = Export(w_->engine);
  ASSERT_TRUE(Run(CopyIncoming(w_->world.files(), w_->engine, kTable, "y", files)).ok());
  PutKeys(300, 320, 10);
  const std::vector<std::string> before = Transfers(*w_);
  w_->world.files().SetCapacity(1);
  EXPECT_EQ(Run(w_->engine->ExportRanges(kTable, {kRange}, "z", 1 << 20)).status().code(),
            StatusCode::kResourceExhausted);
  EXPECT_EQ(Run(w_->engine->DropRanges(kTable, {kRange})).code(), StatusCode::kResourceExhausted);
  EXPECT_EQ(Run(w_->engine->AdoptIncoming(kTable, "y")).code(), StatusCode::kResourceExhausted);
  EXPECT_EQ(Seen().size(), 320u);
  EXPECT_EQ(Transfers(*w_), before);
  w_->world.files().SetCapacity(uint64_t{1} << 40);
  EXPECT_TRUE(Run(w_->engine->AdoptIncoming(kTable, "y")).ok());
  EXPECT_TRUE(Run(w_->engine->DropRanges(kTable, {kRange})).ok());
  EXPECT_EQ(Seen(), Keys(0, 320, false));
  ASSERT_TRUE(Run(w_->engine->RemoveExport(kTable, "x")).ok());
  w_->StopNow();
  EXPECT_THAT(w_->Orphans(), IsEmpty());
}

}  // namespace
}  // namespace tholos::storage
