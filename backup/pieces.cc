#include "backup/pieces.h"

#include <utility>

#include "backup/directory_store.h"
#include "backup/objects.h"
#include "backup/text.h"
#include "base/status_macros.h"
#include "coordinator/views/entries.h"
#include "sstable/compaction.h"
#include "sstable/slice_copy.h"
#include "storage/directories.h"

namespace tholos::backup {
namespace {

// An input takes its window and half a MiB more, so a merge takes 80 MiB at most.
constexpr size_t kInputsMax = 32;
constexpr uint64_t kStoreWindowBytes = 2 << 20;
constexpr uint64_t kPieceFileBytesMax = 256 << 20;

Peers::Answer ReadPaced(Context& context, base::File& file, uint64_t offset, uint64_t length,
                        const std::atomic<bool>& stop) {
  if (stop) co_return absl::CancelledError("the bulk load was stopped");
  co_await context.YieldToRequests(length);
  auto bytes = co_await file.Read(offset, length);
  if (!bytes.ok()) co_return WithoutDiskError(bytes.status());
  co_return bytes;
}

std::unique_ptr<base::File> Paced(Context& context, std::shared_ptr<base::File> file,
                                  uint64_t bytes, const std::atomic<bool>& stop) {
  return MakeReadOnlyFile(file->path(), bytes,
                          [&context, file, &stop](uint64_t offset, uint64_t length) {
                            return ReadPaced(context, *file, offset, length, stop);
                          });
}

// One cut, on a background loop.
struct Cutter {
  Context& context;
  Peers& peers;
  Store* store;  // null if all files are on nodes
  const CutStep& step;
  const sstable::CompressionOptions compression;
  const std::atomic<bool>& stop;
  base::RandomStream file_ids;
  uint64_t last_generation = kInputsMax;

  Task<absl::StatusOr<std::unique_ptr<base::File>>> Open(SourceFile source, uint64_t generation) {
    std::unique_ptr<base::File> file;
    if (!source.node.IsNil()) {
      THOLOS_CO_ASSIGN_OR_RETURN(file, co_await peers.Open(source));
    } else if (store != nullptr) {
      const auto get = [this, key = source.key](uint64_t offset, uint64_t length) {
        return store->Get(key, offset, length);
      };
      file = MakeReadOnlyFile(store->NameOf(source.key), source.bytes, get, kStoreWindowBytes);
    } else {
      co_return absl::InvalidArgumentError("a file has neither a node nor a location");
    }
    co_return co_await Relabelled(Paced(context, std::move(file), source.bytes, stop), step.table,
                                  generation);
  }

  Task<absl::StatusOr<std::vector<SourceFile>>> Merge(std::vector<SourceFile> inputs) {
    sstable::CompactionOptions options{
        .output_directory = base::StrCat(context.WorkDirectory(), "/", step.piece),
        .table = step.table,
        .open_input = [this, &inputs](
                          uint64_t generation) { return Open(inputs[generation - 1], generation); },
        .next_output = [this] { return sstable::OutputId{++last_generation, file_ids.Next()}; },
        .file_bytes_max = kPieceFileBytesMax,
        .stop = &stop,
        .block_bytes = compression.block_bytes,
        .compression = compression.algorithm,
        .compression_level = compression.level};
    for (const SourceFile& input : inputs)
      options.inputs.push_back({.generation = options.inputs.size() + 1, .held = input.tokens});
    THOLOS_CO_ASSIGN_OR_RETURN(const auto result,
                               co_await sstable::Compact(context.data_fs, std::move(options)));
    std::vector<SourceFile> outputs;
    for (const sstable::TableMetadata& output : result.outputs) {
      const TokenSet contents = {sstable::ContentsOf(output)};
      outputs.push_back({context.self, WorkKey(step.piece, output.generation), "",
                         output.file_bytes, contents, contents});
    }
    co_return outputs;
  }

  // Many files are merged in several rounds. They end when merging no longer makes the files fewer.
  Task<absl::StatusOr<std::vector<SourceFile>>> Run() {
    std::vector<SourceFile> files = step.files;
    while (true) {
      std::vector<SourceFile> merged;
      for (size_t first = 0; first < files.size(); first += kInputsMax) {
        const auto begin = files.begin() + static_cast<ptrdiff_t>(first);
        const auto count = static_cast<ptrdiff_t>(std::min(kInputsMax, files.size() - first));
        THOLOS_CO_ASSIGN_OR_RETURN(const auto outputs, co_await Merge({begin, begin + count}));
        merged.insert(merged.end(), outputs.begin(), outputs.end());
      }
      if (files.size() <= kInputsMax || merged.size() >= files.size()) co_return merged;
      files = std::move(merged);
    }
  }
};

// The rows of a cut file get their entries in the table's views before any replica has them.
Task<absl::Status> EnterIntoViews(Context& context, Peers& peers, data::TableId table,
                                  SourceFile file, const std::atomic<bool>& stop) {
  THOLOS_CO_ASSIGN_OR_RETURN(auto opened, co_await peers.Open(file));
  const uint64_t generation =
      sstable::ParseFileName(file.key.substr(file.key.rfind('/') + 1)).value_or(0);
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto rows,
      co_await sstable::SSTable::Open(
          std::move(opened), {.generation = generation, .table = table, .load_filter = false}));
  data::ReadCommand command{.table = table, .row_limit = 1024};
  while (!stop) {
    THOLOS_CO_ASSIGN_OR_RETURN(
        data::ReadResult page,
        co_await data::Collect(
            rows->NewSource(data::Selection::Of(command), sstable::ReadPattern::kSequential),
            command));
    command.after = page.more ? data::LastPosition(page) : std::nullopt;
    coordinator::CutAtKeyBytes(&page.partitions, &command.after);
    const absl::Status entered = co_await context.enter_rows(table, std::move(page.partitions));
    if (!entered.ok())
      co_return absl::IsInvalidArgument(entered) ? entered
                                                 : absl::UnavailableError(entered.message());
    if (!command.after.has_value()) co_return absl::OkStatus();
  }
  co_return absl::CancelledError("the bulk load was stopped");
}

}  // namespace

Task<absl::StatusOr<std::vector<SourceFile>>> Pieces::Cut(CutStep step,
                                                          const std::atomic<bool>& stop) {
  THOLOS_CO_RETURN_IF_ERROR(storage::CheckFileName(step.piece, "a piece"));
  const auto turn = co_await cutting_.Acquire(1);
  const auto table = context_.ring.Get()->schema().FindTable(step.table);
  if (table == nullptr) co_return absl::AbortedError("the table is gone");
  std::unique_ptr<Store> store;
  if (step.own_directory) {
    store = MakeDirectoryStore(context_.fs, step.location, context_.names);
  } else if (!step.location.empty()) {
    THOLOS_CO_ASSIGN_OR_RETURN(store, context_.OpenStore(step.location, stop, /*brief=*/true));
  }
  std::erase_if(step.files, [](const SourceFile& file) { return file.tokens.empty(); });
  THOLOS_CO_RETURN_IF_ERROR(co_await Forget(step.piece));
  THOLOS_CO_RETURN_IF_ERROR(co_await context_.fs.MakeDirectories(
      base::StrCat(context_.WorkDirectory(), "/", step.piece)));
  Cutter cutter{context_,
                peers_,
                store.get(),
                step,
                sstable::ParseCompression(table->options.compression),
                stop,
                base::RandomStream(context_.names.Next())};
  auto files = co_await base::RunOn(context_.executor.background(), cutter.Run());
  for (size_t i = 0; files.ok() && i < files->size() &&
                     !context_.ring.Get()->schema().ViewsOf(step.table).empty();
       ++i) {
    if (absl::Status entered =
            co_await EnterIntoViews(context_, peers_, step.table, (*files)[i], stop);
        !entered.ok())
      files = std::move(entered);
  }
  cut_at_[step.piece] = context_.clock.Now();
  if (!files.ok()) context_.WarnIfFailed("remove work files", co_await Forget(step.piece));
  co_return files;
}

// On a background loop.
Task<absl::Status> Pieces::Fetch(SourceFile file, data::TableId table, std::string directory,
                                 const std::atomic<bool>& stop) {
  const std::string name = file.key.substr(file.key.rfind('/') + 1);
  const std::optional<uint64_t> generation = sstable::ParseFileName(name);
  if (!generation.has_value() || !file.key.starts_with("work/") ||
      file.key.find("..") != std::string::npos)
    co_return absl::InvalidArgumentError("this is no file of a piece");
  if (file.node == context_.self) {
    const std::string path = context_.WorkDirectory() + file.key.substr(file.key.find('/'));
    // The tables may be on another file system.
    if ((co_await context_.fs.Link(path, directory + "/" + name)).ok()) co_return absl::OkStatus();
  }
  THOLOS_CO_ASSIGN_OR_RETURN(auto source, co_await peers_.Open(file));
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto from, co_await sstable::SSTable::Open(
                           Paced(context_, std::move(source), file.bytes, stop),
                           {.generation = *generation, .table = table, .load_filter = false}));
  co_return co_await sstable::CopyWhole(context_.data_fs, from, std::move(directory));
}

// The metadata log knows of a ring change before this node acts on it.
Task<absl::Status> Pieces::Take(TakeStep step, const std::atomic<bool>& stop) {
  const auto turn = co_await taking_.Acquire(1);
  const auto ring_changed = [this, epoch = step.ring_epoch] {
    return context_.cluster.log().metadata()->members_epoch != epoch ||
           context_.cluster.metadata()->members_epoch != epoch;
  };
  if (ring_changed()) co_return absl::AbortedError("the ring has changed");
  const auto directory = co_await context_.engine->MakeIncoming(step.table, step.piece);
  absl::Status status = directory.status();
  for (const SourceFile& file : step.files) {
    if (status.ok())
      status = co_await base::RunOn(context_.executor.background(),
                                    Fetch(file, step.table, *directory, stop));
  }
  replica::RangeFetcher::Request adoption{.what = {.name = {step.table, step.piece}},
                                          .stop = [&] { return stop || ring_changed(); }};
  for (const sstable::TokenInterval& tokens : step.tokens)
    adoption.what.ranges.push_back(sstable::RangeOf(tokens));
  if (status.ok()) status = co_await shipper_.NoteLoad(step.table);
  if (status.ok()) status = co_await context_.fetcher->Adopt(adoption);
  context_.repair.NoteWrite();
  if (status.ok()) status = co_await shipper_.NoteLoad(step.table);
  if (!status.ok())
    context_.WarnIfFailed(
        "remove work files",
        (co_await context_.engine->MakeIncoming(step.table, step.piece)).status());
  if (ring_changed()) {
    context_.request_cleanup();
    co_return absl::AbortedError("the ring has changed");
  }
  // Whatever went wrong, the piece can be cut again.
  co_return status.ok() ? status : absl::AbortedError(status.message());
}

Task<absl::Status> Pieces::Forget(std::string piece) {
  THOLOS_CO_RETURN_IF_ERROR(storage::CheckFileName(piece, "a piece"));
  THOLOS_CO_RETURN_IF_ERROR(co_await storage::RemoveTree(
      context_.fs, base::StrCat(context_.WorkDirectory(), "/", piece)));
  cut_at_.erase(piece);
  co_return absl::OkStatus();
}

Task<void> Pieces::ForgetAbandoned() {
  for (const auto& [piece, time] : std::map(cut_at_))
    if (context_.clock.Now() > time + 2 * context_.options.patience)
      context_.WarnIfFailed("remove work files", co_await Forget(piece));
}

}  // namespace tholos::backup
