#include "node/part_options.h"

#include <algorithm>

#include "coordinator/system_schema.h"

namespace tholos::node {

cluster::MembershipOptions MembershipOptionsOf(const NodeOptions& node) {
  cluster::MembershipOptions options;
  options.directory = node.data_directory;
  options.seeds = node.seeds;
  options.client = node.client;
  options.native = node.native;
  options.datacenter = node.datacenter;
  options.rack = node.rack;
  options.replace = node.replace;
  options.replace_forced = node.replace_forced;
  options.auto_replace = node.auto_replace;
  options.resolver = node.resolver;
  options.access = node.access;
  options.on_fatal_error = node.on_fatal_error;
  options.release = node.release.empty() ? THOLOS_VERSION : node.release;
  options.system_schema = coordinator::WithSystemTables(data::Schema());
  if (node.known_format_level != 0) options.format_level = node.known_format_level;
  options.log_entries_kept = node.metadata_entries_kept;
  options.migrate_without = node.migrate_without;
  return options;
}

storage::EngineOptions EngineOptionsOf(const NodeOptions& node) {
  storage::EngineOptions options;
  options.open_sstables_max = node.open_sstables_max;
  options.directory = node.data_directory;
  options.memtable_bytes_max = node.memtable_bytes_max;
  options.cache_bytes_max = node.cache_bytes_max;
  options.memory_shared = node.memory_shared;
  options.request_memory = node.request_memory;
  options.commitlog_segment_bytes = node.commitlog_segment_bytes;
  options.commitlog_bytes_max = node.commitlog_bytes_max;
  options.commitlog_sync = node.commitlog_sync;
  options.commitlog_sync_period = node.commitlog_sync_period;
  options.incremental_backups = node.incremental_backups;
  options.mutation_bytes_max = node.mutation_bytes_max;
  options.faults = node.faults;
  // Tombstones wait as long, too: not for ever where the clock has no bound.
  options.clock_ahead_max = node.clock_skew_max == absl::InfiniteDuration()
                                ? absl::Seconds(10)
                                : std::min(node.clock_skew_max, absl::Hours(1));
  return options;
}

}  // namespace tholos::node
