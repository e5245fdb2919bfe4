// tholos repair status, pause, resume, limit and scrub: the repair that nodes do by themselves.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cmath>
#include <iostream>
#include <limits>
#include <map>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "cli/json_output.h"
#include "cli/maintenance/repairer.h"
#include "cli/table.h"
#include "cli/table_names.h"

namespace tholos::cli {
namespace {

std::string LocalTimeText(absl::Time time) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S", time, absl::LocalTimeZone());
}

// A table on all nodes together.
struct TableRepairs {
  bool replicated = false;
  int64_t last_pass_seconds = std::numeric_limits<int64_t>::max();
  int64_t horizon_seconds = std::numeric_limits<int64_t>::max();
  uint64_t debt_bytes = 0;
  bool overdue = false;
  bool rows_lost = false;
  std::string incomplete;
  std::string problem;

  void Add(const v1::TableRepairStatus& status, const std::string& node) {
    overdue |= status.overdue();
    // A loss of rows matters more than what another node waits for.
    const bool lost = status.rows_lost();
    rows_lost |= lost;
    if (problem.empty() || lost) problem = status.problem();
    if (!status.incomplete().empty())
      absl::StrAppend(&incomplete, incomplete.empty() ? "" : ", ", node);
    if (!status.replicated()) return;
    replicated = true;
    last_pass_seconds = std::min(last_pass_seconds, status.last_pass_seconds());
    horizon_seconds = std::min(horizon_seconds, status.horizon_seconds());
    debt_bytes += status.debt_bytes();
  }

  std::string TimeText(int64_t seconds) const {
    if (!replicated) return "-";
    if (seconds == 0) return "none";
    return LocalTimeText(absl::FromUnixSeconds(seconds));
  }

  std::string State(bool all_answered) const {
    const std::string state = !incomplete.empty() ? "restoring " + incomplete
                              : overdue           ? "overdue"
                              : !replicated       ? "not replicated"
                              : problem.empty()   ? "ok"
                                                  : "waiting";
    if (state == "ok" && !all_answered) return "unknown: a node did not answer";
    if (rows_lost) return problem;
    return problem.empty() ? state : absl::StrCat(state, ": ", problem);
  }
};

void ShowDroppedHints(const std::map<std::string, RepairNode>& nodes,
                      const std::vector<RepairNeeded>& needs) {
  if (needs.empty()) return;
  std::vector<std::vector<std::string>> rows;
  for (const auto& [need, noted_by] : needs) {
    const auto node = nodes.find(need.host_id());
    rows.push_back({node == nodes.end() ? need.host_id() + " (has left)" : node->second.address,
                    RepairTableText(need), TokenRangeText(need.start(), need.end()),
                    LocalTimeText(absl::FromUnixMicros(need.since_micros())), noted_by.address,
                    need.why()});
  }
  std::ranges::sort(rows);
  std::cout << "\nHints were dropped for these ranges. `tholos repair --dropped-hints` repairs "
               "them now.\n"
            << RenderListing(
                   {{"Lacks writes"}, {"Table"}, {"Range"}, {"Since"}, {"Noted by"}, {"Why"}},
                   rows);
}

void ShowRepairStatus(const GlobalOptions& global) {
  const std::map<std::string, RepairNode> nodes = RepairNodes(global);
  std::map<std::string, TableRepairs> tables;
  std::vector<RepairNeeded> needs;
  const NodeResponses responses = OnEveryNode(
      global, nodes,
      [&](Connection& connection, grpc::ClientContext* context, const RepairNode& node) {
        v1::GetRepairStatusResponse response;
        grpc::Status status = connection.admin().GetRepairStatus(context, {}, &response);
        if (!status.ok()) return status;
        ReportJsonOf("repair", node.address, response);
        for (const v1::TableRepairStatus& table : response.tables())
          tables[table.keyspace() + "." + table.table()].Add(table, node.address);
        grpc::ClientContext second;
        connection.SetDeadline(&second);
        return AddRepairNeeds(connection, &second, node, &needs);
      });
  std::vector<std::vector<std::string>> rows;
  rows.reserve(tables.size());
  for (const auto& [name, table] : tables) {
    rows.push_back({name, table.TimeText(table.last_pass_seconds),
                    table.TimeText(table.horizon_seconds),
                    table.replicated ? FormatBytes(static_cast<double>(table.debt_bytes)) : "-",
                    table.State(responses.all())});
  }
  if (rows.empty()) CheckReport(responses);
  std::cout << (rows.empty()
                    ? "There are no tables.\n"
                    : RenderListing(
                          {{"Table"}, {"Last pass"}, {"Horizon"}, {"Debt", true}, {"State"}},
                          rows));
  ShowDroppedHints(nodes, needs);
  CheckReport(responses);
}

void SetRepairEverywhere(const GlobalOptions& global, const v1::SetRepairRequest& request) {
  const NodeResponses responses = OnEveryNode(
      global, RepairNodes(global),
      [&request](Connection& connection, grpc::ClientContext* context, const RepairNode&) {
        v1::SetRepairResponse response;
        return connection.admin().SetRepair(context, request, &response);
      });
  if (responses.answered == 0) Fail("no node has confirmed the setting");
  if (!responses.all()) Fail("the setting has changed only on the nodes that answered");
}

void ConfirmDisks(const GlobalOptions& global) {
  v1::SetRepairRequest request;
  request.set_confirm_disk(true);
  const NodeResponses responses = OnEveryNode(
      global, RepairNodes(global),
      [&request](Connection& connection, grpc::ClientContext* context, const RepairNode& node) {
        v1::SetRepairResponse response;
        grpc::Status status = connection.admin().SetRepair(context, request, &response);
        if (status.ok()) std::cout << "The disk of " << node.address << " is confirmed.\n";
        return status;
      });
  if (responses.answered == 0 || responses.failed > 0)
    Fail("not all nodes that are up have taken the confirmation");
}

void ScrubTable(const GlobalOptions& global, const std::string& name, bool discard) {
  if (name.empty()) Fail("the name is empty");
  Connection connection(global);
  bool intact = true;
  for (const NamedTable& table : ResolveTables(connection, name)) {
    auto request = table.As<v1::ScrubRequest>();
    request.set_action(discard ? v1::ScrubRequest::DISCARD : v1::ScrubRequest::HEAL);
    grpc::ClientContext context;
    v1::ScrubResponse response;
    const grpc::Status status = connection.admin().Scrub(&context, request, &response);
    if (!status.ok()) Fail(connection.Explain(status));
    ReportJsonOf("scrub", table.ToString(), response);
    if (response.findings().empty()) std::cout << table.ToString() << ": no damage\n";
    intact &= PrintScrub(table.ToString(), response);
  }
  if (!intact) Fail("damage is left. Restore a backup, or give the rows up with --discard");
}

}  // namespace

void AddRepairControl(CLI::App& repair, GlobalOptions& global) {
  repair
      .add_subcommand("status",
                      "Shows how far each table is repaired, and the ranges that have lost hints")
      ->callback([&global] { ShowRepairStatus(global); });
  for (const bool paused : {true, false}) {
    repair
        .add_subcommand(paused ? "pause" : "resume",
                        paused ? "Pauses scheduled repair on all nodes, until they restart"
                               : "Resumes scheduled repair")
        ->callback([&global, paused] {
          v1::SetRepairRequest request;
          request.set_paused(paused);
          SetRepairEverywhere(global, request);
          std::cout << (paused ? "Scheduled repair is paused.\n"
                               : "Scheduled repair has resumed.\n");
        });
  }

  repair
      .add_subcommand("confirm-disks",
                      "Lets lightweight transactions go on after a power cut. Only if no node that "
                      "is up was put back to an earlier copy of its disk")
      ->callback([&global] { ConfirmDisks(global); });

  const auto mib = std::make_shared<double>();
  CLI::App* const limit =
      repair.add_subcommand("limit", "Limits scheduled repair on all nodes, until they restart");
  limit->add_option("rate", *mib, "MiB per second that each replica reads; 0: no limit")
      ->required()
      ->check(CLI::Range(0.0, 1e6));
  limit->callback([&global, mib] {
    if (std::isnan(*mib)) Fail("the rate must be a number");
    v1::SetRepairRequest request;
    request.set_bytes_per_second(static_cast<uint64_t>(*mib * 1024 * 1024));
    SetRepairEverywhere(global, request);
    std::cout << "The limit is set.\n";
  });

  const auto table = std::make_shared<std::string>();
  const auto discard = std::make_shared<bool>();
  CLI::App* const scrub = repair.add_subcommand(
      "scrub", "Checks a table's SSTables on this node now, and heals damage");
  scrub->add_option("table", *table, "KEYSPACE or KEYSPACE.TABLE")->required();
  scrub->add_flag("--discard", *discard, "Also discards unreadable rows that no other replica has");
  scrub->callback([&global, table, discard] { ScrubTable(global, *table, *discard); });
}

}  // namespace tholos::cli
