#include "backup/log_replay.h"

#include <memory>
#include <utility>

#include "backup/batch_replay.h"
#include "backup/snapshots.h"
#include "backup/transaction_replay.h"
#include "base/status_macros.h"
#include "coordinator/system_schema.h"
#include "data/mutation_view.h"
#include "sstable/compaction.h"
#include "storage/directories.h"
#include "storage/flush.h"

namespace tholos::backup {
namespace {

// On one background loop. The rounds of all nodes come in the order of time, so the replicas' copies of a
// write mostly meet in one memtable.
struct Replayer {
  Context& context;
  Store& store;
  LogIndex& index;
  const LogReplay& replay;
  const std::string directory;
  base::RandomStream file_ids;
  std::map<data::TableId, std::shared_ptr<storage::Memtable>> memtables = {};
  FilesByTable files = {};
  uint64_t last_generation = 0;
  TransactionReplay transactions{replay};
  BatchReplay batches{replay};

  Task<absl::Status> Flush() {
    for (const auto& [table, memtable] : std::exchange(memtables, {})) {
      const sstable::WriterOptions options{
          .directory = base::StrCat(context.WorkDirectory(), "/", directory),
          .generation = ++last_generation,
          .file_id = file_ids.Next(),
          .table = table};
      THOLOS_CO_ASSIGN_OR_RETURN(
          const auto written, co_await storage::WriteMemtable(context.data_fs, options, memtable));
      if (!written.has_value()) continue;
      const TokenSet contents = {sstable::ContentsOf(*written)};
      files[table].push_back({context.self, WorkKey(directory, options.generation), "",
                              written->file_bytes, contents, contents});
    }
    co_return absl::OkStatus();
  }

  void Add(const data::MutationView& mutation) {
    std::shared_ptr<storage::Memtable>& memtable = memtables[mutation.table()];
    if (memtable == nullptr) memtable = std::make_shared<storage::Memtable>();
    memtable->Apply(mutation, {});
  }

  Task<absl::Status> FlushIfFull() {
    uint64_t memory = 0;
    for (const auto& [table, memtable] : memtables) memory += memtable->bytes();
    co_return memory >= context.options.piece_bytes / 2 ? co_await Flush() : absl::OkStatus();
  }

  absl::Status TakeBatch(const LogRecord& record, const data::MutationView& mutation) {
    if (mutation.table() != coordinator::BatchesTable().id ||
        context.faults.Has("shipped_batches_ignored"))
      return absl::OkStatus();
    THOLOS_ASSIGN_OR_RETURN(const std::vector<std::string> writes, batches.TakeEntry(record));
    for (const std::string& write : writes) {
      THOLOS_ASSIGN_OR_RETURN(const auto part, data::MutationView::Parse(write));
      Add(part);
    }
    return absl::OkStatus();
  }

  absl::Status Take(const LogRecord& record, const data::MutationView& mutation) {
    if (mutation.table().IsNil()) return transactions.TakePaxosWrite(record);
    const bool late =
        record.accepted_micros > replay.until_micros && !context.faults.Has("log_replayed_too_far");
    if (!late && record.accepted_micros >= replay.from_micros &&
        replay.tables.contains(mutation.table()))
      Add(mutation);
    return TakeBatch(record, mutation);
  }

  using Visit = std::function<absl::Status(const LogRecord&, const data::MutationView&)>;
  Task<absl::Status> ReadPart(StoredObject object, bool empty, const Visit& visit) {
    constexpr size_t kRecordsBetweenYields = 1024;
    const std::string& key = object.key;
    co_await context.YieldToRequests(object.bytes);
    const auto part = co_await ReadLogPart(store, index, key, replay.from_micros);
    // The node may have replaced an empty round with a longer one by now.
    if (empty && absl::IsNotFound(part.status())) co_return absl::OkStatus();
    if (IsDamage(part.status())) index.Lose(key, part.status());
    if (!part.ok()) co_return IsDamage(part.status()) ? absl::OkStatus() : part.status();
    size_t count = 0;
    for (const LogRecord& record : part->records) {
      if (++count % kRecordsBetweenYields == 0) co_await base::Yield();
      if (record.accepted_micros == 0) continue;  // LogPart::Link
      const auto mutation = data::MutationView::Parse(record.mutation);
      if (!mutation.ok())
        co_return absl::DataLossError(store.NameOf(key) + " has a malformed write");
      THOLOS_CO_RETURN_IF_ERROR(visit(record, *mutation));
    }
    co_return co_await FlushIfFull();
  }

  // The rounds beyond the replay's times matter only for transactions and batches.
  Task<absl::Status> ReadRounds(int64_t from_micros, const Visit& visit) {
    for (const LogIndex::Round& round : std::vector(index.rounds)) {
      if (round.to_micros < from_micros ||
          round.from_micros - kClockErrorMicros > replay.until_micros)
        continue;
      for (const StoredObject& part : round.parts)
        THOLOS_CO_RETURN_IF_ERROR(co_await ReadPart(part, round.empty(), visit));
    }
    co_return absl::OkStatus();
  }

  Task<absl::StatusOr<FilesByTable>> Run() {
    const Visit first = std::bind_front(&Replayer::Take, this);
    THOLOS_CO_RETURN_IF_ERROR(co_await ReadRounds(replay.from_micros, first));
    std::optional<int64_t> from = transactions.BeginSecondPass();
    if (batches.needs_second_pass())
      from = std::min(from.value_or(INT64_MAX), replay.until_micros - kClockErrorMicros);
    if (from.has_value()) {
      const Visit second = [this](const LogRecord& record, const data::MutationView& mutation) {
        batches.TakeWrite(record);
        return transactions.TakeWrite(record, mutation);
      };
      // A round has records beyond its end (LogShipper::CommitWait).
      THOLOS_CO_RETURN_IF_ERROR(co_await ReadRounds(*from - kClockErrorMicros, second));
    }
    if (batches.needs_third_pass()) {
      const Visit third = std::bind_front(&Replayer::TakeBatch, this);
      THOLOS_CO_RETURN_IF_ERROR(
          co_await ReadRounds(replay.until_micros - kClockErrorMicros, third));
    }
    for (const std::string& write : transactions.TakeWritesToAdd()) {
      THOLOS_CO_ASSIGN_OR_RETURN(const auto mutation, data::MutationView::Parse(write));
      Add(mutation);
      THOLOS_CO_RETURN_IF_ERROR(co_await FlushIfFull());
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await Flush());
    co_return std::move(files);
  }
};

}  // namespace

Task<absl::StatusOr<FilesByTable>> ReplayLogs(Context& context, Store& store, LogIndex& index,
                                              const LogReplay& replay, std::string directory) {
  const std::string path = base::StrCat(context.WorkDirectory(), "/", directory);
  THOLOS_CO_RETURN_IF_ERROR(co_await storage::RemoveTree(context.fs, path));
  THOLOS_CO_RETURN_IF_ERROR(co_await context.fs.MakeDirectories(path));
  Replayer replayer{context,
                    store,
                    index,
                    replay,
                    std::move(directory),
                    base::RandomStream(context.names.Next())};
  co_return co_await base::RunOn(context.executor.background(), replayer.Run());
}

}  // namespace tholos::backup
