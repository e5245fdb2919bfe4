#include "tests/sim/mutants.h"

#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <iterator>
#include <new>
#include <string>
#include <vector>

#include "base/check.h"
#include "tests/sim/workload.h"

namespace tholos::sim {
namespace {

// Each meets the workload that is about it.
struct Mutant {
  const char* name;
  const char* what;
  RunReport (*run)(const RunOptions& options);
  node::Faults faults;
  bool rare = false;  // hundreds of seeds may not find it: only run if it is named
  // The first seed that finds it; 0: none is noted. Any change of the code may move it.
  uint64_t known_seed = 0;
};

const Mutant kMutants[] = {
    {.name = "sync_skipped",
     .what = "the commit log's sync is skipped",
     .run = RunMixed,
     .faults = {.sync_skipped = true},
     .known_seed = 1},
    {.name = "racks_unknown",
     .what = "racks are unknown",
     .run = RunOutage,
     .faults = {.racks_unknown = true},
     .known_seed = 1},
    {.name = "local_counts_remote",
     .what = "LOCAL_QUORUM counts remote answers",
     .run = RunDatacenters,
     .faults = {.coordinator = {.local_counts_remote = true}},
     .known_seed = 13},
    {.name = "each_quorum_is_quorum",
     .what = "EACH_QUORUM is QUORUM",
     .run = RunDatacenters,
     .faults = {.coordinator = {.each_quorum_is_quorum = true}},
     .known_seed = 13},
    {.name = "quorum_of_one",
     .what = "QUORUM is met by one",
     .run = RunMixed,
     .faults = {.coordinator = {.quorum_of_one = true}},
     .known_seed = 1},
    {.name = "hints_count",
     .what = "hints count as answers",
     .run = RunMixed,
     .faults = {.coordinator = {.hints_count = true}},
     .known_seed = 3},
    {.name = "timeouts_succeed",
     .what = "a timed out write is reported done",
     .run = RunMixed,
     .faults = {.coordinator = {.timeouts_succeed = true}},
     .known_seed = 5},
    {.name = "deadlines_ignored",
     .what = "deadlines are ignored",
     .run = RunMixed,
     .faults = {.coordinator = {.deadlines_ignored = true}},
     .known_seed = 3},
    {.name = "unavailable_after_sending",
     .what = "UNAVAILABLE after sending",
     .run = RunOutage,
     .faults = {.coordinator = {.unavailable_after_sending = true}},
     .known_seed = 1},
    {.name = "relay_answers_for_all",
     .what = "a relay answers for all",
     .run = RunDatacenters,
     .faults = {.coordinator = {.relay_answers_for_all = true}},
     .known_seed = 248},
    {.name = "timestamps_forgotten",
     .what = "a restart forgets timestamps",
     .run = RunMixed,
     .faults = {.coordinator = {.timestamps_forgotten = true}},
     .known_seed = 76},
    {.name = "digest_ignores_column",
     .what = "the digest ignores a column",
     .run = RunMixed,
     .faults = {.replica = {.digest_ignores_column = true}},
     .known_seed = 1},
    {.name = "repairs_skipped",
     .what = "read repair is skipped",
     .run = RunDeletes,
     .faults = {.coordinator = {.repairs_skipped = true}},
     .known_seed = 7},
    {.name = "first_answer_wins",
     .what = "the first answer wins",
     .run = RunMixed,
     .faults = {.coordinator = {.first_answer_wins = true}},
     .known_seed = 1},
    {.name = "short_reads_trusted",
     .what = "short reads are trusted",
     .run = RunMixed,
     .faults = {.coordinator = {.short_reads_trusted = true}},
     .known_seed = 1},
    {.name = "shared_with_older",
     .what = "an older read's answer is shared",
     .run = RunMixed,
     .faults = {.coordinator = {.shared_with_older = true}},
     .known_seed = 2},
    {.name = "repair_mends_nothing",
     .what = "a repair mends nothing",
     .run = RunRepair,
     .faults = {.coordinator = {.repairs_skipped = true}},
     .known_seed = 1},
    {.name = "hints_dropped",
     .what = "hints are dropped",
     .run = RunHints,
     .faults = {.coordinator = {.hints_dropped = true}},
     .known_seed = 1},
    {.name = "hints_for_dead_only",
     .what = "hints for dead replicas only",
     .run = RunHints,
     .faults = {.coordinator = {.hints_for_dead_only = true}},
     .known_seed = 2},
    {.name = "hints_not_awaited",
     .what = "hints are not awaited",
     .run = RunHints,
     .faults = {.coordinator = {.hints_not_awaited = true}},
     .known_seed = 4},
    {.name = "hints_forgotten_at_restart",
     .what = "a restart forgets hints",
     .run = RunHints,
     .faults = {.coordinator = {.hints_forgotten_at_restart = true}},
     .known_seed = 3},
    {"batch_forgotten_early",
     "a batch is forgotten early",
     RunBatches,
     {.coordinator = {.batch_forgotten_early = true}}},
    {.name = "batch_replayed_as_new",
     .what = "a batch is replayed as new",
     .run = RunBatches,
     .faults = {.coordinator = {.batch_replayed_as_new = true}},
     .known_seed = 1},
    {.name = "batch_replayed_in_part",
     .what = "a batch is replayed in part",
     .run = RunBatches,
     .faults = {.coordinator = {.batch_replayed_in_part = true}},
     .known_seed = 1},
    {.name = "expired_purged_at_once",
     .what = "a value is purged when it expires",
     .run = RunTtl,
     .faults = {.expired_purged_at_once = true},
     .known_seed = 1},
    {.name = "digest_ignores_expiry",
     .what = "the digest ignores expiry",
     .run = RunTtl,
     .faults = {.replica = {.digest_ignores_expiry = true}},
     .known_seed = 3},
    {.name = "repairs_never_expire",
     .what = "read repair drops TTLs",
     .run = RunTtl,
     .faults = {.coordinator = {.repairs_never_expire = true}},
     .known_seed = 1},
    {.name = "earlier_expiry_wins",
     .what = "the earlier expiry wins a tie",
     .run = RunTtl,
     .faults = {.coordinator = {.earlier_expiry_wins = true}},
     .known_seed = 3},
    {.name = "hints_expire_anew",
     .what = "a hint's TTL counts from delivery",
     .run = RunTtl,
     .faults = {.coordinator = {.hints_expire_anew = true}},
     .known_seed = 1},
    {.name = "batch_expires_anew",
     .what = "a batch's TTLs count from a replay",
     .run = RunTtl,
     .faults = {.coordinator = {.batch_expires_anew = true}},
     .known_seed = 1},
    {.name = "promises_forgotten",
     .what = "promises are not kept",
     .run = RunDecisions,
     .faults = {.replica = {.promises_forgotten = true}},
     .known_seed = 1},
    {.name = "older_accepted",
     .what = "older ballots are accepted",
     .run = RunDecisions,
     .faults = {.replica = {.older_accepted = true}},
     .known_seed = 1},
    {"promise_after_rows",
     "rows are read before the promise",
     RunDecisions,
     {.replica = {.promise_after_rows = true}},
     true},
    {.name = "ballots_repeated",
     .what = "ballots are used again",
     .run = RunDecisions,
     .faults = {.coordinator = {.ballots_repeated = true}},
     .known_seed = 20},
    {"undecided_by_pending",
     "new owners are not asked to decide",
     RunDecisions,
     {.coordinator = {.pending_not_written = true}},
     true},
    {.name = "open_ignored",
     .what = "open proposals are not finished",
     .run = RunDecisions,
     .faults = {.coordinator = {.open_ignored = true}},
     .known_seed = 1},
    {.name = "accepted_by_one",
     .what = "one replica decides",
     .run = RunDecisions,
     .faults = {.coordinator = {.accepted_by_one = true}},
     .known_seed = 2},
    {.name = "doubts_forgotten",
     .what = "what is in doubt is decided again",
     .run = RunDecisions,
     .faults = {.coordinator = {.doubts_forgotten = true}},
     .known_seed = 2},
    {.name = "settled_unwritten",
     .what = "a decision is settled unwritten",
     .run = RunDecisions,
     .faults = {.coordinator = {.settled_unwritten = true}},
     .known_seed = 5},
    {.name = "group_decides_blindly",
     .what = "decisions of a group are blind",
     .run = RunDecisions,
     .faults = {.coordinator = {.group_decides_blindly = true}},
     .known_seed = 1},
    {.name = "index_old_data_skipped",
     .what = "an index lacks what was there before",
     .run = RunIndexes,
     .faults = {.indexes = {.old_data_skipped = true}},
     .known_seed = 1},
    {.name = "index_compacted_skipped",
     .what = "compactions write no indexes",
     .run = RunIndexes,
     .faults = {.indexes = {.compacted_skipped = true}},
     .known_seed = 1},
    {.name = "index_memory_skipped",
     .what = "an index lacks what is in memory",
     .run = RunIndexes,
     .faults = {.indexes = {.memory_skipped = true}},
     .known_seed = 1},
    {.name = "index_of_one",
     .what = "the index of one replica is asked",
     .run = RunIndexes,
     .faults = {.coordinator = {.index_of_one = true}},
     .known_seed = 1},
    {"index_sieved_apart",
     "replicas sieve places for themselves",
     RunIndexes,
     {.coordinator = {.index_sieved_apart = true}}},
    {.name = "indexed_read_by_one",
     .what = "rows that were found are read at ONE",
     .run = RunIndexes,
     .faults = {.coordinator = {.indexed_read_by_one = true}},
     .known_seed = 1},
    {.name = "index_ends_ignored",
     .what = "the ends of indexes' answers are ignored",
     .run = RunIndexes,
     .faults = {.coordinator = {.index_ends_ignored = true}},
     .known_seed = 10},
    {.name = "overtaken_change_kept",
     .what = "an overtaken change is kept",
     .run = RunSchema,
     .faults = {.cluster = {.overtaken_change_kept = true}},
     .known_seed = 1},
    {"refused_by_old_schema",
     "an old schema refuses changes",
     RunSchema,
     {.cluster = {.refused_by_old_schema = true}}},
    {.name = "unknown_is_unavailable",
     .what = "a change in doubt is UNAVAILABLE",
     .run = RunSchema,
     .faults = {.cluster = {.unknown_is_unavailable = true}},
     .known_seed = 37},
    {.name = "others_not_told",
     .what = "the other nodes are not awaited",
     .run = RunSchema,
     .faults = {.cluster = {.others_not_told = true}},
     .known_seed = 2},
    {.name = "overtaken_is_done",
     .what = "an overtaken change is done",
     .run = RunSchema,
     .faults = {.cluster = {.overtaken_is_done = true}},
     .known_seed = 1},
    {.name = "epoch_before_schema",
     .what = "an epoch comes before its schema",
     .run = RunSchema,
     .faults = {.cluster = {.epoch_before_schema = true}},
     .known_seed = 1},
    {.name = "newer_epochs_ignored",
     .what = "epochs in messages are ignored",
     .run = RunSchema,
     .faults = {.cluster = {.newer_epochs_ignored = true}},
     .known_seed = 1},
    {.name = "schema_not_restored",
     .what = "a restart forgets the schema",
     .run = RunSchema,
     .faults = {.cluster = {.schema_not_restored = true}},
     .known_seed = 1},
    {.name = "silent_leader_replaced",
     .what = "a silent counter's leader is replaced",
     .run = RunCounters,
     .faults = {.coordinator = {.silent_leader_replaced = true}},
     .known_seed = 1},
    {.name = "shards_read_before",
     .what = "increments meet between read and write",
     .run = RunCounters,
     .faults = {.coordinator = {.shards_read_before = true}},
     .known_seed = 1},
    {.name = "counted_by_wall_clock",
     .what = "the clock of counts may go back",
     .run = RunCounters,
     .faults = {.coordinator = {.counted_by_wall_clock = true}},
     .known_seed = 2},
    {.name = "ids_ignored",
     .what = "a repeated increment counts again",
     .run = RunCounters,
     .faults = {.coordinator = {.ids_ignored = true}},
     .known_seed = 1},
    {"shards_outlive_ring",
     "a node counts on from shards it got back",
     RunCountersOfRing,
     {.coordinator = {.shards_outlive_ring = true}},
     true},
    {"pending_not_written",
     "new owners get no writes yet",
     RunRing,
     {.coordinator = {.pending_not_written = true}}},
    {.name = "pending_not_counted",
     .what = "nobody waits for new owners",
     .run = RunRing,
     .faults = {.coordinator = {.pending_not_counted = true}},
     .known_seed = 1},
    {.name = "received_unfetched",
     .what = "a node that joins fetches nothing",
     .run = RunRing,
     .faults = {.cluster = {.received_unfetched = true}},
     .known_seed = 1},
    {"last_piece_skipped",
     "it fetches all but a part",
     RunRing,
     {.cluster = {.last_piece_skipped = true}}},
    {"one_source_enough",
     "one replica makes up for a dead one",
     RunRing,
     {.cluster = {.one_source_enough = true}},
     true},
    {"replanned_as_done",
     "what a withdrawn node leaves is lost",
     RunRing,
     {.cluster = {.replanned_as_done = true}},
     true},
    {"resumed_as_done",
     "an interrupted fetch counts as done",
     RunRing,
     {.cluster = {.resumed_as_done = true}}},
    {"moved_unfetched",
     "tokens move without their data",
     RunRing,
     {.cluster = {.moved_unfetched = true}}},
    {.name = "later_tables_skipped",
     .what = "one table of a keyspace moves",
     .run = RunRing,
     .faults = {.cluster = {.later_tables_skipped = true}},
     .known_seed = 1},
    {.name = "kept_ranges_dropped",
     .what = "a node drops what it keeps",
     .run = RunRing,
     .faults = {.cluster = {.kept_ranges_dropped = true}},
     .known_seed = 1},
    {.name = "truncated_writes_kept",
     .what = "truncated writes are kept",
     .run = RunYear,
     .faults = {.replica = {.truncated_writes_kept = true}},
     .known_seed = 7},
    {.name = "quorums_merged",
     .what = "old and new replicas count as one",
     .run = RunYear,
     .faults = {.coordinator = {.quorums_merged = true}},
     .known_seed = 16},
    {.name = "serial_read_unsettled",
     .what = "a SERIAL read settles nothing",
     .run = RunYear,
     .faults = {.coordinator = {.serial_read_unsettled = true}},
     .known_seed = 32},
    {.name = "old_proposals_left",
     .what = "reads leave old proposals behind",
     .run = RunYear,
     .faults = {.coordinator = {.old_proposals_left = true}},
     .known_seed = 6},
    {.name = "shards_outlive_restart",
     .what = "a counter shard outlives a restart",
     .run = RunYear,
     .faults = {.coordinator = {.shards_outlive_restart = true}},
     .known_seed = 8},
    {.name = "leftovers_kept",
     .what = "data of an earlier ownership stay",
     .run = RunYear,
     .faults = {.cluster = {.leftovers_kept = true}},
     .known_seed = 1},
    {.name = "hints_outlive_grace",
     .what = "hints outlive gc_grace_seconds",
     .run = RunYear,
     .faults = {.coordinator = {.hints_outlive_grace = true}},
     .known_seed = 7},
    {.name = "hints_left_behind",
     .what = "a leaving node drops its hints",
     .run = RunYear,
     .faults = {.coordinator = {.hints_left_behind = true}},
     .known_seed = 2},
    {.name = "clients_move_clock",
     .what = "clients move a node's timestamps",
     .run = RunYear,
     .faults = {.coordinator = {.clients_move_clock = true}},
     .known_seed = 26},
    {.name = "dead_nodes_awaited",
     .what = "a change waits for a dead node",
     .run = RunYear,
     .faults = {.cluster = {.dead_nodes_awaited = true}},
     .known_seed = 5},
    {.name = "old_plans_taken",
     .what = "plans of an old ring are taken",
     .run = RunYear,
     .faults = {.replica = {.old_plans_taken = true}},
     .known_seed = 27},
    {.name = "stayer_for_all",
     .what = "nodes that join ask one that stays",
     .run = RunYear,
     .faults = {.cluster = {.stayer_for_all = true}},
     .known_seed = 9},
    {.name = "settled_at_once",
     .what = "old readers are not waited for",
     .run = RunYear,
     .faults = {.cluster = {.settled_at_once = true}},
     .known_seed = 4},
};

constexpr char kRow[] = "%-26s  %-34s  %5s  %5s  %.100s\n";

bool IsChosen(const Mutant& mutant, const MutantsOptions& options) {
  if (options.only.empty())
    return options.all || (options.known_seeds ? mutant.known_seed != 0 : !mutant.rare);
  return std::find(options.only.begin(), options.only.end(), mutant.name) != options.only.end();
}

bool IsFound(const Mutant& mutant, const MutantsOptions& options) {
  const uint64_t known = options.known_seeds ? mutant.known_seed : 0;
  std::vector<uint64_t> seeds;
  if (known != 0) seeds.push_back(known);
  for (uint64_t seed = options.first_seed; seed < options.first_seed + options.seeds_max; ++seed)
    if (known == 0 || seed != known) seeds.push_back(seed);
  size_t tried = 0;
  for (const uint64_t seed : seeds) {
    ++tried;
    const RunReport report = mutant.run(
        {.seed = seed, .faults = mutant.faults, .with = options.with, .without = options.without});
    if (report.violations.empty()) continue;
    std::printf(kRow, mutant.name, mutant.what, std::to_string(tried).c_str(),
                std::to_string(seed).c_str(),
                report.violations[0].substr(0, report.violations[0].find('\n')).c_str());
    std::fflush(stdout);
    return true;
  }
  std::printf(kRow, mutant.name, mutant.what, std::to_string(tried).c_str(), "", "NOT FOUND");
  std::fflush(stdout);
  return false;
}

// The processes take them in turn: some mutants need a hundred times as long as others.
int MissedByThis(const MutantsOptions& options, std::atomic<size_t>* taken) {
  int missed = 0;
  while (true) {
    const size_t at = taken->fetch_add(1);
    if (at >= std::size(kMutants)) return missed;
    if (IsChosen(kMutants[at], options)) missed += IsFound(kMutants[at], options) ? 0 : 1;
  }
}

}  // namespace

std::vector<std::string> MutantNames() {
  std::vector<std::string> names;
  for (const Mutant& mutant : kMutants) names.emplace_back(mutant.name);
  return names;
}

int RunMutants(const MutantsOptions& options) {
  std::printf(kRow, "mutant", "", "seeds", "seed", "found by");
  std::fflush(stdout);
  // Shared with the children.
  void* const page = mmap(nullptr, sizeof(std::atomic<size_t>), PROT_READ | PROT_WRITE,
                          MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  THOLOS_CHECK(page != MAP_FAILED);
  auto* const taken = new (page) std::atomic<size_t>(0);
  std::vector<pid_t> children;
  for (int job = 1; job < options.jobs; ++job) {
    const pid_t child = fork();
    THOLOS_CHECK(child >= 0);
    if (child == 0) _exit(MissedByThis(options, taken) == 0 ? 0 : 1);
    children.push_back(child);
  }
  bool all = MissedByThis(options, taken) == 0;
  for (const pid_t child : children) {
    int status = 0;
    waitpid(child, &status, 0);
    all = all && status == 0;
  }
  return all ? 0 : 1;
}

}  // namespace tholos::sim
