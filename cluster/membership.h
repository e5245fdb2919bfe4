// Membership: brings this node into the cluster, and keeps what the metadata log says of it true.
//
//   first start        it finds the log by its seeds, or founds one (join.h), chooses tokens, and is a
//                      member once the log has its Join. Then it serves.
//   later starts       it is a member, and serves at once by the metadata that it has; where its
//                      addresses or its release changed, it tells the log meanwhile
//   with `replace`     it never founds a cluster. If no seed has one, it waits for an old peer to call
//   after an upgrade   from the first release, which had no log: see upgrade.cc
//   below the floor    it serves nothing until all members run this release: see floor.cc
//
// A node that joins a cluster with data is a member that waits for its turn, and gets them first (ring_mover.h).
//
// Shard 0 only.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/async/event.h"
#include "base/async/semaphore.h"
#include "base/async/task.h"
#include "base/file_system.h"
#include "base/job_runner.h"
#include "base/log.h"
#include "base/random.h"
#include "cluster/copy_check.h"
#include "cluster/hello.h"
#include "cluster/in_force.h"
#include "cluster/join.h"
#include "cluster/local_node.h"
#include "cluster/metadata_log.h"
#include "cluster/new_addresses.h"
#include "cluster/peer_check.h"
#include "cluster/seed_list.h"
#include "cluster/state_publisher.h"
#include "gossip/gossiper.h"
#include "rpc/transport.h"

namespace tholos::cluster {

struct MembershipOptions {
  std::string directory;  // of node.meta
  std::vector<base::Endpoint> seeds;
  base::Endpoint internode;
  base::Endpoint client;
  base::Endpoint native;
  // As configured; empty: a node that joins a cluster takes its default (join.h).
  std::string datacenter;
  std::string rack_shown;      // to the others; empty: the node's own
  std::string release;         // version of the program, for the others to see
  data::Schema system_schema;  // the tables that this release needs on every node
  // What the first release left (first_release.h), with this node; used if the local node says so.
  Metadata first_release;
  // A dead member whose place a new node takes: its host id or where it listened. Empty: none.
  std::string replace;
  bool replace_forced = false;  // also if data are lost with it
  // A node that is no seed gives up when no seed told it of a cluster in this time.
  absl::Duration join_timeout = absl::Minutes(1);
  absl::Duration join_retry = absl::Milliseconds(100);
  // The metadata log keeps this many entries behind its snapshot (raft::LogOptions).
  uint64_t log_entries_kept = raft::LogOptions().entries_kept;
  // The node is in the wrong cluster, or in none, and must be stopped. The reason has been logged.
  std::function<void(const absl::Status&)> on_fatal_error;
  rpc::Resolver* resolver = nullptr;  // for the names of seeds (seed_list.h)
  // A new node replaces the member that had its address, if there is one.
  bool auto_replace = false;
  // Later nodes wait for a RingMover to admit them. Three replicate all of the system keyspaces, so no range changes hands.
  size_t founders = 3;
  uint32_t format_level = kFormatLevel;
  std::string rack;                     // as configured; it may be empty
  std::optional<Access> access = {};    // Nothing: the node has no ports for clients.
  std::set<uint64_t> master_keys = {};  // the ids of those in its key file
  // Dead members that a migration does not wait for: host ids or addresses, with commas between them.
  std::string migrate_without = {};
};

// The node as a member, with the tokens that it has.
Member SelfAsMember(const MembershipOptions& options, const LocalNode& local);

struct MembershipDeps {
  base::FileSystem& fs;
  base::Random& random;
  base::Log& log;
  base::Metrics& metrics;
  rpc::Transport& transport;
  gossip::Gossiper& gossiper;
  StatePublisher& publisher;
  MetadataLog& metadata;
  InForce& in_force;
  const base::SeededBugs& faults;
};

class Membership {
 public:
  // `local` from OpenLocalNode; the gossiper was made with its id and generation.
  Membership(MembershipOptions options, MembershipDeps deps, LocalNode local);
  Membership(const Membership&) = delete;
  Membership& operator=(const Membership&) = delete;

  // Before the transport starts.
  void RegisterHandlers();
  // After the transport started, before the gossiper does: the node is a member when it returns. Errors:
  // kFailedPrecondition - the cluster refuses this node (its name, address or release); kUnavailable - no
  // seed told of a cluster in time; those of the file system.
  base::Task<absl::Status> Join();
  // Whether this process has started on data from below the floor. It then opens no storage, and ends after AwaitFloor.
  bool migrates() const { return migrates_; }
  // Before Join. kFailedPrecondition: a member is serving below the floor.
  base::Task<absl::Status> CheckNoOlderPeer();
  // After Join, while the gossiper runs. It waits without a limit. kFailedPrecondition: as above, or `migrate_without` is wrong.
  base::Task<absl::Status> AwaitFloor();
  // Once joined: whether the doors for clients are open.
  void SetServing(bool serving);
  // While it holds the level, this node records the cluster's format level instead of the one that it knows.
  void set_holds_level(bool holds) { holds_level_ = holds; }
  uint32_t known_level() const { return options_.format_level; }
  // Returns when the log's newest record of this node is true.
  base::Task<absl::Status> UpdateRecord();
  // Before the gossiper is destroyed.
  base::Task<void> Stop();

  const LocalNode& local() const { return local_; }
  const SeedList& seeds() const { return seeds_; }
  // It has given up its own cluster and is joining another, whose metadata does not have it yet.
  bool is_rejoining() const { return rejoining_; }
  const NewAddresses& new_addresses() const { return new_addresses_; }
  PeerCheck& peer_check() { return peer_check_; }
  CopyCheck& copy_check() { return copy_check_; }

 private:
  struct Answers {
    std::map<base::Endpoint, Hello> hellos;
    int asked = 0;
    int refused = 0;  // nobody listens there
    absl::Status rejection;
  };

  Hello Self(bool with_schema) const;
  Member SelfAsMember() const;
  bool IsMember() const;
  const Metadata& metadata() const { return *deps_.metadata.metadata(); }

  base::Task<absl::Status> CheckGossip(ring::NodeId id, base::Endpoint from);
  base::Task<absl::StatusOr<std::string>> HandleHello(rpc::Incoming incoming);
  base::Task<Answers> Ask(std::vector<base::Endpoint> others);
  base::Task<void> AskOne(base::Endpoint other, Answers* answers);
  std::vector<base::Endpoint> OtherSeeds() const;

  // membership.cc: a new node.
  base::Task<absl::Status> JoinAnew();
  base::Task<Answers> AskForCluster();
  std::vector<base::Endpoint> SilentSeeds(const Answers& answers) const;
  bool AwaitsSeeds(const std::vector<base::Endpoint>& silent, absl::Duration waited) const;
  absl::Status JoinTimedOut() const;
  base::Task<absl::Status> TakeLog(base::Endpoint from, Hello theirs);
  base::Task<absl::Status> FoundCluster();
  base::Task<absl::Status> JoinLog(absl::Duration waited);
  absl::Status WaitsFor(std::string_view change);
  absl::Status AddressTaken(const absl::Status& refusal) const;
  base::Task<absl::StatusOr<std::optional<ring::NodeId>>> Replaced();
  absl::Status TakeLocationOf(const ring::NodeInfo& dead);

  // membership_upkeep.cc: a member.
  void StartUpkeep();
  void StartReturn();
  base::Task<absl::Status> ComeBack();
  base::Task<absl::Status> ProposeRecord();
  base::Task<absl::Status> CorrectRecord();
  base::Task<absl::Status> TellChanges();
  base::Task<absl::Status> ChooseVoters();
  base::Task<void> LookForOthers(base::Job& job);
  base::Task<void> FollowSeeds(base::Job& job);
  void NoteNewAddresses(const Metadata::Ptr& newest);

  // floor.cc: one whose cluster is below the floor.
  uint32_t Floor() const;
  absl::Status CheckFloorOfJoin() const;
  base::Task<absl::Status> RaiseDeadMembers();
  std::string DescribeWait() const;

  // upgrade.cc: one of the first release.
  void StartUpgrade();
  base::Task<absl::Status> Upgrade();
  base::Task<absl::Status> UpgradeStep();
  base::Task<absl::Status> FoundUpgraded(const Answers& answers);
  base::Task<absl::Status> BringWhatItHad();

  // The log's newest metadata, with the system tables of this release, come into force.
  void GoByLog();
  void Fail(const absl::Status& why);
  void OnEvent(const gossip::PeerEvent& event);
  void RefreshMoments();

  const MembershipOptions options_;
  const MembershipDeps deps_;
  LocalNode local_;
  base::RandomStream random_;
  SeedList seeds_;
  NewAddresses new_addresses_;
  PeerCheck peer_check_;
  CopyCheck copy_check_;
  Metadata::Ptr last_seen_;                                 // by NoteNewAddresses
  std::map<base::Endpoint, base::MonotonicTime> starting_;  // new nodes that asked, and when
  const bool migrates_ =
      local_.of_first_release || (IsMember() && metadata().FormatLevel() < Floor());
  bool founding_ = false;
  bool goes_by_log_;  // false while it is upgraded: it goes by what it had
  std::optional<base::MonotonicTime> leading_since_;  // upgrade.cc
  std::string waits_for_;  // the change of the ring that a new node waits for
  // Two processes with one host id must not take the record from each other for ever.
  int corrections_left_ = 3;
  bool correcting_ = false;
  bool holds_level_ = false;
  base::Semaphore telling_{1};  // An older record must not overtake a newer one.
  bool rejoining_ = false;
  bool joined_ = false;
  std::map<ring::NodeId, base::MonotonicTime> last_alive_;  // while it is the leader
  base::Event look_;                                        // at who votes
  base::JobRunner jobs_{deps_.metrics, deps_.log};
};

}  // namespace tholos::cluster
