#include "cli/ring/restarts.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "cli/connection.h"
#include "cli/json_output.h"
#include "cli/ring/stop_text.h"
#include "cli/table.h"

namespace tholos::cli {
namespace {

struct CanStopOptions {
  std::vector<std::string> nodes;
  std::string rack;
  std::string datacenter;
  std::vector<std::string> levels;
  std::vector<std::string> ignored;
  bool wait = false;
  double timeout_seconds = 600;
};

void CanStop(const GlobalOptions& global, const CanStopOptions& options) {
  v1::GetStopCheckRequest request;
  request.mutable_nodes()->Assign(options.nodes.begin(), options.nodes.end());
  request.set_rack(options.rack);
  request.set_datacenter(options.datacenter);
  request.mutable_levels()->Assign(options.levels.begin(), options.levels.end());
  request.mutable_ignored_keyspaces()->Assign(options.ignored.begin(), options.ignored.end());
  Connection connection(global);
  const absl::Time give_up = absl::Now() + absl::Seconds(options.timeout_seconds);
  std::string shown;
  while (true) {
    grpc::ClientContext context;
    connection.SetDeadline(&context);
    context.set_wait_for_ready(options.wait);
    v1::StopCheck check;
    const grpc::Status status = connection.admin().GetStopCheck(&context, request, &check);
    const bool may_change = status.ok() ? !check.can_stop()
                                        : status.error_code() == grpc::UNAVAILABLE ||
                                              status.error_code() == grpc::DEADLINE_EXCEEDED;
    if (!options.wait || !may_change || absl::Now() >= give_up) {
      if (!status.ok()) Fail(connection.Explain(status));
      ReportJson("check", check);
      std::cout << StopCheckText(check) << std::flush;
      if (check.can_stop()) return;
      ReportJson("error", JsonText("the stop is not safe: see check"));
      throw CLI::RuntimeError(1);
    }
    const std::string text = status.ok() ? StopCheckText(check) : connection.Explain(status) + "\n";
    if (std::exchange(shown, text) != text) std::cerr << "Waiting: " << text;
    absl::SleepFor(absl::Seconds(1));
  }
}

void PrintUpgrade(const v1::Upgrade& upgrade) {
  std::vector<std::vector<std::string>> rows;
  bool is_held = false;
  bool is_unfinished = false;
  bool is_complete = true;
  for (const auto& node : upgrade.nodes()) {
    rows.push_back({node.address(), node.release(), absl::StrCat(node.known_level()),
                    node.holds() ? "yes" : "no"});
    if (!node.responded()) rows.back()[2] = rows.back()[3] = "?";
    is_complete &= node.responded();
    is_held |= node.holds();
    is_unfinished |= node.known_level() > upgrade.level();
  }
  std::ranges::sort(rows);
  std::cout << RenderListing({{"Address"}, {"Version"}, {"Knows level", true}, {"Holds"}}, rows)
            << "Format level " << upgrade.level() << " is in force. ";
  if (is_held && is_unfinished) {
    std::cout << "It is held, so nodes can go back until `tholos upgrade finalize`.\n";
  } else if (is_unfinished) {
    std::cout << (is_complete ? "It is not held, unless by a node that has gone back, and rises"
                              : "Unless a node that is down holds it, it rises")
              << " when the last node is upgraded.\n";
  } else {
    std::cout << "Nodes cannot go back to a release of a lower level."
              << (is_held ? " The hold applies to the next upgrade.\n" : "\n");
  }
}

template <typename Request>
void CallUpgrade(const GlobalOptions& global,
                 grpc::Status (v1::Admin::Stub::*method)(grpc::ClientContext*, const Request&,
                                                         v1::Upgrade*)) {
  GlobalOptions patient = global;
  patient.timeout_seconds = std::max(global.timeout_seconds, 30.0);
  Connection connection(patient);
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  v1::Upgrade upgrade;
  const grpc::Status status = (connection.admin().*method)(&context, Request(), &upgrade);
  if (!status.ok()) Fail(connection.Explain(status));
  ReportJson("upgrade", upgrade);
  PrintUpgrade(upgrade);
}

}  // namespace

void AddCanStop(CLI::App& app, GlobalOptions& global) {
  auto options = std::make_shared<CanStopOptions>();
  CLI::App* command = app.add_subcommand(
      "can-stop", "Says whether nodes can stop now without failing requests; exits with 1 if not");
  command->add_option("nodes", options->nodes,
                      "Addresses or host ids; default: the node of --host");
  command->add_option("--rack", options->rack, "All nodes of this rack");
  command->add_option("--datacenter", options->datacenter,
                      "The rack's datacenter, or without --rack all of its nodes");
  command
      ->add_option(
          "--level", options->levels,
          "Consistency levels that must keep working; default: ONE,QUORUM,LOCAL_ONE,LOCAL_QUORUM")
      ->delimiter(',')
      ->allow_extra_args(false);
  command->add_option("--ignore", options->ignored, "Keyspaces that may become unavailable")
      ->delimiter(',')
      ->allow_extra_args(false);
  command->add_flag("--wait", options->wait, "Waits until the answer is yes");
  command->add_option("--timeout", options->timeout_seconds, "Seconds to wait")
      ->check(CLI::Range(0.001, 1e7))
      ->needs("--wait")
      ->capture_default_str();
  command->callback([&global, options] { CanStop(global, *options); });
}

void AddUpgrade(CLI::App& app, GlobalOptions& global) {
  CLI::App* upgrade = app.add_subcommand(
      "upgrade",
      "Shows the format level, and whether nodes can still go back to the previous release");
  upgrade->require_subcommand(0, 1);
  upgrade
      ->add_subcommand("hold",
                       "Keeps the format level from rising, so that upgraded nodes can go back")
      ->callback([&global] { CallUpgrade(global, &v1::Admin::Stub::HoldUpgrade); });
  upgrade
      ->add_subcommand("finalize",
                       "Ends the hold and raises the format level; there is no way back afterwards")
      ->callback([&global] { CallUpgrade(global, &v1::Admin::Stub::FinalizeUpgrade); });
  upgrade->callback([upgrade, &global] {
    if (upgrade->get_subcommands().empty()) CallUpgrade(global, &v1::Admin::Stub::GetUpgrade);
  });
}

}  // namespace tholos::cli
