// A commit log on a simulated disk, and writers for it.
#pragma once

#include <set>

#include "base/async/when_all.h"
#include "base/sim/test_world.h"
#include "base/strings.h"
#include "gtest/gtest.h"
#include "storage/commitlog/commit_log.h"
#include "storage/directories.h"

namespace tholos::storage::commit_log_testing {

using base::Task;
using base::sim::TestWorld;

inline constexpr char kDirectory[] = "/data/commitlog/0";
inline constexpr uint64_t kSegmentBytes = 16 << 10;

struct Collected final : ReplaySink {
  uint64_t batch_bytes() const override { return batch; }
  absl::Status Replay(std::span<ReplayRecord> replayed) override {
    for (const ReplayRecord& record : replayed) {
      EXPECT_GE(record.position, replayed_before);
      positions.push_back(record.position);
      records.emplace_back(record.bytes);
    }
    ++batches;
    return absl::OkStatus();
  }
  Task<absl::Status> AfterBatch(LogPosition end) override {
    EXPECT_GT(end, positions.back());
    replayed_before = end;
    co_return absl::OkStatus();
  }
  std::set<std::string> Set() const { return {records.begin(), records.end()}; }
  uint64_t batch = 1;
  int batches = 0;
  LogPosition replayed_before;
  std::vector<LogPosition> positions;
  std::vector<std::string> records;
};

class Harness {
 public:
  explicit Harness(uint64_t seed = base::sim::SeedFromEnvironment()) : world(seed) {
    options.directory = kDirectory;
    options.segment_bytes = kSegmentBytes;
    options.bytes_max = 10 * kSegmentBytes;
  }

  Task<absl::StatusOr<std::unique_ptr<CommitLog>>> Open(ReplaySink* sink) {
    absl::Status made = co_await MakeDirectoriesDurably(world.files(), kDirectory);
    if (!made.ok()) co_return made;
    co_return co_await CommitLog::Open(options,
                                       {world.clock(), world.files(), metrics, world.log()}, *sink);
  }

  // Reopens, replays, and stops again.
  absl::StatusOr<Collected> Replayed(uint64_t batch_bytes = 1) {
    return world.Run([&]() -> Task<absl::StatusOr<Collected>> {
      Collected sink;
      sink.batch = batch_bytes;
      auto log = co_await Open(&sink);
      if (!log.ok()) co_return log.status();
      co_await (*log)->Stop();
      co_return sink;
    });
  }

  TestWorld world;
  base::Metrics metrics;
  CommitLogOptions options;
};

inline Task<absl::Status> Append(CommitLog* log, std::string record,
                                 absl::AnyInvocable<void(LogPosition)> on_durable = nullptr) {
  const auto durable = [&](LogPosition position, std::string_view seen) {
    EXPECT_EQ(seen, record);
    if (on_durable != nullptr) on_durable(position);
  };
  co_return co_await log->Append(record, durable);
}

inline std::string Record(int writer, int i) {
  return base::StrCat("writer ", writer, " record ", i, std::string(200, 'x'));
}

// Appends one after the other until one fails.
inline Task<void> Write(CommitLog* log, int writer, int count,
                        std::vector<std::string>* acknowledged) {
  for (int i = 0; i < count; ++i) {
    const absl::Status status = co_await Append(log, Record(writer, i));
    if (!status.ok()) co_return;
    acknowledged->push_back(Record(writer, i));
  }
}

inline Task<void> WriteConcurrently(CommitLog* log, int writers, int count,
                                    std::vector<std::string>* acknowledged) {
  std::vector<Task<void>> tasks;
  tasks.reserve(writers);
  for (int w = 0; w < writers; ++w) tasks.push_back(Write(log, w, count, acknowledged));
  co_await base::WhenAll(std::move(tasks));
}

}  // namespace tholos::storage::commit_log_testing
