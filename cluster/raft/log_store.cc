#include "cluster/raft/log_store.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/async/loop.h"
#include "base/check.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/raft/log_file.h"
#include "cluster/raft/message.h"
#include "cluster/sealed_file.h"
#include "storage/directories.h"

namespace tholos::cluster::raft {
namespace {

constexpr uint64_t kFileBytesMax = uint64_t{4} << 30;

SealedFile SnapshotFile(std::string path) {
  return {.path = std::move(path), .magic = "THOLMSNP", .bytes_max = kSnapshotBytesMax};
}

struct NamedSnapshot {
  LogId log;
  Snapshot snapshot;
};

std::string EncodeSnapshot(const LogId& log, const Snapshot& snapshot) {
  std::string body;
  base::PutUuid(&body, log);
  base::PutVarint(&body, snapshot.info.last.term);
  base::PutVarint(&body, snapshot.info.last.index);
  PutVoters(&body, snapshot.info.voters);
  base::PutBytes(&body, snapshot.data);
  return body;
}

absl::StatusOr<NamedSnapshot> DecodeSnapshot(const std::string& path, std::string_view body) {
  base::Reader reader(body);
  NamedSnapshot named;
  named.log = base::TakeUuid(&reader);
  named.snapshot.info.last.term = reader.Varint();
  named.snapshot.info.last.index = reader.Varint();
  named.snapshot.info.voters = ReadVoters(&reader);
  named.snapshot.data = std::string(reader.Bytes());
  if (!reader.AtEnd()) return absl::DataLossError(base::StrCat(path, ": malformed"));
  return named;
}

absl::Status InFile(const std::string& path, const absl::Status& status) {
  return absl::Status(status.code(), base::StrCat(path, ": ", base::ToStd(status.message())));
}

// Whether `batch` may follow what is there; EntryLog insists on it.
bool Follows(const Stored& stored, const Batch& batch) {
  const EntryLog& log = stored.log;
  const uint64_t first = batch.restart ? batch.start.last.index + 1 : log.first_index();
  const uint64_t last = batch.restart ? batch.start.last.index : log.last_index();
  if (!batch.entries.empty()) {
    const Entry& entry = *batch.entries.front();
    if (entry.index < first || entry.index > last + 1) return false;
    const uint64_t before =
        batch.restart ? batch.start.last.term : log.TermAt(entry.index - 1).value_or(0);
    if (entry.term < before) return false;
  }
  const uint64_t end = batch.entries.empty() ? last : batch.entries.back()->index;
  return batch.state.commit <= end;
}

}  // namespace

LogStore::LogStore(base::FileSystem& fs, std::string directory, uint64_t file_bytes_min)
    : fs_(fs), directory_(std::move(directory)), file_bytes_min_(file_bytes_min) {}

LogStore::~LogStore() {
  THOLOS_CHECK(file_ == nullptr || base::Loop::CurrentCrashed()) << "not closed";
}

base::Task<absl::StatusOr<LogStore::Opened>> LogStore::Open(base::FileSystem& fs,
                                                            std::string directory,
                                                            uint64_t file_bytes_min) {
  Opened opened;
  opened.store.reset(new LogStore(fs, std::move(directory), file_bytes_min));
  THOLOS_CO_ASSIGN_OR_RETURN(opened.snapshot, co_await opened.store->Load());
  co_return opened;
}

base::Task<absl::StatusOr<std::optional<Snapshot>>> LogStore::Load() {
  THOLOS_CO_ASSIGN_OR_RETURN(const bool has_log, co_await fs_.Exists(LogPath()));
  THOLOS_CO_ASSIGN_OR_RETURN(const bool has_snapshot, co_await fs_.Exists(SnapshotPath()));
  if (!has_log && !has_snapshot) co_return std::nullopt;
  // There was a log before there was a snapshot.
  if (!has_log) co_return absl::DataLossError(base::StrCat(LogPath(), ": missing"));
  THOLOS_CO_RETURN_IF_ERROR(co_await LoadLog());

  std::optional<Snapshot> snapshot;
  THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<std::string> body,
                             co_await ReadSealed(fs_, SnapshotFile(SnapshotPath())));
  if (body.has_value()) {
    THOLOS_CO_ASSIGN_OR_RETURN(NamedSnapshot named, DecodeSnapshot(SnapshotPath(), *body));
    // One of another log is left of a crash before this one began, or after that one was given up.
    if (named.log == stored_.state.log) snapshot = std::move(named.snapshot);
  }
  const Position last = snapshot.has_value() ? snapshot->info.last : Position();
  if (last.index < stored_.log.start().last.index) {
    co_return absl::DataLossError(base::StrCat(SnapshotPath(), ": ends at entry ", last.index,
                                               ", the log begins behind ",
                                               stored_.log.start().last.index));
  }
  // Also after a crash between a snapshot of others and the batch that it belongs to.
  if (snapshot.has_value() && stored_.log.TermAt(last.index) != last.term) {
    stored_.log = EntryLog(snapshot->info);
  }
  stored_.state.commit = std::max(stored_.state.commit, last.index);
  stored_.state.term = std::max(stored_.state.term, last.term);
  // What has been read must be on disk before anything rests on it: first the snapshot's name.
  THOLOS_CO_RETURN_IF_ERROR(co_await fs_.SyncDirectory(directory_));
  const Stored stored = stored_;
  absl::Status durable = co_await Rewrite(&stored);
  // A full disk keeps a node from writing, not from reading: the old file serves until there is room.
  if (absl::IsResourceExhausted(durable)) durable = co_await SyncWhatIsThere();
  THOLOS_CO_RETURN_IF_ERROR(durable);
  co_return snapshot;
}

base::Task<absl::Status> LogStore::SyncWhatIsThere() {
  THOLOS_CO_ASSIGN_OR_RETURN(const std::unique_ptr<base::File> file,
                             co_await fs_.Open(LogPath(), base::OpenMode::kReadWrite));
  const absl::Status synced = co_await file->Sync();
  const absl::Status closed = co_await file->Close();
  co_return synced.ok() ? closed : synced;
}

base::Task<absl::Status> LogStore::LoadLog() {
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string bytes,
                             co_await base::ReadFile(fs_, LogPath(), kFileBytesMax));
  const absl::StatusOr<LogFileContent> content = DecodeLogFile(bytes);
  if (!content.ok()) co_return InFile(LogPath(), content.status());
  number_ = content->header.number;
  for (const std::string& records : content->batches) {
    const absl::StatusOr<Batch> batch = DecodeBatch(records);
    if (!batch.ok()) co_return InFile(LogPath(), batch.status());
    if (!Follows(stored_, *batch)) {
      co_return absl::DataLossError(base::StrCat(LogPath(), ": batches do not follow each other"));
    }
    stored_.Add(*batch);
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> LogStore::Write(Batch batch) {
  THOLOS_CHECK(Follows(stored_, batch)) << "a batch that does not follow the last one";
  const std::string records = EncodeBatch(batch);
  const bool fits = file_ != nullptr && next_sector_ + SectorsFor(records.size()) <= sectors_;
  absl::Status written;
  if (fits && !batch.restart) {
    written = co_await Append(&records);
    if (written.ok()) stored_.Add(batch);
  } else {
    Stored stored = stored_;
    stored.Add(batch);
    written = co_await Rewrite(&stored);
    if (written.ok()) stored_ = std::move(stored);
  }
  // What the file holds now is not known. A new one takes its place.
  if (!written.ok()) co_await CloseFile();
  co_return written;
}

base::Task<void> LogStore::MakeRoom(bool always) {
  if (file_ == nullptr || (!always && next_sector_ < sectors_ / 4 * 3)) co_return;
  const Stored stored = stored_;
  // On a full disk the old file serves until its end, where the error is met again.
  [[maybe_unused]] const absl::Status made = co_await Rewrite(&stored);
}

base::Task<absl::Status> LogStore::Append(const std::string* records) {
  const std::string sectors = EncodeSectors(number_, next_sector_, last_batch_ + 1, *records);
  THOLOS_CO_RETURN_IF_ERROR(co_await file_->WriteDurably(next_sector_ * kSectorBytes, sectors));
  next_sector_ += sectors.size() / kSectorBytes;
  ++last_batch_;
  co_return absl::OkStatus();
}

base::Task<absl::Status> LogStore::Rewrite(const Stored* stored) {
  Batch whole{.state = stored->state, .restart = true, .start = stored->log.start()};
  whole.entries = stored->log.From(stored->log.first_index(), ~uint64_t{0});
  const std::string records = EncodeBatch(whole);
  const uint64_t used = (1 + SectorsFor(records.size())) * kSectorBytes;
  // A nearly full disk gets a smaller file. The first file's directory is not there yet.
  const auto free = co_await fs_.FreeBytes(
      number_ == 0 ? directory_.substr(0, directory_.rfind('/')) : directory_);
  const uint64_t affordable =
      free.ok() ? std::bit_floor(*free / 128) / kSectorBytes * kSectorBytes : file_bytes_min_;
  const LogFileHeader header{number_ + 1,
                             std::max(std::min(file_bytes_min_, affordable), 2 * used)};
  std::string bytes = EncodeHeader(header);
  bytes += EncodeSectors(header.number, 1, 1, records);

  if (number_ == 0) {
    THOLOS_CO_RETURN_IF_ERROR(co_await storage::MakeDirectoriesDurably(fs_, directory_));
  }
  const std::string temporary = LogPath() + ".tmp";
  std::unique_ptr<base::File> file;
  absl::Status written = co_await WriteNew(temporary, &bytes, header.bytes, &file);
  if (written.ok()) {
    written = co_await fs_.Rename(temporary, LogPath());
    if (written.ok()) written = co_await fs_.SyncDirectory(directory_);
    // Which of the two has the name after a power loss is not known.
    if (!written.ok()) co_await CloseFile();
  }
  if (!written.ok()) {
    // The first error is the one to report.
    if (file != nullptr) [[maybe_unused]]
      const absl::Status closed = co_await file->Close();
    co_return written;
  }
  co_await CloseFile();
  file_ = std::move(file);
  number_ = header.number;
  sectors_ = header.bytes / kSectorBytes;
  next_sector_ = bytes.size() / kSectorBytes;
  last_batch_ = 1;
  co_return absl::OkStatus();
}

base::Task<absl::Status> LogStore::WriteNew(std::string path, const std::string* bytes,
                                            uint64_t file_bytes,
                                            std::unique_ptr<base::File>* file) {
  THOLOS_CO_ASSIGN_OR_RETURN(const bool left_over, co_await fs_.Exists(path));
  if (left_over) THOLOS_CO_RETURN_IF_ERROR(co_await fs_.Remove(path));
  THOLOS_CO_ASSIGN_OR_RETURN(*file, co_await fs_.Open(path, base::OpenMode::kCreate));
  THOLOS_CO_RETURN_IF_ERROR(co_await (*file)->Allocate(file_bytes));
  THOLOS_CO_RETURN_IF_ERROR(co_await (*file)->Write(0, *bytes));
  co_return co_await (*file)->Sync();
}

base::Task<absl::Status> LogStore::WriteSnapshot(LogId log, Snapshot snapshot) {
  if (file_ == nullptr) {
    const Stored stored = stored_;
    THOLOS_CO_RETURN_IF_ERROR(co_await Rewrite(&stored));
  }
  co_return co_await WriteSealed(fs_, SnapshotFile(SnapshotPath()), EncodeSnapshot(log, snapshot));
}

base::Task<void> LogStore::CloseFile() {
  if (file_ == nullptr) co_return;
  const std::unique_ptr<base::File> file = std::move(file_);
  // All that counts was synced.
  [[maybe_unused]] const absl::Status closed = co_await file->Close();
}

base::Task<void> LogStore::Close() { co_await CloseFile(); }

}  // namespace tholos::cluster::raft
