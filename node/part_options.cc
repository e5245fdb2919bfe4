#include "node/part_options.h"

#include <algorithm>

#include "coordinator/system_schema.h"

namespace tholos::node {

cluster::MembershipOptions MembershipOptionsOf(const NodeOptions& node) {
  cluster::MembershipOptions options;
  options.directory = node.data_directory;
  options.seeds = node.seeds;
  options.client = node.advertise_client;
  options.native = node.advertise_native;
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
  storage::EngineOptions options = node.engine;
  options.directory = node.data_directory;
  options.faults = node.faults;
  // Tombstones wait as long, too: not for ever where the clock has no bound.
  options.clock_ahead_max = node.clock_skew_max == absl::InfiniteDuration()
                                ? absl::Seconds(10)
                                : std::min(node.clock_skew_max, absl::Hours(1));
  return options;
}

}  // namespace tholos::node
