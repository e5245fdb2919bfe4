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
    {"sync_skipped", "the commit log's sync is skipped", RunMixed, {.sync_skipped = true}},
    {"racks_unknown", "racks are unknown", RunOutage, {.racks_unknown = true}},
    {"local_counts_remote",
     "LOCAL_QUORUM counts remote answers",
     RunDatacenters,
     {.coordinator = {.local_counts_remote = true}}},
    {"each_quorum_is_quorum",
     "EACH_QUORUM is QUORUM",
     RunDatacenters,
     {.coordinator = {.each_quorum_is_quorum = true}}},
    {"quorum_of_one", "QUORUM is met by one", RunMixed, {.coordinator = {.quorum_of_one = true}}},
    {"hints_count", "hints count as answers", RunMixed, {.coordinator = {.hints_count = true}}},
    {"timeouts_succeed",
     "a timed out write is reported done",
     RunMixed,
     {.coordinator = {.timeouts_succeed = true}}},
    {"deadlines_ignored",
     "deadlines are ignored",
     RunMixed,
     {.coordinator = {.deadlines_ignored = true}}},
    {"unavailable_after_sending",
     "UNAVAILABLE after sending",
     RunOutage,
     {.coordinator = {.unavailable_after_sending = true}}},
    {"relay_answers_for_all",
     "a relay answers for all",
     RunDatacenters,
     {.coordinator = {.relay_answers_for_all = true}}},
    {"timestamps_forgotten",
     "a restart forgets timestamps",
     RunMixed,
     {.coordinator = {.timestamps_forgotten = true}}},
    {"digest_ignores_column",
     "the digest ignores a column",
     RunMixed,
     {.replica = {.digest_ignores_column = true}}},
    {"repairs_skipped",
     "read repair is skipped",
     RunDeletes,
     {.coordinator = {.repairs_skipped = true}}},
    {"first_answer_wins",
     "the first answer wins",
     RunMixed,
     {.coordinator = {.first_answer_wins = true}}},
    {"short_reads_trusted",
     "short reads are trusted",
     RunMixed,
     {.coordinator = {.short_reads_trusted = true}}},
    {"shared_with_older",
     "an older read's answer is shared",
     RunMixed,
     {.coordinator = {.shared_with_older = true}}},
    {"repair_mends_nothing",
     "a repair mends nothing",
     RunRepair,
     {.coordinator = {.repairs_skipped = true}}},
    {"hints_dropped", "hints are dropped", RunHints, {.coordinator = {.hints_dropped = true}}},
    {"hints_for_dead_only",
     "hints for dead replicas only",
     RunHints,
     {.coordinator = {.hints_for_dead_only = true}}},
    {"hints_not_awaited",
     "hints are not awaited",
     RunHints,
     {.coordinator = {.hints_not_awaited = true}}},
    {"hints_forgotten_at_restart",
     "a restart forgets hints",
     RunHints,
     {.coordinator = {.hints_forgotten_at_restart = true}}},
    {"batch_forgotten_early",
     "a batch is forgotten early",
     RunBatches,
     {.coordinator = {.batch_forgotten_early = true}}},
    {"batch_replayed_as_new",
     "a batch is replayed as new",
     RunBatches,
     {.coordinator = {.batch_replayed_as_new = true}}},
    {"batch_replayed_in_part",
     "a batch is replayed in part",
     RunBatches,
     {.coordinator = {.batch_replayed_in_part = true}}},
    {"expired_purged_at_once",
     "a value is purged when it expires",
     RunTtl,
     {.expired_purged_at_once = true}},
    {"digest_ignores_expiry",
     "the digest ignores expiry",
     RunTtl,
     {.replica = {.digest_ignores_expiry = true}}},
    {"repairs_never_expire",
     "read repair drops TTLs",
     RunTtl,
     {.coordinator = {.repairs_never_expire = true}}},
    {"earlier_expiry_wins",
     "the earlier expiry wins a tie",
     RunTtl,
     {.coordinator = {.earlier_expiry_wins = true}}},
    {"hints_expire_anew",
     "a hint's TTL counts from delivery",
     RunTtl,
     {.coordinator = {.hints_expire_anew = true}}},
    {"batch_expires_anew",
     "a batch's TTLs count from a replay",
     RunTtl,
     {.coordinator = {.batch_expires_anew = true}}},
    {"promises_forgotten",
     "promises are not kept",
     RunDecisions,
     {.replica = {.promises_forgotten = true}}},
    {"older_accepted",
     "older ballots are accepted",
     RunDecisions,
     {.replica = {.older_accepted = true}}},
    {"promise_after_rows",
     "rows are read before the promise",
     RunDecisions,
     {.replica = {.promise_after_rows = true}},
     true},
    {"ballots_repeated",
     "ballots are used again",
     RunDecisions,
     {.coordinator = {.ballots_repeated = true}}},
    {"undecided_by_pending",
     "new owners are not asked to decide",
     RunDecisions,
     {.coordinator = {.pending_not_written = true}},
     true},
    {"open_ignored",
     "open proposals are not finished",
     RunDecisions,
     {.coordinator = {.open_ignored = true}}},
    {"accepted_by_one",
     "one replica decides",
     RunDecisions,
     {.coordinator = {.accepted_by_one = true}}},
    {"doubts_forgotten",
     "what is in doubt is decided again",
     RunDecisions,
     {.coordinator = {.doubts_forgotten = true}}},
    {"settled_unwritten",
     "a decision is settled unwritten",
     RunDecisions,
     {.coordinator = {.settled_unwritten = true}}},
    {"group_decides_blindly",
     "decisions of a group are blind",
     RunDecisions,
     {.coordinator = {.group_decides_blindly = true}}},
    {"index_old_data_skipped",
     "an index lacks what was there before",
     RunIndexes,
     {.indexes = {.old_data_skipped = true}}},
    {"index_compacted_skipped",
     "compactions write no indexes",
     RunIndexes,
     {.indexes = {.compacted_skipped = true}}},
    {"index_memory_skipped",
     "an index lacks what is in memory",
     RunIndexes,
     {.indexes = {.memory_skipped = true}}},
    {"index_of_one",
     "the index of one replica is asked",
     RunIndexes,
     {.coordinator = {.index_of_one = true}}},
    {"index_sieved_apart",
     "replicas sieve places for themselves",
     RunIndexes,
     {.coordinator = {.index_sieved_apart = true}}},
    {"indexed_read_by_one",
     "rows that were found are read at ONE",
     RunIndexes,
     {.coordinator = {.indexed_read_by_one = true}}},
    {"index_ends_ignored",
     "the ends of indexes' answers are ignored",
     RunIndexes,
     {.coordinator = {.index_ends_ignored = true}}},
    {"overtaken_change_kept",
     "an overtaken change is kept",
     RunSchema,
     {.cluster = {.overtaken_change_kept = true}}},
    {"refused_by_old_schema",
     "an old schema refuses changes",
     RunSchema,
     {.cluster = {.refused_by_old_schema = true}}},
    {"unknown_is_unavailable",
     "a change in doubt is UNAVAILABLE",
     RunSchema,
     {.cluster = {.unknown_is_unavailable = true}}},
    {"others_not_told",
     "the other nodes are not awaited",
     RunSchema,
     {.cluster = {.others_not_told = true}}},
    {"overtaken_is_done",
     "an overtaken change is done",
     RunSchema,
     {.cluster = {.overtaken_is_done = true}}},
    {"epoch_before_schema",
     "an epoch comes before its schema",
     RunSchema,
     {.cluster = {.epoch_before_schema = true}}},
    {"newer_epochs_ignored",
     "epochs in messages are ignored",
     RunSchema,
     {.cluster = {.newer_epochs_ignored = true}}},
    {"schema_not_restored",
     "a restart forgets the schema",
     RunSchema,
     {.cluster = {.schema_not_restored = true}}},
    {"silent_leader_replaced",
     "a silent counter's leader is replaced",
     RunCounters,
     {.coordinator = {.silent_leader_replaced = true}}},
    {"shards_read_before",
     "increments meet between read and write",
     RunCounters,
     {.coordinator = {.shards_read_before = true}}},
    {"counted_by_wall_clock",
     "the clock of counts may go back",
     RunCounters,
     {.coordinator = {.counted_by_wall_clock = true}}},
    {"ids_ignored",
     "a repeated increment counts again",
     RunCounters,
     {.coordinator = {.ids_ignored = true}}},
    {"shards_outlive_ring",
     "a node counts on from shards it got back",
     RunCountersOfRing,
     {.coordinator = {.shards_outlive_ring = true}},
     true},
    {"pending_not_written",
     "new owners get no writes yet",
     RunRing,
     {.coordinator = {.pending_not_written = true}}},
    {"pending_not_counted",
     "nobody waits for new owners",
     RunRing,
     {.coordinator = {.pending_not_counted = true}}},
    {"received_unfetched",
     "a node that joins fetches nothing",
     RunRing,
     {.cluster = {.received_unfetched = true}}},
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
    {"later_tables_skipped",
     "one table of a keyspace moves",
     RunRing,
     {.cluster = {.later_tables_skipped = true}}},
    {"kept_ranges_dropped",
     "a node drops what it keeps",
     RunRing,
     {.cluster = {.kept_ranges_dropped = true}}},
    {.name = "truncated_writes_kept",
     .what = "truncated writes are kept",
     .run = RunYear,
     .faults = {.replica = {.truncated_writes_kept = true}},
     .known_seed = 7},
    {.name = "quorums_merged",
     .what = "old and new replicas count as one",
     .run = RunYear,
     .faults = {.coordinator = {.quorums_merged = true}},
     .known_seed = 1},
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
     .known_seed = 5},
    {.name = "leftovers_kept",
     .what = "data of an earlier ownership stay",
     .run = RunYear,
     .faults = {.cluster = {.leftovers_kept = true}},
     .known_seed = 1},
    {.name = "hints_outlive_grace",
     .what = "hints outlive gc_grace_seconds",
     .run = RunYear,
     .faults = {.coordinator = {.hints_outlive_grace = true}},
     .known_seed = 1},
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
     .known_seed = 1},
    {.name = "settled_at_once",
     .what = "old readers are not waited for",
     .run = RunYear,
     .faults = {.cluster = {.settled_at_once = true}},
     .known_seed = 4},
};

constexpr char kRow[] = "%-26s  %-34s  %5s  %5s  %.100s\n";

bool IsChosen(const Mutant& mutant, const MutantsOptions& options) {
  if (options.only.empty()) return options.all || !mutant.rare;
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
