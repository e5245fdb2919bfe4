#include "cli/ring/restarts.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "cli/connection.h"
#include "cli/json_output.h"
#include "cli/ring/stop_options.h"
#include "cli/ring/stop_text.h"
#include "cli/table.h"

namespace tholos::cli {
namespace {

struct CanStopOptions {
  StopOptions stop;
  bool wait = false;
  double timeout_seconds = 600;
  bool reserve = false;
  uint32_t lease_seconds = 600;
  bool release = false;
};

// Only a yes leads to the call that reserves, because each of those is in the audit log.
grpc::Status AskCanStop(Connection& connection, const CanStopOptions& options,
                        v1::StopCheck* check) {
  v1::ReserveStopRequest request;
  *request.mutable_check() = options.stop.Request();
  request.set_seconds(options.lease_seconds);
  grpc::ClientContext asking;
  connection.SetDeadline(&asking);
  asking.set_wait_for_ready(options.wait);
  grpc::Status status = connection.admin().GetStopCheck(&asking, request.check(), check);
  if (status.ok() && options.reserve && check->can_stop() && check->reserved().empty()) {
    grpc::ClientContext reserving;
    connection.SetDeadline(&reserving);
    status = connection.admin().ReserveStop(&reserving, request, check);
  }
  return status;
}

void ReleaseStop(const GlobalOptions& global) {
  Connection connection(global);
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  v1::ReleaseStopResponse response;
  const grpc::Status status = connection.admin().ReleaseStop(&context, {}, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  std::cout << "No stop is reserved any more.\n";
}

void CanStop(const GlobalOptions& global, const CanStopOptions& options) {
  Connection connection(global);
  const absl::Time give_up = absl::Now() + absl::Seconds(options.timeout_seconds);
  std::string shown;
  while (true) {
    v1::StopCheck check;
    const grpc::Status status = AskCanStop(connection, options, &check);
    const bool is_yes = options.reserve ? check.granted() : check.can_stop();
    const bool may_change = status.ok() ? !is_yes
                                        : status.error_code() == grpc::UNAVAILABLE ||
                                              status.error_code() == grpc::DEADLINE_EXCEEDED;
    std::string text = status.ok() ? StopCheckText(check) : connection.Explain(status) + "\n";
    if (status.ok() && check.can_stop() && !is_yes) text = ReservationText(check);
    if (!options.wait || !may_change || absl::Now() >= give_up) {
      if (!status.ok()) Fail(connection.Explain(status));
      ReportJson("check", check);
      std::cout << text << std::flush;
      if (check.granted())
        std::cout << "The stop is reserved until the nodes are back, for at most "
                  << options.lease_seconds << " s.\n";
      if (is_yes) return;
      ReportJson("error", JsonText("the stop is not safe: see check"));
      throw CLI::RuntimeError(1);
    }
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
  options->stop.AddTo(*command);
  command->add_flag("--wait", options->wait, "Waits until the answer is yes");
  command->add_option("--timeout", options->timeout_seconds, "Seconds to wait")
      ->check(CLI::Range(0.001, 1e7))
      ->needs("--wait")
      ->capture_default_str();
  command->add_flag(
      "--reserve", options->reserve,
      "Takes the lease for this stop, so that no other is reserved until the nodes are back");
  command->add_option("--for", options->lease_seconds, "Seconds after which that lease ends anyway")
      ->check(CLI::Range(1.0, StopOptions::kLeaseSecondsMax))
      ->needs("--reserve")
      ->capture_default_str();
  command
      ->add_flag("--release", options->release,
                 "Only ends the lease of a stop that will not happen")
      ->excludes("--reserve", "--wait", "nodes", "--rack", "--datacenter");
  command->callback(
      [&global, options] { options->release ? ReleaseStop(global) : CanStop(global, *options); });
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
