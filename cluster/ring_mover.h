// RingMover: this node's part in changes of the ring (RingChange in metadata.h).
//
//   a node that waits to join     drops what it has of an earlier try, and says so by gossip
//   the log's leader              lets those that wait in together: Admit (ring_admission.cc)
//   the log's leader              evens out a ring that has come to rest unevenly: Move (ring_balancer.cc)
//   a node that will keep more    fetches it from those who have it (ring/transfers.h), piece by piece,
//                                 and tells the log: Received
//   the log's leader              tells it when nobody reads by the old ring any more: Settle
//   a node that keeps less        drops the rest (range_cleanup.h)
//   while nodes are down          see ring_recovery.cc and ring_redundancy.cc
//   a node that is no member      has left: `on_left`, once
//
// A node that has lost data restores it before it fetches, and the change does not settle meanwhile. If a source
// is damaged, its replicas are repaired, so that it has nothing alone. Others then take its place.
//
// What was fetched is noted in ring.moved, so a node that restarts goes on where it was. An error (a
// source that is away, a full disk) is tried again until it passes or somebody cancels the change.
//
// Shard 0 only.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "base/async/event.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/file_system.h"
#include "base/job_runner.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/tunable.h"
#include "cluster/cluster.h"
#include "cluster/moved_ranges.h"
#include "cluster/range_cleanup.h"
#include "cluster/ring_obstacles.h"
#include "cluster/ring_progress.h"
#include "gossip/liveness.h"
#include "replica/range_fetch.h"
#include "ring/transfers.h"
#include "storage/engine.h"

namespace tholos::cluster {

struct RingMoverOptions {
  std::string directory;
  // What comes from one node at a time, as one file or a few: small ones cost compactions, large ones are begun
  // anew after a break.
  uint64_t piece_bytes = 256u << 20;
  int pieces_at_once = 3;
  // For so long nodes and the replication of keyspaces stay as they are before tokens are shifted unasked.
  absl::Duration balance_after = absl::InfiniteDuration();
  data::Schema system_schema;  // its keyspaces are too small to count for that
  std::function<void()> on_left;
  // Whether the leaving node at this address has transferred its hints and its batchlog.
  std::function<base::Task<bool>(base::Endpoint)> has_transferred;
  // Whether this node is restoring a keyspace whose ranges move.
  std::function<bool()> is_restoring = [] { return false; };
  // Makes the present replicas of these ranges equal, and ends early if `stop` returns true.
  std::function<base::Task<absl::Status>(data::TableId, std::vector<data::TokenRange>, bool damaged,
                                         std::function<bool()> stop)>
      repair;
  RangeCleanup::OnLoss on_loss;
  base::SeededBugs faults;
  // A smaller table is streamed from all its sources sooner than they are repaired (ring_remote.cc).
  uint64_t merged_bytes_min = 0;
  uint32_t weight = 0;  // This node's setting, in thousandths. 0: it has none.
  base::Tunable<absl::Duration> remove_dead_after = absl::ZeroDuration();  // 0: never
};

class RingMover {
 public:
  struct Deps {
    const base::Clock& clock;
    base::Executor& executor;
    base::FileSystem& fs;
    base::Log& log;
    base::Metrics& metrics;
    storage::Engine& engine;
    replica::RangeFetcher& fetcher;
    gossip::Gossiper& gossiper;
    Cluster& cluster;
    storage::DiskBudget& disk;
  };
  RingMover(RingMoverOptions options, Deps deps);

  // This must succeed before the transport and the cluster start (RangeCleanup::Open).
  base::Task<absl::Status> Open();
  // After the gossiper started.
  void Start();
  base::Task<void> Stop() { return jobs_.Stop(); }

  // A node that joins has its place, and all its data. kFailedPrecondition: it has left, or was
  // never let in.
  base::Task<absl::Status> WaitUntilIn();

  // Who takes part in the change that is under way, and how far they are; and who waits for the next one.
  struct Part {
    ring::NodeId node;
    bool done = false;
    RingProgress progress;
    bool IsHeldUp() const {
      return !done && !progress.waits_for.empty() && progress.waits_for != "its turn";
    }
  };
  std::vector<Part> Parts() const;
  // Whether this process has streamed all that the running change gives it.
  bool HasStreamed() const;
  // A node waits for its turn to join or to leave, and could.
  bool SomebodyWaits() const { return !WhoWaits(*deps_.cluster.log().metadata()).empty(); }
  // The tables may have got data of ranges that this node does not own, as from a snapshot.
  void RequestCleanup() {
    cleanup_requested_ = true;
    changed_.Pulse();
  }
  // What would even out the shares under the keyspaces of users; without tokens if nothing would.
  base::Task<Move> EvenOut(Metadata::Ptr now) const;
  // Adds the weights that the nodes' new shares stand for, where these differ much from their present ones.
  Move WithWeights(const Metadata& now, Move move) const;
  // The size of one replica of all of it, estimated. Nothing: a node that has it has not told.
  base::Task<std::optional<double>> BytesOfKeyspace(ring::ClusterState::Ptr state,
                                                    std::string keyspace) const;
  // kFailedPrecondition with the figures, if the change would give a node more than its disk takes (ring_room.cc).
  base::Task<absl::Status> CheckRoom(Metadata::Ptr now, Change change) const;
  // What becomes of a dead node that no operator has removed, as this node would decide it as the leader.
  struct Removal {
    ring::NodeId node;
    absl::Duration left;
    std::string obstacle;  // empty: it is removed when its time is up
  };
  // It is empty without `remove_dead_after`.
  base::Task<std::vector<Removal>> UnattendedRemovals() const;
  // An operator follows this node's decommission through the node itself, which must live to tell of the end.
  void NoteFollower() { has_follower_ = true; }
  bool has_follower() const { return has_follower_; }
  // Whether the tables have dropped all ranges that ring changes have taken from this node.
  bool HasDroppedUnowned() const {
    return !metadata().ring_change.has_value() && metadata().members_epoch == tidied_;
  }

 private:
  struct Absence {
    base::MonotonicTime since;
    base::MonotonicTime unreachable_since;  // It is later if the node had withdrawn first.
  };
  // Token ranges of a table that come from one node together.
  struct Piece {
    ring::NodeId source;
    data::TableId table;
    std::vector<data::TokenRange> ranges;
    uint64_t bytes = 0;  // estimated
    // If it is not empty, these are all sources of the ranges, and `source` is the first (ring_remote.cc).
    ring::ReplicaSet cover = {};
    bool merges = false;
    bool held = false;  // This node is a replica of the ranges already.
  };
  using RangesByCover =
      std::map<std::pair<ring::ReplicaSet, data::TableId>, std::vector<data::TokenRange>>;
  struct Work;
  struct Stall {
    std::pair<uint64_t, size_t> step;  // the plan, and how many receivers have all
    // By receiver. A piece that fails is read again, so the bytes that have come grow without any progress.
    std::map<ring::NodeId, int64_t> least_left;
    base::MonotonicTime since;
  };
  struct Admission {
    std::set<ring::NodeId> seen;
    uint64_t seen_epoch = 0;
    base::MonotonicTime came;
    uint64_t refused = 0;  // by the members of that epoch nobody can come into the change
  };
  struct Balance {
    std::pair<uint64_t, std::vector<ring::ReplicationStrategy>> seen;
    std::optional<base::MonotonicTime> rests_since;  // nothing: it was looked at as it is
  };
  struct Death {
    std::pair<int64_t, uint64_t> last_heartbeat;  // with its generation
    absl::Duration lasted;                        // while no other node was down
  };
  struct Diagnosis {
    uint64_t epoch = 0;
    NodeSet down;
    Obstacles obstacles;
    std::optional<WayOut> way_out;
    std::map<ring::NodeId, TurnWait> turns;
  };

  const ring::NodeId& self() const { return deps_.gossiper.state().self(); }
  const Metadata& metadata() const { return *deps_.cluster.metadata(); }
  // The change is still under way by that plan, and nothing stops.
  bool GoesOn(uint64_t plan) const;

  base::Task<absl::Status> Run();
  base::Task<absl::Status> Receive();
  base::Task<absl::Status> FetchAll(const RingChange& change);
  void NoteWhoIsAway();
  bool IsGivenUp(const ring::NodeId& node) const;
  bool HasWithdrawn(const ring::NodeId& node) const;
  absl::StatusOr<std::vector<ring::NodeId>> SourcesOf(const Metadata& now,
                                                      const ring::ClusterState& state,
                                                      const ring::Transfer& transfer,
                                                      const Outages& outages) const;
  base::Task<absl::StatusOr<std::vector<Piece>>> PlanPieces(Metadata::Ptr now,
                                                            uint64_t* growth_bytes);
  base::Task<absl::Status> FetchFrom(ring::NodeId source, const Piece& piece, uint64_t plan,
                                     bool copies = true);
  base::Task<void> AvoidDamagedSource(const Work& work);
  base::Task<void> FetchPieces(Work* work);
  void TellProgress();
  base::Task<void> TellWhileFetching(Work* work);
  base::Task<absl::Status> DropWhatOthersKeep();
  base::Task<absl::Status> GetReadyToJoin();

  // ring_remote.cc
  // Adds the range to `*ranges`, or sets awaited_neighbour_. `sources` are those of all its transfers. False: it takes the usual way.
  bool PlanRemote(const Metadata& now, const ring::ClusterState& state,
                  const ring::Transfer& transfer, const data::TableId& table,
                  ring::ReplicaSet sources, RangesByCover* ranges);
  // Whether this node is a replica of the range already, and can get what it lacks by a repair.
  bool CanCompare(const Metadata& now, const ring::ClusterState& state,
                  const ring::Transfer& transfer, const data::TableSchema& table,
                  const Outages& outages) const;
  base::Task<absl::Status> FetchCover(Piece* piece, uint64_t plan);

  // ring_admission.cc
  base::Task<absl::Status> AdmitThoseWhoWait();
  std::set<ring::NodeId> WhoWaits(const Metadata& now) const;
  base::Task<void> SetAsideWhoIsMissed(Metadata::Ptr now);
  bool IsReady(const Metadata& now, const ring::NodeId& id) const;

  // ring_balancer.cc
  std::vector<ring::ReplicationStrategy> StrategiesInUse(const Metadata& now) const;
  // Those of them that hold a noticeable share of the bytes.
  base::Task<std::vector<ring::ReplicationStrategy>> StrategiesThatWeigh(Metadata::Ptr now) const;
  bool HasNewWeight(const Metadata& now) const;
  base::Task<absl::Status> RecordWeight();
  base::Task<absl::Status> KeepEven();
  base::Task<absl::Status> GiveWayToTheDead(Metadata::Ptr now);

  // ring_recovery.cc
  base::Task<void> WatchForOutages();
  Outages OutagesOf(const Metadata& now) const;
  const Diagnosis& Diagnose(const Metadata& now) const;
  bool LacksMajority(const Metadata& now) const;
  // Says for each node that holds something up why it does, and what the operator can do.
  std::map<ring::NodeId, std::string> Waits(const Metadata& now) const;
  void LogWaits(const Metadata& now);
  base::Task<void> GoOnWithoutTheDead(Metadata::Ptr now);
  base::Task<void> Maintain(Metadata::Ptr now);

  // ring_redundancy.cc
  base::Task<void> GiveWayIfStalled(Metadata::Ptr now);
  void NoteWhoIsDead(const Metadata& now);
  absl::Duration TimeUntilRemoval(const Death& death) const;
  base::Task<std::string> ObstacleToRemoving(Metadata::Ptr now, ring::NodeId node) const;
  base::Task<void> RemoveWhoStaysDead(Metadata::Ptr now);

  // ring_settler.cc
  base::Task<absl::Status> Settle();
  bool NobodyReadsByTheOldRing();
  bool VotersAreReady() const;
  // Returns the live members for whose restoring the running change waits.
  std::vector<ring::NodeId> RestoringNodes(const Metadata& now) const;
  base::Task<bool> LeavingNodesHaveTransferred();

  const RingMoverOptions options_;
  const Deps deps_;
  MovedRanges moved_;
  RangeCleanup cleanup_;
  bool cleanup_requested_ = false;
  mutable Diagnosis diagnosis_;
  std::vector<std::string> logged_waits_;
  std::pair<uint64_t, NodeSet>
      maintained_;  // Maintain found nothing to do at this epoch with these nodes down.
  base::MonotonicTime maintenance_after_;
  Admission admission_;
  Balance balance_;
  Stall stall_;
  std::map<ring::NodeId, Death> deaths_;
  base::MonotonicTime deaths_noted_at_;
  base::MonotonicTime several_down_at_;  // the last time
  base::MonotonicTime removal_after_;
  int removal_confirmations_ = 0;
  std::string logged_obstacle_;
  bool has_follower_ = false;
  RingProgress progress_;
  std::string told_;      // of it, by gossip
  uint64_t counted_ = 0;  // bytes of it, in the metrics
  base::MonotonicTime fetching_since_;
  absl::flat_hash_map<ring::NodeId, Absence> away_since_;
  uint64_t avoided_plan_ = 0;
  std::set<std::pair<ring::NodeId, data::TableId>> avoided_;  // damaged sources of that plan
  uint64_t names_ = 0;
  uint64_t streamed_change_ = 0;  // its `began`
  base::MonotonicTime merges_from_;
  NodeSet failed_neighbours_;  // of avoided_plan_
  std::optional<base::Endpoint> awaited_neighbour_;
  uint64_t tidied_ = 0;  // the epoch of the members when what others keep was last dropped
  base::MonotonicTime transfer_logged_until_;
  bool left_ = false;
  bool entering_;        // WaitUntilIn says what becomes of it
  base::Event changed_;  // pulsed: another state is in force
  base::JobRunner jobs_{deps_.metrics, deps_.log};
  base::Gauge& bytes_left_;
  base::Counter& bytes_received_;
  base::Gauge& waiting_nodes_;
  base::Gauge& removals_due_;
};

}  // namespace tholos::cluster
