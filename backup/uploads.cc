#include "backup/uploads.h"

#include <utility>

#include "base/status_macros.h"
#include "sstable/format.h"
#include "storage/directories.h"

namespace tholos::backup {
namespace {

constexpr size_t kUploadsMax = 64;

absl::Status LostUpload() {
  return absl::AbortedError(
      "the node lacks files that were sent to it. It may have restarted, or its address may lead "
      "to several nodes");
}

}  // namespace

Task<absl::Status> Uploads::Append(base::Uuid id, std::string file, uint64_t bytes_before,
                                   std::string_view data) {
  if (file != "schema" && file != sstable::FileName(sstable::ParseFileName(file).value_or(0)))
    co_return absl::InvalidArgumentError("an upload has only SSTables and the file `schema`");
  if (!context_.started) co_return absl::UnavailableError("the node is starting");
  const auto known = uploads_.extract(id);
  if (known.empty() && bytes_before != 0) co_return LostUpload();
  if (known.empty() && uploads_.size() >= kUploadsMax)
    co_return absl::ResourceExhaustedError("the node has too many unfinished uploads");
  absl::Status status = LostUpload();
  if (known.empty() || known.mapped().bytes == bytes_before)
    status = co_await Write(DirectoryOf(id), std::move(file), data);
  if (status.ok()) uploads_[id] = {bytes_before + data.size(), context_.clock.Now()};
  if (!status.ok()) co_await Remove(id);
  co_return status;
}

Task<absl::Status> Uploads::Write(std::string directory, std::string name, std::string_view data) {
  co_await context_.YieldToRequests(data.size());
  THOLOS_CO_RETURN_IF_ERROR(co_await context_.fs.MakeDirectories(directory));
  const std::string path = directory + "/" + name;
  THOLOS_CO_ASSIGN_OR_RETURN(const bool exists, co_await context_.fs.Exists(path));
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto file, co_await context_.data_fs.Open(
                           path, exists ? base::OpenMode::kReadWrite : base::OpenMode::kCreate));
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t size, co_await file->Size());
  THOLOS_CO_RETURN_IF_ERROR(co_await file->Write(size, data));
  co_return co_await file->Close();
}

absl::StatusOr<std::string> Uploads::Take(const base::Uuid& id) {
  if (uploads_.erase(id) == 0) return LostUpload();
  return DirectoryOf(id);
}

Task<void> Uploads::Remove(base::Uuid id) {
  context_.WarnIfFailed("remove an upload",
                        co_await storage::RemoveTree(context_.fs, DirectoryOf(id)));
}

// One at a time, because the others may go on meanwhile.
Task<void> Uploads::RemoveAbandoned() {
  for (const auto& [id, upload] : std::map(uploads_)) {
    if (context_.clock.Now() < upload.used + (2 * context_.options.patience)) continue;
    uploads_.erase(id);
    co_return co_await Remove(id);
  }
}

}  // namespace tholos::backup
