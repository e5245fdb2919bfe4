// For tests: nodes that are nothing but the step function and a disk, a pool of messages from which
// any is delivered next, or again, or never, and checkers that look after every step.
//
// What must hold (section 3.2 of Ongaro's thesis):
//   election safety        a term has one leader at most
//   log matching           entries with one index and term are the same, and so are those before them
//   leader completeness    who is elected has all that was committed in earlier terms
//   state machine safety   an index is applied with the same entry everywhere
// and a read shows all that was committed when it was asked for, and no node comes back with less than
// it had applied.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "cluster/raft/raft.h"

namespace tholos::cluster::raft {

struct PoolOptions {
  uint64_t seed = 1;
  int nodes = 5;
  int steps = 1500;
  bool mend = true;  // in the end, and see that it goes on
  base::SeededBugs faults;
};

class TestingPool {
 public:
  explicit TestingPool(PoolOptions options);

  // What was violated; empty: nothing.
  std::string Run();

  struct Counts {
    uint64_t steps = 0;
    uint64_t leaders = 0;
    uint64_t committed = 0;
    uint64_t reads = 0;
    uint64_t crashes = 0;
    uint64_t snapshots = 0;
    uint64_t voter_changes = 0;
  };
  const Counts& counts() const { return counts_; }

 private:
  struct Snapshot {
    SnapshotInfo info;
    uint64_t content = 0;
  };
  struct Disk {
    Stored stored;
    Snapshot snapshot;
  };
  struct Writing {
    Batch batch;
    std::optional<Snapshot> snapshot;
  };
  struct Node {
    NodeId id;
    Disk disk;
    std::unique_ptr<Raft> raft;  // null: down
    std::optional<Writing> writing;
    std::optional<Snapshot> incoming;
    uint64_t applied = 0;
    uint64_t applied_ever = 0;           // in all its lives
    uint64_t content = 0;                // hash of all that was applied
    std::map<uint64_t, uint64_t> reads;  // what must be seen at least, by number
  };
  struct Fetch {
    int by = 0;
    int from = 0;
  };
  // What a seed does much or little of: each has a character of its own, so that rare things meet.
  struct Style {
    double act = 0.15;    // the share of steps that are no message and no write
    double write = 0.25;  // the share of steps in which a disk may finish
    double lost = 0.05;
    double repeated = 0.1;
    double time = 1;  // the share of steps in which some passes
    absl::Duration step_max;
    size_t messages_max = 200;  // on their way; the oldest of more are lost
    // Weights of what is done.
    double crash, boot, cut, join, pause, snapshot, fetch, voters, hand_over, propose, read;
  };

  static NodeId Id(int n);
  int IndexOf(const NodeId& id) const { return id.bytes[15] - 1; }
  bool Cut(int from, int to) const { return cut_[from][to]; }

  void DrawStyle();
  void Boot(int n);
  void BootOne(int n);
  void Crash(int n);
  void Step();
  int SomeNode();
  void Act();  // something other than a message
  void Deliver(size_t which);
  void Carry(const Fetch& fetch);
  void FinishWrite(int n);
  void TakeSnapshot(int n);
  void ChangeVoters(int n);
  void Settle(int n);  // does what the node wants done, and checks
  void TickAll();
  void Heal();
  bool AllEqual() const;
  std::string Describe() const;

  void Violated(std::string what);
  void CheckLeader(const Node& node);
  void CheckBatch(const Node& node, const Batch& batch);
  void CheckCommit(const Node& node);
  void Apply(Node* node);
  void ApplyAll(Node* node);

  const PoolOptions options_;
  base::RandomStream random_;
  Style style_;
  base::MonotonicTime now_;
  std::vector<NodeId> first_voters_;
  std::vector<Node> nodes_;
  std::deque<Message> messages_;
  std::vector<Fetch> fetches_;
  std::vector<std::vector<bool>> cut_;
  bool faulty_ = true;  // messages are lost and repeated
  uint64_t proposed_ = 0;
  std::string violation_;
  Counts counts_;

  std::map<uint64_t, int> leaders_;                            // by term
  std::map<Position, std::pair<EntryPtr, uint64_t>> entries_;  // with the term of the one before
  std::vector<uint64_t> committed_terms_{0};                   // by index
  std::vector<uint64_t> contents_{0};                          // after each index
};

}  // namespace tholos::cluster::raft
