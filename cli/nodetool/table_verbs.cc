// Verbs that work on tables.
#include <CLI/Error.hpp>
#include <algorithm>
#include <iostream>
#include <map>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "base/byte_words.h"
#include "cli/interrupt.h"
#include "cli/maintenance/repairer.h"
#include "cli/nodetool/repair_scope.h"
#include "cli/nodetool/tables.h"
#include "cli/nodetool/verbs.h"
#include "data/schema/views.h"

namespace tholos::cli::nodetool {
namespace {

template <typename Request>
Request RequestFor(const TableName& table) {
  Request request;
  request.set_keyspace(table.keyspace);
  request.set_table(table.table);
  return request;
}

std::vector<TableName> Tables(NodeClient& node, const Arguments& arguments) {
  return TablesOf(SchemaForNames(node, !arguments.positional.empty()), arguments.positional);
}

void SetAutoCompaction(NodeClient& node, const Arguments& arguments, bool enabled) {
  // Also of those that nodes made for themselves, if none is named.
  std::vector<TableName> tables = {{}};
  if (!arguments.positional.empty()) tables = Tables(node, arguments);
  for (const TableName& table : tables) {
    auto request = RequestFor<pb::SetAutoCompactionRequest>(table);
    request.set_enabled(enabled);
    node.Call(&pb::Admin::Stub::SetAutoCompaction, request);
  }
}

void Say(const std::string& line) {
  const absl::Time now = absl::Now();
  std::cout << absl::FormatTime("[%Y-%m-%d %H:%M:%S", now, absl::LocalTimeZone())
            << absl::StrFormat(",%03d] ", absl::ToUnixMillis(now) % 1000) << line << std::endl;
}

void RepairTables(NodeClient& node, const std::vector<TableName>& tables,
                  const std::vector<pb::RepairRangeRequest>& ranges, bool preview) {
  // What is noted from here on is not taken off the list.
  const std::vector<RepairNeeded> needs =
      ListRepairNeeds(node.options(), RepairNodes(node.options()));
  RangeRepairer repairer(node.options(), kRepairMibPerSecond);
  std::vector<RepairNeeded> covered;
  for (const TableName& table : tables) {
    RepairTotals totals;
    for (pb::RepairRangeRequest request : ranges) {
      request.set_keyspace(table.keyspace);
      request.set_table(table.table);
      request.set_preview(preview);
      const RepairTotals part = repairer.Run(request);
      totals.partitions += part.partitions;
      totals.repaired += part.repaired;
      std::copy_if(needs.begin(), needs.end(), std::back_inserter(covered),
                   [&](const RepairNeeded& each) { return Covers(request, each.need); });
    }
    Say(absl::StrCat(preview ? "Compared " : "Repaired ", table.keyspace, ".", table.table, ": ",
                     totals.partitions, " partitions were read, ", totals.repaired,
                     preview ? " differ" : " repaired"));
  }
  if (!preview && !ClearRepairNeeds(node.options(), covered))
    throw Failure(2, "error: run it again for what still needs repair");
}

void ScrubTables(NodeClient& node, const Arguments& arguments, pb::ScrubRequest::Action action) {
  bool whole = true;
  for (const TableName& table : Tables(node, arguments)) {
    auto request = RequestFor<pb::ScrubRequest>(table);
    request.set_action(action);
    whole &= PrintScrub(table.keyspace + "." + table.table,
                        node.CallLong(&pb::Admin::Stub::Scrub, request));
  }
  if (!whole) throw Failure(2, "error: damaged SSTables were found");
}

}  // namespace

void Flush(NodeClient& node, const Arguments& arguments) {
  std::vector<TableName> tables = {{}};  // all there are
  if (!arguments.positional.empty()) tables = Tables(node, arguments);
  for (const TableName& table : tables)
    node.CallLong(&pb::Admin::Stub::Flush, RequestFor<pb::FlushRequest>(table));
}

void Compact(NodeClient& node, const Arguments& arguments) {
  for (const TableName& table : Tables(node, arguments))
    node.CallLong(&pb::Admin::Stub::Compact, RequestFor<pb::CompactRequest>(table));
}

void Cleanup(NodeClient& node, const Arguments& arguments) {
  uint64_t freed = 0;
  bool pending = false;
  for (const TableName& table : Tables(node, arguments)) {
    const auto response =
        node.CallLong(&pb::Admin::Stub::Cleanup, RequestFor<pb::CleanupRequest>(table));
    freed += response.freed_bytes();
    pending |= response.pending();
  }
  if (freed > 0) std::cout << "Removed about " << base::ShowBytes(freed) << " from the SSTables.\n";
  if (pending)
    std::cout << "A ring change has not ended yet. The node cleans up by itself afterwards.\n";
  if (freed == 0 && !pending)
    std::cout
        << "Nothing to do: nodes remove by themselves what does not belong to them any more.\n";
}

void Scrub(NodeClient& node, const Arguments& arguments) {
  ScrubTables(node, arguments,
              arguments.Has("-s") ? pb::ScrubRequest::DISCARD : pb::ScrubRequest::HEAL);
}

void Verify(NodeClient& node, const Arguments& arguments) {
  ScrubTables(node, arguments, pb::ScrubRequest::REPORT);
}

void EnableAutoCompaction(NodeClient& node, const Arguments& arguments) {
  SetAutoCompaction(node, arguments, true);
}
void DisableAutoCompaction(NodeClient& node, const Arguments& arguments) {
  SetAutoCompaction(node, arguments, false);
}

void StatusAutoCompaction(NodeClient& node, const Arguments& arguments) {
  const std::vector<TableName> wanted = Tables(node, arguments);
  const auto is_wanted = [&wanted](const pb::TableStats& table) {
    return std::any_of(wanted.begin(), wanted.end(), [&table](const TableName& each) {
      return each.keyspace == table.keyspace() &&
             (each.table == table.table() || data::EntriesName(each.table) == table.table());
    });
  };
  bool any = false, all = true;
  for (const auto answer = node.Call(&pb::Admin::Stub::GetTableStats);
       const pb::TableStats& table : answer.tables()) {
    if (!is_wanted(table)) continue;
    any |= table.auto_compaction();
    all &= table.auto_compaction();
    if (!arguments.Has("-a")) continue;
    std::cout << table.keyspace() << " " << table.table() << " "
              << (table.auto_compaction() ? "running\n" : "not running\n");
  }
  if (!arguments.Has("-a"))
    std::cout << (all ? "running\n" : any ? "partially running\n" : "not running\n");
}

void Repair(NodeClient& node, const Arguments& arguments) {
  std::map<std::string, std::vector<TableName>> keyspaces;
  for (const TableName& table : Tables(node, arguments)) keyspaces[table.keyspace].push_back(table);
  CatchInterrupts();
  int number = 0;
  for (const auto& [keyspace, tables] : keyspaces) {
    pb::GetRingRequest request;
    request.set_keyspace(keyspace);
    const pb::GetRingResponse ring = keyspace == kLocalKeyspace
                                         ? pb::GetRingResponse()
                                         : node.Call(&pb::Admin::Stub::GetRing, request);
    const auto ranges =
        RangesToRepair(node.Call(&pb::Admin::Stub::GetNode).host_id(), arguments, ring);
    const auto& entries = ring.entries();
    if (std::all_of(entries.begin(), entries.end(),
                    [](const auto& entry) { return entry.replicas_size() <= 1; })) {
      Say(absl::StrCat("Replication factor is 1. No repair is needed for keyspace '", keyspace,
                       "'"));
      continue;
    }
    const std::string command = absl::StrCat("command #", ++number);
    const absl::Time began = absl::Now();
    Say(absl::StrCat("Starting repair ", command, ", repairing keyspace ", keyspace));
    try {
      RepairTables(node, tables, ranges, arguments.Has("-prv") || arguments.Has("-vd"));
    } catch (const CLI::RuntimeError&) {  // the reason was printed
      Say(absl::StrCat("Repair ", command, " failed"));
      throw Failure(2, "error: Repair job has failed");
    }
    Say("Repair completed successfully");
    Say(absl::StrCat("Repair ", command, " finished in ", absl::ToInt64Seconds(absl::Now() - began),
                     " seconds"));
  }
}

}  // namespace tholos::cli::nodetool
