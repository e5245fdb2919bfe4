// The shipped commit logs in a store. reach.h finds the points in time that they can restore.
//
//   log/<stream>/stream                              written when shipping is switched on
//   log/<stream>/<node>/<from>-<to>-<part>.part      a round: what the node accepted in (from, to]
//   log/<stream>/<node>/<from>-<to>-<part>.last        it counts once its last part is there
//   log/<stream>/<node>/<time>-<epoch>.state         the schema and the ring from that time on
//   log/<stream>/<node>/<time>-<table id>.load       data that bypassed the commit log
//   log/<stream>/<nil id>/<time>-0.pruned            a prune has removed the objects up to that time
//
// A node's rounds form a chain: `from` names the predecessor, which ends at that time. A round also names the
// notes (.state, .load) that were shipped with it. So only the newest round can disappear unnoticed.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "backup/manifest.h"

namespace tholos::backup {

struct LogRecord {
  int64_t accepted_micros = 0;
  std::string mutation;

  static auto Fields(auto& m) { return std::tie(m.accepted_micros, m.mutation); }
};

struct RoundLink {
  bool begins_chain = false;       // The round has no predecessor.
  std::vector<std::string> notes;  // their file names

  static auto Fields(auto& m) { return std::tie(m.begins_chain, m.notes); }
};

struct LogPart {
  static constexpr std::string_view kMagic = "THOLLOGP";
  std::vector<LogRecord> records;

  static auto Fields(auto& m) { return std::tie(m.records); }
  // The link is a first record with the time 0, which no replay takes. An empty link is left out.
  void SetLink(const RoundLink& link);
  absl::StatusOr<RoundLink> Link() const;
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
std::string PrunedKey(std::string_view stream_prefix, int64_t micros);
// The newest time in a key below log/, or nothing if the key has none.
std::optional<int64_t> TimeOfLogKey(std::string_view key);

struct LogIndex {
  struct Round {
    ring::NodeId node;
    int64_t from_micros = 0;
    int64_t to_micros = 0;
    std::vector<StoredObject> parts;

    bool empty() const;
  };
  struct State {
    ring::NodeId node;
    int64_t micros = 0;
    uint64_t epoch = 0;
    std::string key;
  };
  struct Load {
    ring::NodeId node;
    int64_t micros = 0;
    data::TableId table;
  };

  std::vector<Round> rounds;  // the complete ones, by `from_micros`
  std::vector<Round> broken;  // Part of them is missing or damaged.
  std::vector<State> states;  // as each node has dated them
  std::vector<Load> loads;
  std::set<std::string> note_keys;
  std::set<ring::NodeId> nodes;  // that have any round
  int64_t pruned_micros = 0;
  std::vector<std::string> damage;  // Each names an object.

  static LogIndex Of(const std::vector<StoredObject>& objects);
  // Leaves out each node's chains from before the backup. They may tell of a history that a rollback has abandoned.
  LogIndex Since(const BackupManifest& backup) const;
  // One state for each change. Times and epochs both ascend.
  std::vector<State> DatedStates() const;
  // The microseconds that each node's rounds cover. A set of them has the form of a set of tokens.
  std::map<ring::NodeId, TokenSet> CoveredTimes() const;
  // The object cannot be used, so its node's log has a hole there.
  void Lose(const std::string& key, const absl::Status& why);
};

Task<absl::StatusOr<LogIndex>> ReadLogIndex(Store& store, base::Uuid stream);

// kNotFound and kDataLoss name the part, or a note that it needs for the time from `from_micros` on.
Task<absl::StatusOr<LogPart>> ReadLogPart(Store& store, const LogIndex& index, std::string key,
                                          int64_t from_micros);
Task<absl::StatusOr<cluster::Metadata>> ReadLogState(Store& store, std::string key);

}  // namespace tholos::backup
