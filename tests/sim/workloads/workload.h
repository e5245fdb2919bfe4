// Workloads: each runs one seed and says what went wrong, if anything did.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/seeded_bugs.h"
#include "tests/sim/world/plan.h"

namespace tholos::sim {

struct Topology;

struct RunOptions {
  uint64_t seed = 1;
  base::SeededBugs faults;
  bool print_trace = false;
  // These are for RunYear: features (year/features.h) that are on or off whatever the seed says,
  // and whether every request and every action is printed.
  std::vector<std::string> with = {};
  std::vector<std::string> without = {};
  bool print_history = false;
  // If set, the run has its steps and features instead of those of the seed.
  const RunPlan* replay = nullptr;
  StepObserver on_step = nullptr;
  bool is_scenario = false;   // Its settings are no random choice (world/settings.h).
  bool notes_places = false;  // for RunIsolated

  uint64_t schedule() const { return replay == nullptr ? 0 : replay->schedule; }
};

struct RunCounts {
  uint64_t trace_hash = 0;
  uint64_t steps = 0;
  uint64_t acknowledged = 0;
  uint64_t reads = 0;
  uint64_t faults = 0;
  uint64_t ring_changes = 0;
  uint64_t shared_reads = 0;  // answers that were another read's (coordinator/read/read_sharing.h)
  double virtual_seconds = 0;
  double healing_seconds = 0;  // from the last fault until all was seen to be well
};

struct RunReport : RunCounts {
  std::vector<std::string> violations = {};  // empty: the cluster kept its promises
  std::vector<PlanStep> plan = {};
  std::set<std::string> places = {};  // of the seeded bugs that the run has passed
};

// Registers and sets written and read through all nodes while a nemesis kills processes, cuts the
// power (of all nodes at once, too), partitions, loses, delays and repeats messages, breaks disks,
// moves clocks, flushes and compacts; then everything heals, and every acknowledged write must be
// there. On three nodes or on three racks of two, at QUORUM.
RunReport RunMixed(const RunOptions& options);

// The same over two datacenters, at LOCAL_QUORUM, EACH_QUORUM or QUORUM.
RunReport RunDatacenters(const RunOptions& options);

// Rows, ranges of rows, static cells and partitions deleted and written again under the same nemesis: what was
// deleted never comes back.
RunReport RunDeletes(const RunOptions& options);
RunReport RunDeletesOn(const RunOptions& options, const Topology& topology);

// Values that expire after seconds or minutes, overwritten with and without TTL, retried with the
// same timestamp, and deleted, under the same nemesis, with more compactions: none is seen beyond
// its expiry, none comes back, what it hid stays hidden.
RunReport RunTtl(const RunOptions& options);
RunReport RunTtlOn(const RunOptions& options, const Topology& topology);

// Logged batches over several partitions and tables, their coordinators killed in between, under
// the same nemesis: in the end all of each is there, or nothing.
RunReport RunBatches(const RunOptions& options);

// One node is away, dies and has bad disks, the network is bad for all, while the others, which do
// not die, take writes. When everything is healed all replicas become equal without a read, and
// the node, cut off from the others, answers at ONE with every acknowledged row.
RunReport RunHints(const RunOptions& options);

// The same without any hints: a repair of the ring, in steps by any node, makes all replicas equal,
// tombstones too, whatever the table's read_repair is.
RunReport RunRepair(const RunOptions& options);

// A rack or a datacenter is lost as a whole: what needs no more than the others goes on without a
// single error, what needs it is UNAVAILABLE and leaves no trace.
RunReport RunOutage(const RunOptions& options);

// Every request at a local level succeeds at once while its datacenter is healthy, also after its nodes have restarted or moved.
// Meanwhile two other datacenters are slow, cut off or dead. Afterwards hints alone make all replicas equal.
RunReport RunLocalLevels(const RunOptions& options);

// Tables, columns, types and keyspaces created, changed and dropped by many at once through all
// nodes, under the nemesis of RunMixed, while rows are written: one order explains all answers, no
// acknowledged change or write is lost, and no two nodes ever differ at one epoch.
RunReport RunSchema(const RunOptions& options);

// RunMixed, RunDeletes or RunTtl while nodes join, leave, move, are rebuilt, die for good and are replaced or removed,
// and tables and the number of copies change: no acknowledged write is lost, nothing deleted or expired comes back,
// and each change comes to an end, or is cancelled.
RunReport RunRing(const RunOptions& options);

// Counters incremented by many through all nodes under the nemesis of RunMixed, one statement at a time and in
// batches, some with ids and repeated until their outcome is known: what was acknowledged is counted, nothing is
// counted twice.
RunReport RunCounters(const RunOptions& options);

// The same in two datacenters, each of which decides most increments by itself.
RunReport RunLocalCounters(const RunOptions& options);

// The same while the ring changes as in RunRing.
RunReport RunCountersOfRing(const RunOptions& options);

// Registers that conditional writes alone change, and names that only one may take, under the nemesis of
// RunMixed, with changes of the ring in some: one order explains all answers.
RunReport RunDecisions(const RunOptions& options);

// Bank transfers and list appends over several partitions, tables and keyspaces, under the same nemesis and with
// stalled coordinators: the history is strictly serializable.
RunReport RunTransactions(const RunOptions& options);
// The same with so many clients that most transactions are forwarded, and commit in groups.
RunReport RunPopularTransactions(const RunOptions& options);

// Rows that change their values while others look for them by a secondary index, which in half of the runs
// is made when there are rows already, under the nemesis of RunMixed: each search finds the rows that have
// the value, and no others.
RunReport RunIndexes(const RunOptions& options);

// Two tables of random columns and the same rows, of which one has indexes that come and go: both give the same
// answers to random questions, under the nemesis of RunMixed, with changes of the ring in some.
RunReport RunIndexAnswers(const RunOptions& options);

// A year of a cluster: all statements, commands and faults, of which each seed takes a random
// subset, checked against a model of what clients were told (year/year.cc).
RunReport RunYear(const RunOptions& options);

// Seeds divide themselves between the workloads.
RunReport RunSeed(const RunOptions& options);

struct NamedWorkload {
  std::string_view name;
  RunReport (*run)(const RunOptions& options);
};
std::span<const NamedWorkload> Workloads();
// `workload` is one of those, or "auto" for RunSeed.
RunReport RunNamed(std::string_view workload, const RunOptions& options);

}  // namespace tholos::sim
