// LogShipper: sends this node's commit logs to the schedule's location, in rounds (log_index.h).
//
// A round claims to hold every write that the node accepted between two times, and each round begins where
// the last one ended, also across restarts and outages of the store. Where the node cannot make that claim,
// because it has lost part of its log, had a wrong clock or had to free the disk, it begins a new chain of rounds at the present
// time. The hole is then visible in the store, and the other replicas' logs may cover it. If the clock has gone
// back, the stream has rounds for times that are still to come, so the cluster begins a new stream.
//
// Confined to shard 0, except for shipping().
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backup/context.h"
#include "backup/log_index.h"
#include "base/async/semaphore.h"
#include "storage/commitlog/shipping.h"

namespace tholos::backup {

class LogShipper {
 public:
  explicit LogShipper(Context& context);

  storage::LogShipping& shipping() { return shipping_; }
  // Empty if the last round has succeeded.
  const std::string& last_error() const { return last_error_; }
  // Before the engine opens, which discards segments.
  Task<absl::Status> Open();
  // Ships until the node stops. The node knows by now whether it has lost data.
  void Start();
  void BeginStop() { stop_ = true; }
  // After the last write. It takes a few seconds at most.
  Task<void> ShipTheRest();

  // Returns when all that is accepted from now on will be shipped, if shipping is on.
  Task<void> BeginChain();
  // Ships everything that was accepted before the call.
  Task<absl::Status> Ship() { return ShipRound(stop_); }
  // The same, and it fails unless that has gone to this stream.
  Task<absl::Status> ShipTo(base::Uuid stream);
  // Records durably that the table gets data that is in no commit log.
  Task<absl::Status> NoteLoad(data::TableId table);

 private:
  struct Position {
    uint64_t segment = 0;
    uint64_t offset = 0;

    static auto Fields(auto& m) { return std::tie(m.segment, m.offset); }
  };
  struct Cursor {
    static constexpr std::string_view kMagic = "THOLSHIP";
    base::Uuid stream;
    uint64_t layout = 0;
    std::vector<Position> shards;
    int64_t micros = 0;

    static auto Fields(auto& m) { return std::tie(m.stream, m.layout, m.shards, m.micros); }
  };
  // It is saved before a round is sent, and the cursor afterwards.
  struct Chain {
    static constexpr std::string_view kMagic = "THOLCHAI";
    int64_t began_micros = 0;
    int64_t sent_micros = 0;  // No round from this data directory ends later.

    static auto Fields(auto& m) { return std::tie(m.began_micros, m.sent_micros); }
  };
  struct Round;

  Schedule CurrentSchedule() const { return Schedule::Of(*context_.cluster.log().metadata()); }
  std::string Directory() const { return context_.directory + "/backup/log"; }
  std::string NotesDirectory(const base::Uuid& stream) const;
  void OnMetadata(const cluster::Metadata::Ptr& metadata);
  Task<absl::Status> WriteNote(std::string name, std::string contents);
  Task<absl::Status> WriteStates();
  Task<absl::StatusOr<std::vector<std::string>>> ShipNotes(Store& store, std::string prefix);
  int64_t NoteMicros();
  absl::Status CheckClock();
  Task<absl::Status> Save(std::string name, std::string contents);
  absl::Duration CommitWait() const;
  Task<Cursor> CursorOfNow(base::Uuid stream);
  Task<void> Advance(Cursor cursor);
  Task<void> FollowSchedule();
  Task<void> BreakChain(std::string why);
  void PublishCursor();
  Task<void> FreeDisk();
  Task<absl::Status> Watch(bool& had_gaps);
  Task<absl::Status> ShipIfDue(base::MonotonicTime& due, base::Job& job);
  Task<absl::Status> ShipRound(const std::atomic<bool>& stop);
  Task<absl::Status> CheckNotRolledBack(Store& store, std::string prefix);
  Task<absl::Status> RecoverFromClockJump(Store& store);
  Task<absl::Status> SendRound(Store& store, std::string prefix, Cursor next);
  Task<absl::Status> ReadShard(Round& round, uint32_t shard, Position from, Cursor next);

  Context& context_;
  storage::LogShipping shipping_;
  base::Gauge& shipped_seconds_;
  base::Semaphore turn_{1};  // for changes of the cursor
  base::Semaphore noting_{1};
  std::atomic<bool> stop_ = false;
  std::optional<Cursor> cursor_;
  Chain chain_;
  bool compared_with_store_ = false;
  std::string gap_;  // If not empty, why the next round cannot continue the chain.
  std::string last_error_;
  base::MonotonicTime advanced_at_ = context_.clock.Now();
  std::optional<base::MonotonicTime> behind_cursor_since_;
  int damaged_rounds_ = 0;
  // The start and the key of the last round, if it was empty. The next empty one replaces it.
  std::optional<std::pair<int64_t, std::string>> idle_;
  std::deque<std::pair<int64_t, cluster::Metadata::Ptr>> states_;  // not written yet
  uint64_t noted_epoch_ = 0;
};

}  // namespace tholos::backup
