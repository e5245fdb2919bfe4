// The shipped commit logs in a store, and the points in time that they can restore.
//
//   log/<stream>/stream                              written when shipping is switched on
//   log/<stream>/<node>/<from>-<to>-<part>.part      a round: what the node accepted in (from, to]
//   log/<stream>/<node>/<from>-<to>-<part>.last        it counts once its last part is there
//   log/<stream>/<node>/<time>-<epoch>.state         the schema and the ring from that time on
//   log/<stream>/<node>/<time>-<table id>.load       data that bypassed the commit log
//
// A time can be restored if the nodes without a round for it are no quorum (coverage.h), and the same
// holds for all times back to a backup:
//
//   A  backup|--------------------------|
//   B  backup|-------|      |-----------|      B lost its disk
//   C  backup|-------------------|             C is down
//            [===== window =============]      with three replicas
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "backup/manifest.h"

namespace tholos::backup {

struct LogRecord {
  int64_t accepted_micros = 0;
  std::string mutation;

  static auto Fields(auto& m) { return std::tie(m.accepted_micros, m.mutation); }
};

struct LogPart {
  static constexpr std::string_view kMagic = "THOLLOGP";
  std::vector<LogRecord> records;

  static auto Fields(auto& m) { return std::tie(m.records); }
};

struct LogState {
  static constexpr std::string_view kMagic = "THOLLOGS";
  std::string metadata;

  static auto Fields(auto& m) { return std::tie(m.metadata); }
};

std::string StreamPrefix(const base::Uuid& stream);
std::string StreamMarkerKey(const base::Uuid& stream);
std::string RoundName(int64_t from_micros, int64_t to_micros, uint32_t part, bool last);
std::string StateName(int64_t micros, uint64_t epoch);
std::string LoadName(int64_t micros, const data::TableId& table);
// The newest time in a key below log/, or nothing if the key has none.
std::optional<int64_t> TimeOfLogKey(std::string_view key);

struct LogIndex {
  struct Round {
    ring::NodeId node;
    int64_t from_micros = 0;
    int64_t to_micros = 0;
    std::vector<StoredObject> parts;
  };
  struct State {
    int64_t micros = 0;
    uint64_t epoch = 0;
    std::string key;
  };
  struct Load {
    ring::NodeId node;
    int64_t micros = 0;
    data::TableId table;

    bool IsAfter(const BackupManifest& backup) const;
  };

  std::vector<Round> rounds;  // the complete ones, by `from_micros`
  std::vector<State> states;  // Times and epochs both ascend.
  std::vector<Load> loads;

  static LogIndex Of(const std::vector<StoredObject>& objects);
  // The largest number if nothing was loaded after the backup.
  int64_t LastTimeWithoutLoad(const BackupManifest& backup) const;
};

Task<absl::StatusOr<LogIndex>> ReadLogIndex(Store& store, base::Uuid stream);

// The schema and the ring at a time that is not before the backup.
Task<absl::StatusOr<cluster::Metadata>> MetadataAt(Store& store, const LogIndex& index,
                                                   const BackupManifest& backup, int64_t micros);

// Returns the latest time, up to `until_micros`, to which the keyspaces of `names` can be rolled forward
// from the backup. That is before its `ended_micros` if there is none.
Task<absl::StatusOr<int64_t>> ReachOf(Store& store, const LogIndex& index,
                                      const BackupManifest& backup, std::vector<std::string> names,
                                      int64_t until_micros);

}  // namespace tholos::backup
