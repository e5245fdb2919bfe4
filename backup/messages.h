// What a job's coordinator asks of the nodes, all under the verb kBackup.
//
// Most steps take longer than a message may, so the coordinator repeats its Request until the Reply says
// `done`. A node runs a task only once, and stops it when nobody has asked for it for a while.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "backup/snapshots.h"

namespace tholos::backup {

// The number is on the wire: never reuse one.
enum class Step : uint8_t {
  kSnapshot = 1,        // SnapshotStep -> SnapshotResult
  kRemoveSnapshot = 2,  // FindStep
  kFind = 3,            // FindStep -> vector<Copy>
  kUpload = 4,          // UploadStep
  kCut = 5,             // CutStep -> vector<SourceFile>
  kTake = 6,            // TakeStep
  kForget = 7,          // the name of a piece
  kRead = 8,            // ReadStep -> the bytes, without a Reply around them
  kShipLog = 9,
  kCancel = 10,              // ends the node's jobs
  kWindow = 11,              // -> Context::window_error
  kFinishTransactions = 12,  // SnapshotStep with Paxos tables -> FinishedTransactions
  // These take a PauseStep (commit_pause.h).
  kPauseCommits = 13,
  kCompleteBatchlog = 14,
  kAwaitCut = 15,
  kResumeCommits = 16,
  // These have no Reply of their own (Peers::Reach).
  kProbe = 17,
  kForward = 18,          // a Request for another node -> its answer
  kSnapshotInPause = 19,  // PausedSnapshotStep -> SnapshotResult
};

struct Request {
  uint8_t step = 0;
  std::string task;
  ring::NodeId receiver;  // Another node may listen at its address by now.
  std::string body;

  static auto Fields(auto& m) { return std::tie(m.step, m.task, m.receiver, m.body); }
};

struct Reply {
  bool done = false;
  uint64_t progress_bytes = 0;
  uint32_t code = 0;  // absl::StatusCode
  std::string body;   // the result, or the error's message

  static auto Fields(auto& m) { return std::tie(m.done, m.progress_bytes, m.code, m.body); }
};

struct SnapshotStep {
  // Without a pause, a node freezes its memtables only within this time of the last request for it.
  static constexpr absl::Duration kLease = absl::Seconds(3);

  std::string name;
  std::vector<data::TableId> tables;
  uint64_t ring_epoch = 0;  // Metadata::members_epoch
  int64_t expires_micros = 0;

  static auto Fields(auto& m) { return std::tie(m.name, m.tables, m.ring_epoch, m.expires_micros); }
};

struct SnapshotResult {
  uint64_t epoch = 0;  // The schema of this epoch has all columns that the files may have.
  int64_t began_micros = 0;
  int64_t ended_micros = 0;
  std::vector<Copy> copies;  // in the order of the tables, without the metadata of their notes

  static auto Fields(auto& m) {
    return std::tie(m.epoch, m.began_micros, m.ended_micros, m.copies);
  }
};

struct PauseStep {
  std::string name;  // of this pause
  std::vector<std::string> keyspaces;
  uint64_t lease_millis = 0;

  static auto Fields(auto& m) { return std::tie(m.name, m.keyspaces, m.lease_millis); }
};

struct PausedSnapshotStep {
  std::string pause;
  SnapshotStep snapshot;

  static auto Fields(auto& m) { return std::tie(m.pause, m.snapshot); }
};

struct FindStep {
  std::vector<std::string> names;  // of keyspaces and tables; none: all
  std::string snapshot;

  static auto Fields(auto& m) { return std::tie(m.names, m.snapshot); }
};

struct UploadStep {
  struct File {
    std::string local_key;
    std::string key;

    static auto Fields(auto& m) { return std::tie(m.local_key, m.key); }
  };
  std::string location;
  std::string marker;  // The coordinator has written this object.
  std::string snapshot;
  std::vector<File> files;

  static auto Fields(auto& m) { return std::tie(m.location, m.marker, m.snapshot, m.files); }
};

struct CutStep {
  std::string piece;
  data::TableId table;
  std::string location;        // of the files that are on no node
  bool own_directory = false;  // The location is a directory of the receiver.
  std::vector<SourceFile> files;

  static auto Fields(auto& m) {
    return std::tie(m.piece, m.table, m.location, m.own_directory, m.files);
  }
};

struct TakeStep {
  std::string piece;
  data::TableId table;
  TokenSet tokens;
  uint64_t ring_epoch = 0;
  std::vector<SourceFile> files;

  static auto Fields(auto& m) {
    return std::tie(m.piece, m.table, m.tokens, m.ring_epoch, m.files);
  }
};

struct ReadStep {
  static constexpr uint64_t kBytesMax = 4 << 20;

  std::string key;
  uint64_t offset = 0;
  uint64_t length = 0;

  static auto Fields(auto& m) { return std::tie(m.key, m.offset, m.length); }
};

}  // namespace tholos::backup
