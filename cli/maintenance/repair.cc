// tholos repair: of tables, of ranges, or of what has lost hints.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cmath>
#include <iostream>
#include <map>
#include <tuple>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cli/connection.h"
#include "cli/interrupt.h"
#include "cli/maintenance/repairer.h"
#include "cli/options.h"
#include "cli/table.h"
#include "cli/table_names.h"

namespace tholos::cli {
namespace {

namespace pb = ::tholos::v1;

struct RepairOptions {
  std::string table;  // KEYSPACE.TABLE
  std::string range;  // START:END
  bool dropped_hints = false;
  bool incremental = false;
  bool preview = false;
  double rate_mib = kRepairMibPerSecond;
};

void RunAndPrint(RangeRepairer& repairer, const RepairOptions& options,
                 pb::RepairRangeRequest request) {
  request.set_incremental(options.incremental);
  request.set_preview(options.preview);
  const RepairTotals totals = repairer.Run(request);
  std::cout << request.keyspace() << "." << request.table() << " "
            << TokenRangeText(request.start(), request.end()) << ": "
            << FormatCount(totals.partitions)
            << (totals.partitions == 1 ? " partition, " : " partitions, ")
            << FormatCount(totals.rows) << (totals.rows == 1 ? " row; " : " rows; ")
            << FormatCount(totals.repaired) << (options.preview ? " to repair" : " repaired")
            << std::endl;
}

std::vector<pb::RepairRangeRequest> RequestsFor(const GlobalOptions& global,
                                                const std::string& name) {
  Connection connection(global);
  std::vector<pb::RepairRangeRequest> requests;
  for (const NamedTable& table : ResolveTables(connection, name))
    requests.push_back(table.As<pb::RepairRangeRequest>());
  return requests;
}

void RepairNeeds(const GlobalOptions& global, const RepairOptions& options) {
  const auto nodes = RepairNodes(global);
  // Several nodes may have noted the same.
  std::map<std::tuple<std::string, std::string, int64_t, int64_t>, std::vector<RepairNeeded>>
      by_range;
  NodeResponses responses;
  for (const RepairNeeded& each : ListRepairNeeds(global, nodes, &responses)) {
    by_range[{each.need.host_id(), each.need.table_id(), each.need.start(), each.need.end()}]
        .push_back(each);
  }
  std::cout << (by_range.empty() ? "Nothing was compared: no range is known to have lost hints."
                                 : "Only the ranges that have lost hints are compared.")
            << " To compare all data, run `tholos repair` without this option.\n";
  RangeRepairer repairer(global, options.rate_mib);
  bool cleared = true;
  for (const auto& [range, needs] : by_range) {
    const pb::RepairNeed& need = needs[0].need;
    std::vector<pb::RepairRangeRequest> requests;
    if (need.table_id().empty()) {
      requests = RequestsFor(global, "*");
    } else if (!need.table().empty()) {
      requests.emplace_back();
      requests.back().set_keyspace(need.keyspace());
      requests.back().set_table(need.table());
    }
    for (pb::RepairRangeRequest& request : requests) {
      request.set_start(need.start());
      request.set_end(need.end());
      request.set_host_id(need.host_id());
      RunAndPrint(repairer, options, request);
    }
    cleared &= options.preview || ClearRepairNeeds(global, needs);
  }
  if (!cleared) Fail("run it again for what still needs repair");
  if (!responses.all())
    Fail("the hints that those nodes have dropped are not known: run it again when they answer");
}

void RepairTable(const GlobalOptions& global, const RepairOptions& options,
                 pb::RepairRangeRequest request) {
  if (!options.range.empty()) {
    const std::vector<std::string> ends = absl::StrSplit(options.range, ':');
    int64_t start = 0, end = 0;
    if (ends.size() != 2 || !absl::SimpleAtoi(ends[0], &start) ||
        !absl::SimpleAtoi(ends[1], &end) || start >= end)
      Fail("'" + options.range + "' is not START:END, two tokens in their order");
    request.set_start(start);
    request.set_end(end);
  }
  // What is noted from here on is not cleared.
  std::vector<RepairNeeded> needs = ListRepairNeeds(global, RepairNodes(global));
  std::erase_if(needs, [&](const RepairNeeded& each) { return !Covers(request, each.need); });
  RangeRepairer repairer(global, options.rate_mib);
  RunAndPrint(repairer, options, request);
  if (!options.preview && !ClearRepairNeeds(global, needs))
    Fail("run it again for what still needs repair");
}

void Repair(const GlobalOptions& global, const RepairOptions& options) {
  if (options.dropped_hints && !options.table.empty())
    Fail("--dropped-hints takes no keyspace or table");
  if (options.table.empty() && !options.range.empty()) Fail("--range needs a keyspace or a table");
  if (std::isnan(options.rate_mib)) Fail("--rate takes a number");
  CatchInterrupts();
  if (options.dropped_hints) return RepairNeeds(global, options);
  for (const auto& request : RequestsFor(global, options.table))
    RepairTable(global, options, request);
}

}  // namespace

void AddRepair(CLI::App& app, GlobalOptions& global) {
  auto options = std::make_shared<RepairOptions>();
  CLI::App* repair = app.add_subcommand(
      "repair", "Runs a full repair on all replicas now, or controls scheduled repair");
  repair->add_option("table", options->table, "KEYSPACE or KEYSPACE.TABLE; default: all tables");
  repair->add_flag("--incremental", options->incremental,
                   "Compares only what was written since the last repair");
  repair->add_flag("--full")
      ->description("Compares all data, which is the default")
      ->excludes("--incremental");
  repair->add_flag("--preview", options->preview, "Counts the differences and changes nothing");
  repair
      ->add_flag("--dropped-hints", options->dropped_hints,
                 "Repairs only the ranges whose hints were dropped")
      ->excludes("--full");
  repair->add_option("--range", options->range, "Token range START:END; default: the whole ring");
  repair
      ->add_option("--rate", options->rate_mib,
                   "MiB per second that each replica reads; 0: no limit")
      ->check(CLI::Range(0.0, 1e6))
      ->capture_default_str();
  AddRepairControl(*repair, global);
  repair->require_subcommand(0, 1);
  for (CLI::App* const command : repair->get_subcommands(nullptr)) {
    for (const char* const name :
         {"table", "--dropped-hints", "--incremental", "--preview", "--range", "--rate"})
      command->excludes(repair->get_option(name));
  }
  repair->callback([&global, options, repair] {
    if (repair->get_subcommands().empty()) Repair(global, *options);
  });
}

}  // namespace tholos::cli
