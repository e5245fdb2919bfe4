// MetadataLog: this node's copy of the metadata, fed by the replicated log, and the way to change it.
//
//   Propose ──> raft::ReplicatedLog ──> Apply, on every node in one order ──> metadata()
//
// Shard 0 only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/async/task.h"
#include "base/random.h"
#include "cluster/cluster_id.h"
#include "cluster/metadata.h"
#include "cluster/raft/replicated_log.h"

namespace tholos::cluster {

class MetadataLog final : private raft::StateMachine {
 public:
  // Restores what this node knew last. Errors: those of raft::ReplicatedLog::Open.
  static base::Task<absl::StatusOr<std::unique_ptr<MetadataLog>>> Open(raft::LogOptions options,
                                                                       raft::LogDeps deps);
  MetadataLog(const MetadataLog&) = delete;
  MetadataLog& operator=(const MetadataLog&) = delete;

  raft::ReplicatedLog& log() { return *log_; }
  const ClusterId& cluster_id() const { return cluster_id_; }  // from any thread
  // The metadata has epoch 0 while this node has not heard of a cluster.
  const Metadata::Ptr& metadata() const { return metadata_; }
  // Returns a hash of the log up to `epoch`: of the metadata and the voters there. Returns
  // nothing if this node has not reached that epoch, or no longer has its entry.
  std::optional<uint64_t> HashAt(uint64_t epoch) const;
  // Called for every new value, until this object is destroyed.
  using Observer = std::function<void(const Metadata::Ptr&)>;
  void Observe(Observer observer) { observers_.push_back(std::move(observer)); }

  // Puts a change into the log, wherever its leader is; returns the epoch that it made, which this node
  // has then. Errors: those that Apply refuses it with (kAborted: work it out anew); kUnavailable, at
  // once: no majority of the voters is alive, nothing was changed; kInvalidArgument: it is too large;
  // kDeadlineExceeded: it may come yet.
  base::Task<absl::StatusOr<uint64_t>> Propose(Change change, base::Deadline deadline);

 private:
  // What became of an entry that this node proposed.
  struct Outcome {
    uint64_t epoch = 0;
    absl::Status verdict;
  };

  explicit MetadataLog(base::Random& random) : ids_(random.Stream("metadata entries")) {}
  void Apply(uint64_t index, std::string_view entry) override;
  std::string Snapshot() const override { return metadata_->Encode(); }
  absl::Status Restore(uint64_t index, std::string_view snapshot) override;
  void Reset() override { Take(std::make_shared<const Metadata>()); }
  void Take(Metadata::Ptr next);

  base::RandomStream ids_;
  ClusterId cluster_id_;
  Metadata::Ptr metadata_ = std::make_shared<const Metadata>();
  std::map<base::Uuid, std::optional<Outcome>> proposed_;
  std::vector<Observer> observers_;
  std::map<uint64_t, uint64_t> value_hashes_;  // of the latest epochs
  std::unique_ptr<raft::ReplicatedLog> log_;
};

}  // namespace tholos::cluster
