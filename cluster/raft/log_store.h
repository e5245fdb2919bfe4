// The durable form of one node's log: the files metadata/log and metadata/snapshot.
//
// `log` holds the hard state and the entries, as batches that are appended (log_file.h). It is
// written anew, under a temporary name that then takes its place, when it is nearly full, when the log
// begins anew, after an error, and at every start: what a killed process left may be in the page
// cache alone. So it never grows beyond twice what it holds, and nothing is appended behind a torn
// batch. Entries that a snapshot has are left out then.
//
// One call at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/file_system.h"
#include "cluster/raft/entry_log.h"

namespace tholos::cluster::raft {

struct Snapshot {
  SnapshotInfo info;
  std::string data;
};

class LogStore {
 public:
  struct Opened;
  // Some 2,000 small batches.
  static constexpr uint64_t kFileBytesMin = 1 << 20;
  // `directory` need not exist. kDataLoss names the file that is damaged or missing and says what is
  // wrong; kFailedPrecondition: another format version.
  static base::Task<absl::StatusOr<Opened>> Open(base::FileSystem& fs, std::string directory,
                                                 uint64_t file_bytes_min = kFileBytesMin);
  ~LogStore();
  LogStore(const LogStore&) = delete;
  LogStore& operator=(const LogStore&) = delete;

  // What is on disk.
  const Stored& stored() const { return stored_; }

  // Durable when it returns OK, all of it or, after a power loss, nothing. After an error it is not
  // known which: write the same batch, or one that follows from it, again before anything else.
  base::Task<absl::Status> Write(Batch batch);
  // Makes the next file before this one is full, so that no write has to wait for it: for a moment when
  // nobody waits. With `always` it does so however much room is left.
  base::Task<void> MakeRoom(bool always = false);
  // Replaces the snapshot, atomically. That of a batch which restarts the log is written before it.
  base::Task<absl::Status> WriteSnapshot(LogId log, Snapshot snapshot);
  // Entries up to `index`, which the snapshot has, need not be kept.
  void Compact(uint64_t index) { stored_.log.CompactTo(index); }
  base::Task<void> Close();

 private:
  LogStore(base::FileSystem& fs, std::string directory, uint64_t file_bytes_min);
  std::string LogPath() const { return directory_ + "/log"; }
  std::string SnapshotPath() const { return directory_ + "/snapshot"; }

  base::Task<absl::StatusOr<std::optional<Snapshot>>> Load();
  base::Task<absl::Status> LoadLog();
  base::Task<absl::Status> SyncWhatIsThere();
  base::Task<absl::Status> Append(const std::string* records);
  base::Task<absl::Status> Rewrite(const Stored* stored);
  base::Task<absl::Status> WriteNew(std::string path, const std::string* bytes, uint64_t file_bytes,
                                    std::unique_ptr<base::File>* file);
  base::Task<void> CloseFile();

  base::FileSystem& fs_;
  const std::string directory_;
  const uint64_t file_bytes_min_;
  Stored stored_;
  // Null: the next write makes a new file.
  std::unique_ptr<base::File> file_;
  uint64_t number_ = 0;
  uint64_t sectors_ = 0;      // of the file
  uint64_t next_sector_ = 0;  // to be written
  uint32_t last_batch_ = 0;
};

struct LogStore::Opened {
  std::unique_ptr<LogStore> store;
  std::optional<Snapshot> snapshot;
};

}  // namespace tholos::cluster::raft
