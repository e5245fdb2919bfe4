#include "tests/sim/mutants.h"

#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <iterator>
#include <new>
#include <string>
#include <vector>

#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "tests/sim/mutant_search.h"
#include "tests/sim/workloads/workload.h"

namespace tholos::sim {
namespace {

// Each runs one of the two parts of `year`.
RunReport RunEpisodes(const RunOptions& options) {
  RunOptions part = options;
  part.without.insert(part.without.end(), {"drill", "havoc"});
  return RunYear(part);
}

RunReport RunWatch(const RunOptions& options) {
  RunOptions part = options;
  part.with.emplace_back("watch");
  std::erase(part.without, "watch");
  return RunEpisodes(part);
}

RunReport RunHavoc(const RunOptions& options) {
  RunOptions part = options;
  part.with.emplace_back("havoc");
  part.without.insert(part.without.end(), {"episodes", "drill"});
  return RunYear(part);
}

RunReport RunDrill(const RunOptions& options) {
  RunOptions part = options;
  part.with.insert(part.with.end(), {"backups", "drill"});
  part.without.insert(part.without.end(), {"episodes", "havoc"});
  return RunYear(part);
}

// Each meets the workload that is about it.
const Mutant kMutants[] = {
    {.name = "sync_skipped", .what = "the commit log's sync is skipped", .run = RunMixed},
    {.name = "remote_copies_hold_room",
     .what = "remote copies hold local room",
     .run = RunLocalLevels},
    {.name = "local_serial_awaits_all",
     .what = "LOCAL_SERIAL awaits remote nodes",
     .run = RunLocalLevels},
    {.name = "paxos_table_on_demand", .what = "the first LWT needs the log", .run = RunLocalLevels},
    {.name = "new_address_needs_log", .what = "a new address needs the log", .run = RunLocalLevels},
    {.name = "racks_unknown", .what = "racks are unknown", .run = RunOutage},
    {.name = "local_counts_remote",
     .what = "LOCAL_QUORUM counts remote answers",
     .run = RunDatacenters},
    {.name = "each_quorum_is_quorum", .what = "EACH_QUORUM is QUORUM", .run = RunDatacenters},
    {.name = "quorum_of_one", .what = "QUORUM is met by one", .run = RunMixed},
    {.name = "hints_count", .what = "hints count as answers", .run = RunMixed},
    {.name = "timeouts_succeed", .what = "a timed out write is reported done", .run = RunMixed},
    {.name = "deadlines_ignored", .what = "deadlines are ignored", .run = RunMixed},
    {.name = "unavailable_after_sending", .what = "UNAVAILABLE after sending", .run = RunOutage},
    {.name = "relay_answers_for_all", .what = "a relay answers for all", .run = RunDatacenters},
    {.name = "timestamps_forgotten", .what = "a restart forgets timestamps", .run = RunMixed},
    {.name = "digest_ignores_column", .what = "the digest ignores a column", .run = RunMixed},
    {.name = "repairs_skipped", .what = "read repair is skipped", .run = RunDeletes},
    {.name = "first_answer_wins", .what = "the first answer wins", .run = RunMixed},
    {.name = "short_reads_trusted", .what = "short reads are trusted", .run = RunMixed},
    {.name = "shared_with_older", .what = "an older read's answer is shared", .run = RunMixed},
    {.name = "repair_mends_nothing", .what = "a repair mends nothing", .run = RunRepair},
    {.name = "hints_dropped", .what = "hints are dropped", .run = RunHints},
    {.name = "hints_for_dead_only", .what = "hints for dead replicas only", .run = RunHints},
    {.name = "hints_not_awaited", .what = "hints are not awaited", .run = RunHints},
    {.name = "hints_forgotten_at_restart", .what = "a restart forgets hints", .run = RunHints},
    {.name = "batch_forgotten_early", .what = "a batch is forgotten early", .run = RunBatches},
    {.name = "batch_replayed_as_new", .what = "a batch is replayed as new", .run = RunBatches},
    {.name = "batch_replayed_in_part", .what = "a batch is replayed in part", .run = RunBatches},
    {.name = "expired_purged_at_once", .what = "a value is purged when it expires", .run = RunTtl},
    {.name = "digest_ignores_expiry", .what = "the digest ignores expiry", .run = RunTtl},
    {.name = "repairs_never_expire", .what = "read repair drops TTLs", .run = RunTtl},
    {.name = "earlier_expiry_wins", .what = "the earlier expiry wins a tie", .run = RunTtl},
    {.name = "hints_expire_anew", .what = "a hint's TTL counts from delivery", .run = RunTtl},
    {.name = "batch_expires_anew", .what = "a batch's TTLs count from a replay", .run = RunTtl},
    {.name = "promises_forgotten", .what = "promises are not kept", .run = RunDecisions},
    {.name = "older_accepted", .what = "older ballots are accepted", .run = RunDecisions},
    {.name = "promise_after_rows",
     .what = "rows are read before the promise",
     .run = RunDecisions,
     .rare = true},
    {.name = "ballots_repeated", .what = "ballots are used again", .run = RunDecisions},
    {.name = "undecided_by_pending",
     .what = "new owners are not asked to decide",
     .run = RunDecisions,
     .bug = "pending_not_written",
     .rare = true},
    {.name = "open_ignored", .what = "open proposals are not finished", .run = RunDecisions},
    {.name = "accepted_by_one", .what = "one replica decides", .run = RunDecisions},
    {.name = "serial_read_unchecked",
     .what = "a SERIAL page is several states",
     .run = RunDecisions},
    {.name = "evaluated_at_arrival",
     .what = "an LWT has its coordinator's time",
     .run = RunDecisions},
    {.name = "expiry_by_arrival", .what = "a SERIAL read has its own time", .run = RunDecisions},
    {.name = "forgotten_means_unchosen",
     .what = "expired Paxos state was never chosen",
     .run = RunDecisions},
    {.name = "group_shares_its_fate",
     .what = "one statement fails its whole round",
     .run = RunDecisions},
    {.name = "retry_skips_its_level",
     .what = "a retry skips its consistency level",
     .run = RunDecisions},
    {.name = "rows_not_compared", .what = "a fast ballot trusts its own rows", .run = RunDecisions},
    {.name = "state_not_compared",
     .what = "a fast ballot overrides a proposal",
     .run = RunDecisions},
    {.name = "one_accept_suffices",
     .what = "a fast ballot needs one acceptor",
     .run = RunDecisions},
    {.name = "own_promise_skipped", .what = "a fast ballot makes no promise", .run = RunDecisions},
    {.name = "own_row_suffices", .what = "point reads ask one replica", .run = RunEpisodes},
    {.name = "doubts_forgotten", .what = "what is in doubt is decided again", .run = RunDecisions},
    {.name = "settled_unwritten", .what = "a decision is settled unwritten", .run = RunDecisions},
    {.name = "group_decides_blindly",
     .what = "decisions of a group are blind",
     .run = RunDecisions},
    {.name = "index_old_data_skipped",
     .what = "an index lacks what was there before",
     .run = RunIndexes},
    {.name = "index_compacted_skipped", .what = "compactions write no indexes", .run = RunIndexes},
    {.name = "index_memory_skipped", .what = "an index lacks what is in memory", .run = RunIndexes},
    {.name = "index_of_one", .what = "the index of one replica is asked", .run = RunIndexes},
    {.name = "index_sieved_apart",
     .what = "replicas sieve places for themselves",
     .run = RunIndexes},
    {.name = "indexed_read_by_one",
     .what = "rows that were found are read at ONE",
     .run = RunIndexes},
    {.name = "index_ends_ignored",
     .what = "the ends of indexes' answers are ignored",
     .run = RunIndexes},
    {.name = "overtaken_change_kept", .what = "an overtaken change is kept", .run = RunSchema},
    {.name = "refused_by_old_schema", .what = "an old schema refuses changes", .run = RunSchema},
    {.name = "unknown_is_unavailable",
     .what = "a change in doubt is UNAVAILABLE",
     .run = RunSchema},
    {.name = "others_not_told", .what = "the other nodes are not awaited", .run = RunSchema},
    {.name = "overtaken_is_done", .what = "an overtaken change is done", .run = RunSchema},
    {.name = "epoch_before_schema", .what = "an epoch comes before its schema", .run = RunSchema},
    {.name = "newer_epochs_ignored", .what = "epochs in messages are ignored", .run = RunSchema},
    {.name = "schema_not_restored", .what = "a restart forgets the schema", .run = RunSchema},
    {.name = "silent_leader_replaced",
     .what = "a silent counter's leader is replaced",
     .run = RunCounters},
    {.name = "shards_read_before",
     .what = "increments meet between read and write",
     .run = RunCounters},
    {.name = "counted_by_wall_clock",
     .what = "the clock of counts may go back",
     .run = RunCounters},
    {.name = "ids_ignored", .what = "a repeated increment counts again", .run = RunCounters},
    {.name = "datacenters_share_a_shard",
     .what = "datacenters count in one shard",
     .run = RunLocalCounters},
    {.name = "shards_outlive_ring",
     .what = "a node counts on from shards it got back",
     .run = RunCountersOfRing,
     .rare = true},
    {.name = "pending_not_written", .what = "new owners get no writes yet", .run = RunRing},
    {.name = "pending_not_counted", .what = "nobody waits for new owners", .run = RunRing},
    {.name = "received_unfetched", .what = "a node that joins fetches nothing", .run = RunRing},
    {.name = "last_piece_skipped", .what = "it fetches all but a part", .run = RunRing},
    {.name = "one_source_enough",
     .what = "one replica makes up for a dead one",
     .run = RunRing,
     .rare = true},
    {.name = "replanned_as_done",
     .what = "what a withdrawn node leaves is lost",
     .run = RunRing,
     .rare = true},
    {.name = "resumed_as_done", .what = "an interrupted fetch counts as done", .run = RunRing},
    {.name = "moved_unfetched", .what = "tokens move without their data", .run = RunRing},
    {.name = "later_tables_skipped", .what = "one table of a keyspace moves", .run = RunRing},
    {.name = "kept_ranges_dropped", .what = "a node drops what it keeps", .run = RunRing},
    {.name = "truncated_writes_kept", .what = "truncated writes are kept", .run = RunEpisodes},
    {.name = "quorums_merged", .what = "old and new replicas count as one", .run = RunEpisodes},
    {.name = "serial_read_unsettled", .what = "a SERIAL read settles nothing", .run = RunEpisodes},
    {.name = "moving_rows_dropped",
     .what = "a view drops a row whose key changes during the read",
     .run = RunEpisodes,
     .with = {"views"}},
    {.name = "old_proposals_left", .what = "reads leave old proposals behind", .run = RunEpisodes},
    {.name = "shards_outlive_restart",
     .what = "a counter shard outlives a restart",
     .run = RunEpisodes,
     .with = {"rollback", "counters", "quick_rollback"}},
    {.name = "salt_of_path",
     .what = "a file's successor has its key stream",
     .run = RunEpisodes,
     .with = {"encryption"}},
    {.name = "leftovers_kept", .what = "data of an earlier ownership stay", .run = RunEpisodes},
    {.name = "hints_outlive_grace", .what = "hints outlive gc_grace_seconds", .run = RunEpisodes},
    {.name = "hints_left_behind", .what = "a leaving node drops its hints", .run = RunEpisodes},
    {.name = "clients_move_clock", .what = "clients move a node's timestamps", .run = RunEpisodes},
    {.name = "dead_nodes_awaited", .what = "a change waits for a dead node", .run = RunEpisodes},
    {.name = "old_plans_taken", .what = "plans of an old ring are taken", .run = RunEpisodes},
    {.name = "stayer_for_all", .what = "nodes that join ask one that stays", .run = RunEpisodes},
    {.name = "settled_at_once", .what = "old readers are not waited for", .run = RunEpisodes},
    {.name = "purge_by_timer", .what = "tombstones are purged unrepaired", .run = RunEpisodes},
    {.name = "horizon_early",
     .what = "the horizon passes a dead replica",
     .run = RunEpisodes,
     .with = {"long_absence", "purge", "purge_unrepaired", "deletes", "scheduled_repair"}},
    {.name = "peers_marks_ignored",
     .what = "only the initiator's writes count",
     .run = RunEpisodes},
    {.name = "tombstones_not_compared", .what = "repair ignores tombstones", .run = RunEpisodes},
    {.name = "loss_unnoticed", .what = "a rollback goes unnoticed", .run = RunEpisodes},
    {.name = "stale_copy_merged",
     .what = "a very old copy is merged",
     .run = RunEpisodes,
     .with = {"rollback", "old_copy", "deletes", "purge"}},
    {.name = "coverage_unchecked",
     .what = "a backup lacks a quorum",
     .run = RunEpisodes,
     .with = {"backups", "partitions", "lossy_writes", "stalled_hints", "two_datacenters"}},
    {.name = "one_replica_loaded",
     .what = "a restore reaches one replica",
     .run = RunEpisodes,
     .with = {"backups"}},
    {.name = "one_copy_restored",
     .what = "one replica's files are restored",
     .run = RunEpisodes,
     .with = {"backups", "lossy_writes", "stalled_hints"}},
    {.name = "log_replayed_too_far",
     .what = "a restore passes its point in time",
     .run = RunEpisodes,
     .with = {"backups"}},
    {.name = "later_logs_ignored",
     .what = "the latest time ends at a hole in the logs",
     .run = RunDrill},
    {.name = "window_unchecked", .what = "no backup follows a gap in the logs", .run = RunDrill},
    {.name = "abandoned_history_followed",
     .what = "a restore reads logs from before a rollback",
     .run = RunDrill},
    {.name = "base_of_span_pruned",
     .what = "a prune removes the backup that its span begins from",
     .run = RunDrill},
    {.name = "copy_keeps_running",
     .what = "a copy does not stop",
     .run = RunEpisodes,
     .with = {"copies"}},
    {.name = "copies_admitted",
     .what = "peers believe the later start",
     .run = RunEpisodes,
     .with = {"copies"}},
    {.name = "missing_directory_created",
     .what = "a node starts without a disk",
     .run = RunEpisodes,
     .with = {"missing_directory"}},
    {.name = "many_dead_removed",
     .what = "a partition removes a node",
     .run = RunEpisodes,
     .with = {"unattended_removal"}},
    {.name = "damage_forgotten", .what = "a damaged block is not restored", .run = RunEpisodes},
    {.name = "unshared_rows_dropped", .what = "healing drops the last copy", .run = RunHavoc},
    {.name = "arrivals_forgotten", .what = "healing drops a backfill", .run = RunHavoc},
    {.name = "restoring_ignored",
     .what = "the ring ignores a restoring node",
     .run = RunHavoc,
     .with = {"havoc_in_change"}},
    {.name = "fork_unnoticed",
     .what = "a forked log goes unnoticed",
     .run = RunHavoc,
     .with = {"forks"}},
    {.name = "stuck_fork_needs_hash",
     .what = "a fork behind a snapshot goes unnoticed",
     .run = RunHavoc,
     .rare = true,
     .with = {"forks"}},
    {.name = "first_range_first",
     .what = "the end of a busy table starves",
     .run = RunHavoc,
     .with = {"busy_table"}},
    {.name = "marks_trusted",
     .what = "unmarked rows are never compared",
     .run = RunHavoc,
     .with = {"silent_loss"}},
    {.name = "old_tombstones_unshared", .what = "a backfill never converges", .run = RunHavoc},
    {.name = "wall_clock_trusted",
     .what = "a fast clock expires rows",
     .run = RunHavoc,
     .with = {"clock_steps"}},
    {.name = "slow_deletions_kept",
     .what = "a slow clock purges a deletion",
     .run = RunHavoc,
     .with = {"clock_steps"}},
    {.name = "lock_forgotten",
     .what = "a lock is forgotten after its lease",
     .run = RunTransactions},
    {.name = "commit_half_applied",
     .what = "a recovered commit is half applied",
     .run = RunTransactions},
    {.name = "unapplied_not_noted",
     .what = "a late copy of a refused transfer runs",
     .run = RunTransactions},
    {.name = "commit_without_lock",
     .what = "an aborted transaction commits",
     .run = RunTransactions},
    {.name = "members_decide_blindly",
     .what = "transactions of a group are blind",
     .run = RunPopularTransactions},
    {.name = "forward_notes_ignored",
     .what = "a forward and its second run both apply",
     .run = RunPopularTransactions},
    {.name = "forwarded_in_doubt",
     .what = "a proposal in doubt is forwarded",
     .run = RunPopularTransactions},
    {.name = "locks_not_confirmed",
     .what = "a read does not confirm its locks",
     .run = RunTransactions},
    {.name = "shared_reads_unconfirmed",
     .what = "rows that were read without a lock may have changed",
     .run = RunTransactions},
    {.name = "open_taken_for_quiet",
     .what = "a read without a lock passes an open proposal",
     .run = RunTransactions},
    {.name = "unlocked_in_doubt",
     .what = "locks go while the commit is in doubt",
     .run = RunTransactions},
    {.name = "commit_time_not_promised",
     .what = "later ballots may be below a commit's timestamp",
     .run = RunTransactions},

    {.name = "one_log_followed", .what = "a watch follows one replica", .run = RunWatch},
    {.name = "cursor_passes_backlog",
     .what = "a cursor passes writes that were not delivered yet",
     .run = RunWatch},
    {.name = "range_survivors_lost",
     .what = "rows that survive a range deletion are not sent again",
     .run = RunWatch},
    {.name = "batch_digests_ignored",
     .what = "a read of many partitions does not compare its replicas",
     .run = RunWatch},
    {.name = "reporter_not_read",
     .what = "a watch reads a quorum that may lack the reported write",
     .run = RunWatch},
    {.name = "reset_not_sent",
     .what = "a watch does not report a TRUNCATE or a restore",
     .run = RunWatch},
};

constexpr char kRow[] = "%-26s  %-34s  %5s  %5s  %6s  %.240s\n";

bool IsChosen(const Mutant& mutant, const MutantsOptions& options) {
  if (options.only.empty()) return options.all || !mutant.rare;
  return std::find(options.only.begin(), options.only.end(), mutant.name) != options.only.end();
}

double CpuSecondsOfRuns() {
  rusage usage = {};
  THOLOS_CHECK(getrusage(RUSAGE_CHILDREN, &usage) == 0);
  return absl::ToDoubleSeconds(absl::DurationFromTimeval(usage.ru_utime) +
                               absl::DurationFromTimeval(usage.ru_stime));
}

bool IsFound(const Mutant& mutant, MutantSearch& search) {
  const double began = CpuSecondsOfRuns();
  const MutantSearch::Result result = search.Find(mutant);
  const auto& failure = result.found ? result.found : result.fails_without_bug;
  std::printf(kRow, mutant.name,
              result.fails_without_bug ? "FAILS WITHOUT THE MUTANT" : mutant.what,
              std::to_string(result.seeds_tried).c_str(),
              failure ? std::to_string(failure->seed).c_str() : "",
              absl::StrFormat("%.1f", CpuSecondsOfRuns() - began).c_str(),
              failure ? failure->violation.c_str() : "NOT FOUND");
  std::fflush(stdout);
  return result.found.has_value();
}

// The processes take them in turn: some mutants need a hundred times as long as others.
int MissedByThis(const MutantsOptions& options, std::atomic<size_t>* taken) {
  MutantSearch search(options);
  int missed = 0;
  while (true) {
    const size_t at = taken->fetch_add(1);
    if (at >= std::size(kMutants)) return missed;
    if (IsChosen(kMutants[at], options)) missed += IsFound(kMutants[at], search) ? 0 : 1;
  }
}

}  // namespace

std::vector<std::string> MutantNames() {
  std::vector<std::string> names;
  for (const Mutant& mutant : kMutants) names.emplace_back(mutant.name);
  return names;
}

int RunMutants(const MutantsOptions& options) {
  std::printf(kRow, "mutant", "", "seeds", "seed", "CPU s", "found by");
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
