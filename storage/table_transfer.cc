// Files of a table that come from other nodes and go to them: outgoing/ and incoming/.
//
// No manifest lists them, so to the table they are nothing until they are linked into its own
// directory and installed; and what is left of them by a crash goes at the next start.
#include <utility>

#include "base/annotate.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "sstable/compaction.h"
#include "sstable/format.h"
#include "sstable/reader.h"
#include "storage/table_files.h"
#include "storage/transferred.h"

namespace tholos::storage {
namespace {

using base::Task;

constexpr std::string_view kOutgoingPath = "/outgoing";
constexpr std::string_view kIncomingPath = "/incoming";

// Every byte is as it was written, and durable.
Task<absl::Status> CheckContents(base::FileSystem& fs, const sstable::SSTable& table) {
  THOLOS_CO_ASSIGN_OR_RETURN(auto file, co_await fs.Open(table.path(), base::OpenMode::kRead));
  const sstable::TableMetadata& metadata = table.metadata();
  auto digest = co_await sstable::DigestOfBody(*file, metadata.file_bytes - sstable::kFooterBytes);
  absl::Status status = digest.status();
  if (digest.ok() && *digest != metadata.digest) {
    status =
        base::DamagedFile(table.path(), "its contents are not those that its footer was made for");
  }
  if (status.ok()) status = co_await file->Sync();
  (co_await file->Close()).IgnoreError();
  co_return status;
}

}  // namespace

Task<void> TableFiles::RemoveTransfers() {
  for (const std::string_view directory : {kOutgoingPath, kIncomingPath}) {
    NoteLeft(co_await RemoveTree(fs_, base::StrCat(options_.directory, directory)));
  }
}

Task<absl::StatusOr<TableFiles::TransferPtr>> TableFiles::BeginTransfer(Direction direction,
                                                                        std::string name) {
  THOLOS_CO_RETURN_IF_ERROR(CheckFileName(name, "a transfer"));
  const std::string path =
      base::StrCat(options_.directory,
                   direction == Direction::kOutgoing ? kOutgoingPath : kIncomingPath, "/", name);
  while (true) {
    if (transfers_stopped_) co_return absl::UnavailableError("storage: the table is closing");
    const auto found = transfers_.find(path);
    if (found == transfers_.end()) break;
    const TransferPtr before = found->second;
    before->stop = true;
    co_await before->ended.Wait();
  }
  auto transfer = std::make_shared<Transfer>();
  transfer->path = path;
  transfers_[path] = transfer;
  co_return transfer;
}

void TableFiles::EndTransfer(TransferPtr transfer) {
  transfers_.erase(transfer->path);
  transfer->ended.Set();
}

Task<void> TableFiles::StopTransfers() {
  transfers_stopped_ = true;
  while (!transfers_.empty()) {
    const TransferPtr transfer = transfers_.begin()->second;
    for (const auto& [path, each] : transfers_) each->stop = true;
    co_await transfer->ended.Wait();
  }
}

Task<absl::Status> TableFiles::MakeEmpty(TransferPtr transfer) {
  THOLOS_CO_RETURN_IF_ERROR(co_await EnsureDirectoryHere());
  THOLOS_CO_RETURN_IF_ERROR(co_await RemoveTree(fs_, transfer->path));
  co_return co_await fs_.MakeDirectories(transfer->path);
}

Task<void> TableFiles::RemoveTransferred(TransferPtr transfer) {
  NoteLeft(co_await RemoveTree(fs_, transfer->path));
}

Task<absl::StatusOr<std::vector<LiveTable>>> TableFiles::CheckIncoming(TransferPtr transfer,
                                                                       data::TableId id) {
  return OpenTransferred(fs_, transfer->path, id, [this](const sstable::SSTable& table) {
    return CheckContents(fs_, table);
  });
}

Task<absl::StatusOr<std::vector<LiveTable>>> OpenTransferred(base::FileSystem& fs,
                                                             std::string directory,
                                                             data::TableId id, CheckTable check) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto entries, co_await fs.List(directory));
  std::vector<LiveTable> tables;
  for (const base::DirectoryEntry& entry : entries) {
    const auto generation = sstable::ParseFileName(entry.name);
    if (!generation.has_value()) continue;
    THOLOS_CO_ASSIGN_OR_RETURN(
        const auto table,
        co_await sstable::SSTable::Open(
            fs, {.directory = directory, .generation = *generation, .table = id}));
    if (check != nullptr) THOLOS_CO_RETURN_IF_ERROR(co_await check(*table));
    if (table->metadata().statistics.partitions == 0) continue;
    tables.push_back({*generation, *generation, {sstable::ContentsOf(table->metadata())}});
  }
  co_return tables;
}

Task<absl::StatusOr<std::vector<LiveTable>>> TableFiles::LinkIncoming(
    TransferPtr transfer, std::vector<LiveTable> tables) {
  auto lock = co_await changing_.Acquire(1);
  THOLOS_CO_RETURN_IF_ERROR(co_await MakeDirectory());
  co_return co_await LinkFrom(transfer->path, std::move(tables));
}

}  // namespace tholos::storage
