// Anti-entropy repair: keeps the replicas of every range equal, proves up to which moment they are, and
// restores what this node has lost. docs/internals/repair.md explains the design.
//
//   ledger.h          the horizon and the gaps         pass.h, participant.h   one session, both sides
//   scheduler.h       what is repaired when            page.h, sketch.h        hashes and differences
//   jobs.h            the operator's repairs           loss_detector.h         rolled-back directories
//   stale.h           what a restored node drops       scrubber.h              damaged files
//
// Order in a node: construct, Load, open the engine with horizon(), Open, start the transport, Start. To stop:
// BeginStop, stop the transport, StopWork, stop the coordinator, Close, stop the engine.
//
// Confined to shard 0, except for horizon() and state().
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/repair_notice.h"
#include "repair/context.h"
#include "repair/jobs.h"
#include "repair/ledger.h"
#include "repair/loss_detector.h"
#include "repair/scheduler.h"
#include "repair/scrubber.h"
#include "storage/upkeep.h"

namespace tholos::repair {

// This node's part of a table.
struct TableStatus {
  std::string keyspace;
  std::string table;
  bool replicated = false;             // If false, tombstones wait for no repair.
  int64_t last_pass_seconds = kNever;  // of the range that was repaired longest ago
  int64_t horizon_seconds = kNever;
  uint64_t debt_bytes = 0;  // what the next pass will read, roughly
  TokenSet gaps;
  bool overdue = false;
  std::string problem;
  bool rows_lost = false;  // `problem` reports it
};

class Service {
 public:
  explicit Service(std::unique_ptr<Context> context);

  const storage::ReconciledHorizon& horizon() const { return ledger_; }
  const Ledger& ledger() const { return ledger_; }
  const TrustedClock& trusted_clock() const { return context_->time; }
  replica::RepairState& state() { return context_->state; }

  base::Task<absl::Status> Load();
  // Loads the marks, and registers the verbs.
  base::Task<absl::Status> Open(storage::Engine& engine, replica::CatchUp catch_up);
  // Instead of Start, if the metadata log has forked.
  base::Task<void> TellPeersTheirMarks() { return detector_->TellPeersTheirMarks(); }
  // Returns when the node knows whether it has lost data. `needs` outlives StopWork.
  base::Task<void> Start(coordinator::RepairNeeds& needs);
  void BeginStop() {
    context_->runner.BeginStop();
    context_->stop_flag = true;
  }
  base::Task<void> StopWork();
  // After the last write.
  base::Task<void> Close();
  // After a flush that follows Close.
  base::Task<void> NoteFlushed();

  Jobs& jobs() { return jobs_; }
  Scrubber& scrubber() { return scrubber_; }
  base::Task<std::vector<TableStatus>> Status();
  cluster::RepairNotice Notice() const;

  // These serve ring changes (cluster/ring_mover.h).
  base::Task<absl::Status> RepairSources(data::TableId table, std::vector<data::TokenRange> ranges,
                                         bool damaged, std::function<bool()> stop);
  base::Task<absl::Status> RecordLoss(ring::ClusterState::Ptr state, const data::TableSchema& table,
                                      TokenSet tokens);

  // Both hold until the node restarts. Lost data is restored even while repair is paused.
  void SetPaused(bool paused) { participant_.paused = paused; }
  void SetRate(uint64_t bytes_per_second, bool derived = false) {
    context_->options.bytes_per_second = bytes_per_second;
    context_->options.derives_rate = derived;
  }
  base::Task<absl::Status> ConfirmDisk() { return detector_->ConfirmDisk(); }
  const Options& options() const { return context_->options; }
  bool paused() const { return participant_.paused; }
  uint64_t rate() const { return scheduler_.ScheduledRate(); }
  uint64_t manual_rate() const { return scheduler_.RequestedRate(); }

 private:
  base::Task<absl::Status> RecordAdoption(data::TableId table, storage::IncomingFile file);
  base::Task<void> Watch();
  void WatchHints();
  void ListenToPeers();

  const std::unique_ptr<Context> context_;
  Ledger ledger_;
  Participant participant_;
  Initiator initiator_;
  Scheduler scheduler_;
  Jobs jobs_;
  Scrubber scrubber_;
  std::unique_ptr<LossDetector> detector_;
  std::set<data::TableId> lost_directories_;
  const coordinator::RepairNeeds* needs_ = nullptr;
  int64_t seen_crash_seconds_ = kNever;
  bool has_old_hints_ = false;
  base::MonotonicTime peers_told_;  // By then they know that a pass is due after these hints.
  bool ledger_intact_ = true;
  bool crashed_ = false;
  bool opened_ = false;
};

}  // namespace tholos::repair
