// A node's data moves to another one: its SSTables are shared, and copied as they are, or in slices of a
// 64th of all tokens, as between nodes that keep parts of each other's ranges. Beside it the way of earlier
// versions: all of it is exported in files of 64 MiB, and each is adopted by itself. Then the range is
// dropped. This engine alone, without a network.

#include <cstdio>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/async/when_all.h"
#include "base/check.h"
#include "base/real/block_on.h"
#include "base/real/real_clock.h"
#include "base/real/real_executor.h"
#include "base/real/real_file_system.h"
#include "base/real/real_random.h"
#include "base/strings.h"
#include "data/codec.h"
#include "sstable/format.h"
#include "sstable/slice_copy.h"
#include "storage/bench/contender_bench.h"
#include "storage/engine.h"
#include "storage/range_sharing.h"

namespace tholos::storage::bench {
namespace {

using base::Task;

constexpr uint64_t kFileBytes = 64 << 20;
constexpr data::Timestamp kTimestamp = 1'700'000'000'000'000;

data::TableId MovedTable() {
  data::TableId id;
  id.bytes[15] = 1;
  return id;
}

data::Schema::Ptr MovedSchema() {
  using data::ColumnKind;
  const data::DataType blob(data::TypeId::kBlob);
  const data::KeyspaceSchema keyspace{
      .name = "bench", .replication = {{"class", "SimpleStrategy"}, {"replication_factor", "1"}}};
  const data::TableSchema table{
      .id = MovedTable(),
      .keyspace = "bench",
      .name = "moved",
      .columns = {{.name = "k", .type = blob, .kind = ColumnKind::kPartitionKey},
                  {.name = "v", .type = blob, .kind = ColumnKind::kRegular}},
      .next_column_id = 1};
  return std::make_shared<const data::Schema>(
      data::Schema().WithKeyspace(keyspace, 1)->WithTable(table, 2).value());
}

class Move {
 public:
  Move(const std::string& directory, uint32_t rows)
      : rows_(rows), executor_(base::RealExecutor::Start({.shards = 1, .background = 1}, clock_)) {
    files_ = std::make_unique<base::RealFileSystem>(*executor_);
    // What is measured is these calls alone.
    EngineOptions options{.directory = directory + "/from", .compactions_per_shard = 0};
    options.commitlog_sync = CommitLogSync::kPeriodic;
    from_ = Open(options);
    options.directory = directory + "/to";
    to_ = Open(options);
  }
  ~Move() {
    Run(from_->Stop());
    Run(to_->Stop());
  }

  void RunAll() {
    std::printf("%u rows of %zu + %zu bytes\n", rows_, kKeyBytes, kValueBytes);
    std::printf("%-36s %9s %9s %12s %14s\n", "", "CPU s", "wall s", "user MB/s", "MB/CPU second");
    Step("write", [this] { Run(WriteAll()); });
    Step("flush", [this] { THOLOS_CHECK_OK(Run(from_->Flush(std::nullopt))); });
    Step("share", [this] {
      auto shared = Run(from_->sharing().ShareRanges(MovedTable(), {{}}, "s"));
      THOLOS_CHECK_OK(shared.status());
      shared_ = *std::move(shared);
    });
    Step(base::StrCat("copy ", shared_.size(), " whole files"), [this] { TakeShared(0); });
    Step("copy all of them in slices", [this] {
      TakeShared(1);
      TakeShared(2);
    });
    THOLOS_CHECK_OK(Run(to_->DropRanges(MovedTable(), {{}})));
    std::vector<RangeFile> files;
    Step("export", [&] {
      auto exported = Run(from_->ExportRanges(MovedTable(), {{}}, "x", kFileBytes));
      THOLOS_CHECK_OK(exported.status());
      files = *std::move(exported);
    });
    uint64_t rows = 0;
    for (const RangeFile& file : files) rows += file.rows;
    THOLOS_CHECK(rows == rows_);
    for (size_t i = 0; i < files.size(); ++i) Send(files[i], base::StrCat(i));
    Step(base::StrCat("adopt, ", files.size(), " files"), [&] {
      for (size_t i = 0; i < files.size(); ++i) {
        THOLOS_CHECK_OK(Run(to_->AdoptIncoming(MovedTable(), base::StrCat(i))));
      }
    });
    Step("drop", [this] { THOLOS_CHECK_OK(Run(from_->DropRanges(MovedTable(), {{}}))); });
    THOLOS_CHECK(Run(from_->Stats(MovedTable()))->sstables == 0);
    THOLOS_CHECK(Run(to_->Stats(MovedTable()))->sstables == files.size());
  }

 private:
  std::unique_ptr<Engine> Open(EngineOptions options) {
    metrics_.push_back(std::make_unique<base::Metrics>());
    const EngineDeps deps{clock_, random_, *executor_, *files_, *metrics_.back(), log_};
    return Run(Engine::Open(std::move(options), deps, MovedSchema())).value();
  }

  template <typename T>
  T Run(Task<T> task) {
    return base::BlockOn(executor_->shard(0), std::move(task));
  }

  void Step(const std::string& what, const std::function<void()>& work) {
    const Cost cost = Measure(work);
    const double megabytes = rows_ * static_cast<double>(kKeyBytes + kValueBytes) / 1e6;
    std::printf("%-36s %9.2f %9.2f %12.0f %14.0f\n", what.c_str(), cost.cpu, cost.wall,
                megabytes / cost.wall, megabytes / cost.cpu);
    std::fflush(stdout);
  }

  Task<void> WriteAll() {
    std::vector<Task<void>> writers;
    for (uint32_t i = 0; i < kInFlight; ++i) writers.push_back(WriteSome(i));
    co_await base::WhenAll(std::move(writers));
  }

  Task<void> WriteSome(uint32_t first) {
    for (uint32_t row = first; row < rows_; row += kInFlight) {
      data::Mutation mutation{.table = MovedTable()};
      mutation.update.key = data::DecoratedKey::Of(std::string(KeyOf(row).view()));
      mutation.update.rows.push_back(
          {.liveness = data::Liveness::At(kTimestamp),
           .cells = {data::Cell::Value(0, kTimestamp, std::string(ValueOf(row, 0)))}});
      THOLOS_CHECK_OK(
          co_await from_->Apply(data::EncodeMutation(mutation), base::Deadline::Infinite()));
    }
  }

  // Whole files, or the even or the odd slices of them.
  void TakeShared(uint32_t part) {
    constexpr uint32_t kSlices = 64;
    sstable::TokenIntervals tokens;
    for (uint32_t i = part - 1; part != 0 && i < kSlices; i += 2)
      tokens.push_back(sstable::PartOfTokens(i, kSlices));
    const std::string name = base::StrCat("s", part);
    const std::string directory = Run(to_->MakeIncoming(MovedTable(), name)).value();
    for (const SharedFile& file : shared_) {
      Run([&]() -> Task<void> {
        const auto table = co_await sstable::SSTable::Open(*files_, {.path = file.path,
                                                                     .generation = file.generation,
                                                                     .table = MovedTable(),
                                                                     .load_filter = false});
        THOLOS_CHECK_OK(table.status());
        if (part == 0) {
          THOLOS_CHECK_OK(co_await sstable::CopyWhole(*files_, *table, directory));
          co_return;
        }
        const auto copy = co_await sstable::CopySlice(*files_, *table, tokens,
                                                      {.directory = directory,
                                                       .generation = file.generation,
                                                       .file_id = 100 * file.generation + part,
                                                       .table = MovedTable()});
        THOLOS_CHECK_OK(copy.status());
      }());
    }
    THOLOS_CHECK_OK(
        Run(to_->sharing().AdoptChecked(MovedTable(), name, {sstable::TokenInterval::All()})));
  }

  // As fast as anything can carry it.
  void Send(const RangeFile& file, const std::string& name) {
    const auto directory = Run(to_->MakeIncoming(MovedTable(), name));
    THOLOS_CHECK_OK(directory.status());
    std::filesystem::copy_file(file.path,
                               base::StrCat(*directory, "/", sstable::FileName(file.generation)));
  }

  const uint32_t rows_;
  std::vector<SharedFile> shared_;
  base::RealClock clock_;
  base::RealRandom random_;
  base::NullLog log_;
  std::vector<std::unique_ptr<base::Metrics>> metrics_;
  std::unique_ptr<base::RealExecutor> executor_;
  std::unique_ptr<base::RealFileSystem> files_;
  std::unique_ptr<Engine> from_;
  std::unique_ptr<Engine> to_;
};

}  // namespace

void RunMovingRanges(const std::string& directory, uint32_t rows) {
  Move(directory, rows).RunAll();
}

}  // namespace tholos::storage::bench
