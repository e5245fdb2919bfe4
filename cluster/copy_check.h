// CopyCheck: keeps a copy of a data directory from displacing the node that still runs on the original.
//
// A copy looks like a node that has moved: it has the same host id, a later start and another address. The only difference is
// that the old process still runs. So a move is accepted only when that process is gone, and both sides check it:
//
//   the node    Before it takes part in anything, it calls its recorded address and has all members do the same. If another process
//               responds as this node, it marks its directory and stops. It repeats this while it may have been cut off.
//   its peers   They accept no gossip, log entries or data from an unrecorded address until they have called the recorded one. That
//               also holds off copies that have recorded their own moves, and copies that run an earlier release.
//
// A process is gone when its address refuses connections, has another node, or is silent and down by the failure detector. No
// response is cached: only a call that began after a process was heard from proves that two run at once.
//
// Shard 0 only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/async/event.h"
#include "base/job_runner.h"
#include "base/seldom_log.h"
#include "cluster/copy_messages.h"
#include "cluster/metadata_log.h"
#include "gossip/gossiper.h"

namespace tholos::cluster {

// A node that has found itself to be a copy leaves this file, or else it would take over when the original next restarts.
std::string CopyMarkerPath(const std::string& directory);
// kFailedPrecondition says how to go on.
base::Task<absl::Status> CheckNoCopyMarker(base::FileSystem& fs, std::string directory);

class CopyCheck {
 public:
  struct Options {
    std::string directory;
    uint64_t nonce = 0;
    std::function<void(const absl::Status&)> on_fatal_error;
    base::SeededBugs faults;
  };
  // All outlive the check.
  struct Deps {
    base::FileSystem& fs;
    base::Log& log;
    rpc::Transport& transport;
    const gossip::Gossiper& gossiper;
    MetadataLog& metadata;
  };
  CopyCheck(Options options, Deps deps);

  // Before the transport starts.
  void RegisterHandlers();
  // After the transport has started, and before the log and gossip do. kFailedPrecondition: this node is a copy.
  base::Task<absl::Status> CheckAtStart();
  static constexpr absl::Duration kInterval = absl::Seconds(2);
  base::Task<void> Run(base::Job& job);

  // Whether the process at `peer` may change this node's state. `node` is its host id, if the message has one. Nodes of other
  // clusters are left to PeerCheck. Every refusal is kUnavailable.
  base::Task<absl::Status> Admit(base::Endpoint peer,
                                 std::optional<ring::NodeId> node = std::nullopt);

 private:
  // The verdict about an unrecorded address. Concurrent messages share it.
  struct Admission {
    base::Event done;
    absl::Status verdict;
    ring::NodeId node;
    std::optional<base::Endpoint>
        recorded;  // The verdict ends when this address of the node changes.
    base::MonotonicTime expires = base::MonotonicTime::Infinite();
  };

  ProcessIdentity Self() const;
  std::optional<base::Endpoint> RecordedAddress(const ring::NodeId& node) const;
  bool HasOwnLog(const ProcessIdentity& process) const;
  bool RunsAs(const absl::StatusOr<ProcessIdentity>& found, const ring::NodeId& node) const;

  base::Task<absl::StatusOr<std::string>> HandleIdentify(rpc::Incoming message);
  base::Task<absl::StatusOr<std::string>> HandleFindDuplicate(rpc::Incoming message);
  base::Task<absl::StatusOr<ProcessIdentity>> Identify(base::Endpoint address);
  // Searches for another process of the node that runs at `address`. A newcomer yields to every other process. One that already
  // serves yields only to one that serves at the recorded address.
  base::Task<Duplicate> FindDuplicate(ProcessIdentity process, base::Endpoint address,
                                      bool is_newcomer);

  base::Task<absl::Status> AdmitUnrecorded(base::Endpoint peer, std::optional<ring::NodeId> node);
  base::Task<absl::Status> Examine(base::Endpoint peer, Admission* admission);
  base::Task<bool> DisplacesRunningNode(ring::NodeId node, base::Endpoint claimed, uint64_t epoch,
                                        bool has_forked);

  std::vector<base::Endpoint> PeerAddresses(bool only_unreachable) const;
  base::Task<Duplicate> AskPeer(base::Endpoint peer, absl::Duration timeout);
  base::Task<Duplicate> FindOwnDuplicate(std::vector<base::Endpoint> peers);
  base::Task<void> WarnIfFormerProcessRuns();
  base::Task<absl::Status> MarkAsCopy(std::string original);

  const Options options_;
  const Deps deps_;
  const base::Clock& clock_;
  const ring::NodeId self_;
  base::SeldomLog warnings_;
  bool is_starting_ = true;
  size_t turns_ = 0;
  std::optional<base::Endpoint> moved_from_;  // in this start
  std::map<base::Endpoint, std::shared_ptr<Admission>> admissions_;
};

}  // namespace tholos::cluster
