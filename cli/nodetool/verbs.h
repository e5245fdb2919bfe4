// The verbs of nodetool: one table (verbs.cc) says what each takes and which function does it. A new verb
// is a line there, and its function here.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/nodetool/arguments.h"
#include "cli/nodetool/node_client.h"

namespace tholos::cli::nodetool {

struct Verb {
  std::string_view name;
  std::string_view old_name;  // under which it is known, too
  std::string_view summary;
  std::string_view arguments;  // "[<keyspace> <tables>...]"
  size_t arguments_max = 0;
  std::vector<Option> options;
  // Prints to standard output. Throws UsageError and Failure.
  void (*run)(NodeClient& node, const Arguments& arguments);
};

inline constexpr size_t kAnyNumber = ~size_t{0};

const std::vector<Verb>& Verbs();
const Verb* FindVerb(std::string_view name);

// What to do instead of a verb that Cassandra's nodetool has and this one has not; empty: it has no such
// verb either.
std::string_view InsteadOf(std::string_view verb);
std::vector<std::string_view> OtherVerbs();

// ring_verbs.cc
void Status(NodeClient& node, const Arguments& arguments);
void Ring(NodeClient& node, const Arguments& arguments);
void Info(NodeClient& node, const Arguments& arguments);
void DescribeCluster(NodeClient& node, const Arguments& arguments);
void GossipInfo(NodeClient& node, const Arguments& arguments);
void Version(NodeClient& node, const Arguments& arguments);
void GetEndpoints(NodeClient& node, const Arguments& arguments);

// change_verbs.cc
void Decommission(NodeClient& node, const Arguments& arguments);
void RemoveNode(NodeClient& node, const Arguments& arguments);
void Move(NodeClient& node, const Arguments& arguments);
void Rebuild(NodeClient& node, const Arguments& arguments);

// table_verbs.cc
void Flush(NodeClient& node, const Arguments& arguments);
void Compact(NodeClient& node, const Arguments& arguments);
void Scrub(NodeClient& node, const Arguments& arguments);
void Verify(NodeClient& node, const Arguments& arguments);
void Cleanup(NodeClient& node, const Arguments& arguments);
void EnableAutoCompaction(NodeClient& node, const Arguments& arguments);
void DisableAutoCompaction(NodeClient& node, const Arguments& arguments);
void StatusAutoCompaction(NodeClient& node, const Arguments& arguments);
void Repair(NodeClient& node, const Arguments& arguments);

// snapshot_verbs.cc
void Snapshot(NodeClient& node, const Arguments& arguments);
void Import(NodeClient& node, const Arguments& arguments);
void ListSnapshots(NodeClient& node, const Arguments& arguments);
void ClearSnapshot(NodeClient& node, const Arguments& arguments);

// stats_verbs.cc
void NetStats(NodeClient& node, const Arguments& arguments);
void CompactionStats(NodeClient& node, const Arguments& arguments);
void ViewBuildStatus(NodeClient& node, const Arguments& arguments);
void ThreadPoolStats(NodeClient& node, const Arguments& arguments);
void TableStats(NodeClient& node, const Arguments& arguments);
void TableHistograms(NodeClient& node, const Arguments& arguments);

// top_partitions.cc
void TopPartitions(NodeClient& node, const Arguments& arguments);

// node_verbs.cc
void Drain(NodeClient& node, const Arguments& arguments);
void EnableBinary(NodeClient& node, const Arguments& arguments);
void DisableBinary(NodeClient& node, const Arguments& arguments);
void StatusBinary(NodeClient& node, const Arguments& arguments);
void StatusGossip(NodeClient& node, const Arguments& arguments);
void SetTraceProbability(NodeClient& node, const Arguments& arguments);
void GetTraceProbability(NodeClient& node, const Arguments& arguments);
void SetLoggingLevel(NodeClient& node, const Arguments& arguments);
void GetLoggingLevels(NodeClient& node, const Arguments& arguments);

// setting_verbs.cc has its own part of the table.
std::vector<Verb> SettingVerbs();

// stream_verbs.cc
void SetStreamThroughput(NodeClient& node, const Arguments& arguments);
void GetStreamThroughput(NodeClient& node, const Arguments& arguments);
void SetInterDcStreamThroughput(NodeClient& node, const Arguments& arguments);
void GetInterDcStreamThroughput(NodeClient& node, const Arguments& arguments);

}  // namespace tholos::cli::nodetool
