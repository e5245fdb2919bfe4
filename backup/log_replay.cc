#include "backup/log_replay.h"

#include <memory>
#include <utility>

#include "backup/snapshots.h"
#include "base/status_macros.h"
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

  Task<absl::Status> Flush() {
    for (const auto& [table, memtable] : std::exchange(memtables, {})) {
      const sstable::WriterOptions options{
          .directory = base::StrCat(context.WorkDirectory(), "/", directory),
          .generation = ++last_generation,
          .file_id = file_ids.Next(),
          .table = table};
      THOLOS_CO_ASSIGN_OR_RETURN(const auto written,
                                 co_await storage::WriteMemtable(context.fs, options, memtable));
      if (!written.has_value()) continue;
      const TokenSet contents = {sstable::ContentsOf(*written)};
      files[table].push_back({context.self, WorkKey(directory, options.generation), "",
                              written->file_bytes, contents, contents});
    }
    co_return absl::OkStatus();
  }

  Task<absl::Status> Apply(StoredObject object, bool empty) {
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
      const bool late = record.accepted_micros > replay.until_micros &&
                        !context.faults.Has("log_replayed_too_far");
      if (late || record.accepted_micros < replay.from_micros) continue;
      const auto mutation = data::MutationView::Parse(record.mutation);
      if (!mutation.ok())
        co_return absl::DataLossError(store.NameOf(key) + " has a malformed write");
      if (!replay.tables.contains(mutation->table())) continue;
      std::shared_ptr<storage::Memtable>& memtable = memtables[mutation->table()];
      if (memtable == nullptr) memtable = std::make_shared<storage::Memtable>();
      memtable->Apply(*mutation, {});
    }
    uint64_t memory = 0;
    for (const auto& [table, memtable] : memtables) memory += memtable->bytes();
    co_return memory >= context.options.piece_bytes / 2 ? co_await Flush() : absl::OkStatus();
  }

  Task<absl::StatusOr<FilesByTable>> Run() {
    for (const LogIndex::Round& round : std::vector(index.rounds)) {
      if (round.to_micros < replay.from_micros || round.from_micros > replay.until_micros) continue;
      for (const StoredObject& part : round.parts)
        THOLOS_CO_RETURN_IF_ERROR(co_await Apply(part, round.empty()));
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
