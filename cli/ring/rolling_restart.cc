#include "cli/ring/rolling_restart.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <map>
#include <optional>
#include <tuple>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "cli/connection.h"
#include "cli/json_output.h"
#include "cli/ring/stop_options.h"
#include "cli/ring/stop_text.h"

namespace tholos::cli {
namespace {

constexpr absl::Duration kRestartPoll = absl::Milliseconds(500);
// An obstacle that waiting cannot remove must have lasted so long, because the voters of a new cluster come one by one.
constexpr absl::Duration kObstacleLasting = absl::Seconds(5);

struct RestartOptions {
  StopOptions stop;
  bool cluster = false;
  bool resume = false;
  bool allow_outage = false;
  uint32_t timeout_seconds = 600;
};

class RollingRestart {
 public:
  RollingRestart(const GlobalOptions& global, const RestartOptions& options)
      : global_(global), options_(options) {}

  void Run() {
    const std::vector<v1::NodeStatus> nodes = Choose();
    if (nodes.empty()) std::cout << "No restart is unfinished.\n";
    for (const v1::NodeStatus& node : nodes) CheckFirst(node);
    std::vector<std::string> restarted;
    ReportJson("restarted", JsonArray(restarted));
    for (const v1::NodeStatus& node : nodes) {
      const std::string name =
          absl::StrCat("[", restarted.size() + 1, "/", nodes.size(), "] ", node.address());
      AwaitTurn(node, name);
      const absl::Time began = absl::Now();
      AwaitReturn(node);
      planned_.erase(node.host_id());
      restarted.push_back(JsonText(node.address()));
      ReportJson("restarted", JsonArray(restarted));
      std::cout << name << " is ready again after "
                << absl::FormatDuration(absl::Ceil(absl::Now() - began, absl::Seconds(1))) << ".\n"
                << std::flush;
    }
  }

 private:
  // Nothing, with the reason in `waits_for_`, if a later try may succeed. Each call has its own connection, because the node of --host
  // restarts too.
  template <typename Request, typename Response>
  std::optional<Response> Call(grpc::Status (v1::Admin::Stub::*method)(grpc::ClientContext*,
                                                                       const Request&, Response*),
                               const Request& request) {
    Connection connection(global_);
    grpc::ClientContext context;
    connection.SetDeadline(&context);
    Response response;
    const grpc::Status status = (connection.admin().*method)(&context, request, &response);
    if (status.ok()) return response;
    waits_for_ = connection.Explain(status) + "\n";
    const grpc::StatusCode code = status.error_code();
    if (code != grpc::UNAVAILABLE && code != grpc::DEADLINE_EXCEEDED && code != grpc::CANCELLED &&
        code != grpc::RESOURCE_EXHAUSTED)
      Fail(connection.Explain(status) +
           (has_begun_ ? ". To go on, repeat the options with `tholos restart --resume`" : ""));
    return std::nullopt;
  }

  // Repeats `step` until it returns true. It may move the deadline.
  void Await(absl::Duration patience, const std::string& failure, auto step) {
    const absl::Time began = absl::Now();
    give_up_ = began + patience;
    obstacle_since_ = absl::InfiniteFuture();
    for (std::string shown; !step(); absl::SleepFor(kRestartPoll)) {
      if (absl::Now() >= give_up_)
        Fail(absl::StrCat(failure, absl::StripTrailingAsciiWhitespace(waits_for_)));
      if (absl::Now() - began >= 2 * kObstacleLasting &&
          std::exchange(shown, waits_for_) != waits_for_)
        std::cerr << "Waiting: " << waits_for_;
    }
  }

  absl::Duration timeout() const { return absl::Seconds(options_.timeout_seconds); }

  std::vector<v1::NodeStatus> Choose() {
    std::optional<v1::GetStatusResponse> status;
    std::optional<v1::StopCheck> named;
    Await(global_.timeout(), "", [&] {
      named = Call(&v1::Admin::Stub::GetStopCheck, options_.stop.Request());
      if (named.has_value()) status = Call(&v1::Admin::Stub::GetStatus, v1::GetStatusRequest());
      return status.has_value();
    });
    std::vector<v1::NodeStatus> nodes;
    for (const v1::NodeStatus& node : status->nodes()) {
      const bool is_named = std::ranges::count(named->nodes(), node.address()) > 0;
      if (!(options_.resume ? node.restart_planned() : options_.cluster || is_named)) continue;
      nodes.push_back(node);
      if (node.generation() != 0) planned_[node.host_id()] = node.generation();
    }
    std::ranges::sort(nodes, {}, [](const v1::NodeStatus& node) {
      return std::tuple(node.datacenter(), node.rack(), node.address());
    });
    return nodes;
  }

  v1::GetStopCheckRequest CheckOf(const v1::NodeStatus& node) const {
    StopOptions one{.nodes = {node.host_id()},
                    .levels = options_.stop.levels,
                    .ignored = options_.stop.ignored};
    return one.Request();
  }

  // Whether the answer is no for a reason that waiting cannot remove. It ends the command if that has lasted.
  bool HasObstacle(const v1::StopCheck& check) {
    const bool is_outage =
        !check.can_stop() && check.unavailable().empty() && !options_.allow_outage;
    const bool has_obstacle = is_outage || !check.cannot_start().empty();
    waits_for_ = StopCheckText(check);
    obstacle_since_ =
        has_obstacle ? std::min(obstacle_since_, absl::Now()) : absl::InfiniteFuture();
    if (absl::Now() - obstacle_since_ < kObstacleLasting) return has_obstacle;
    Fail(absl::StrCat(waits_for_,
                      check.cannot_start().empty()
                          ? "To restart although requests fail meanwhile, add --allow-outage."
                          : "Correct that, and run the command again."));
  }

  void CheckFirst(const v1::NodeStatus& node) {
    Await(timeout(), "no node was restarted: ", [&] {
      const auto check = Call(&v1::Admin::Stub::GetStopCheck, CheckOf(node));
      return check.has_value() && !HasObstacle(*check);
    });
  }

  std::optional<v1::NodeStatus> StatusOf(const v1::NodeStatus& node, bool readiness) {
    v1::GetStatusRequest request;
    request.set_readiness(readiness);
    const auto status = Call(&v1::Admin::Stub::GetStatus, request);
    if (!status.has_value()) return std::nullopt;
    const auto found = std::ranges::find(status->nodes(), node.host_id(), &v1::NodeStatus::host_id);
    if (found == status->nodes().end())
      Fail(absl::StrCat("node ", node.address(),
                        " has left the cluster. To go on, run `tholos restart --resume`"));
    waits_for_ = absl::StrCat("Node ", node.address(), " is down.\n");
    if (found->up()) planned_.try_emplace(node.host_id(), found->generation());
    return *found;
  }

  bool HasRestarted(const v1::NodeStatus& now) const {
    return planned_.contains(now.host_id()) && now.generation() > planned_.at(now.host_id());
  }

  // Only a yes leads to the call that reserves, because each of those is in the audit log.
  bool TryToReserve(const v1::NodeStatus& node) {
    v1::ReserveStopRequest request;
    *request.mutable_check() = CheckOf(node);
    auto check = Call(&v1::Admin::Stub::GetStopCheck, request.check());
    if (!check.has_value() || HasObstacle(*check)) return false;
    if (!check->reserved().empty()) {
      waits_for_ = ReservationText(*check);
      // Other commands are making progress.
      if (std::exchange(last_reserved_, check->reserved(0)) != check->reserved(0))
        give_up_ = absl::Now() + timeout();
      return false;
    }
    if (!check->can_stop() && !check->unavailable().empty()) return false;
    request.set_seconds(options_.timeout_seconds);
    request.set_allow_outage(options_.allow_outage);
    request.set_restart(true);
    request.mutable_planned()->insert(planned_.begin(), planned_.end());
    check = Call(&v1::Admin::Stub::ReserveStop, request);
    return check.has_value() && check->granted();
  }

  void AwaitTurn(const v1::NodeStatus& node, const std::string& name) {
    Await(timeout(),
          absl::StrCat("node ", node.address(),
                       " was not restarted, nor any after it. To go on later, run the command "
                       "again, or `tholos restart --resume` if it has restarted other nodes. "),
          [&] {
            const auto now = StatusOf(node, /*readiness=*/false);
            return now.has_value() && (HasRestarted(*now) || (now->up() && TryToReserve(node)));
          });
    has_begun_ = true;
    std::cout << name << " restarts.\n" << std::flush;
  }

  void AwaitReturn(const v1::NodeStatus& node) {
    Await(timeout(),
          absl::StrCat("node ", node.address(), " is not back after ", options_.timeout_seconds,
                       " s, so no further node was restarted. Read its log, start it, and run "
                       "`tholos restart --resume`. "),
          [&] {
            const auto now = StatusOf(node, /*readiness=*/true);
            if (!now.has_value() || !now->up()) return false;
            const std::string why = !HasRestarted(*now) ? "it has not stopped yet"
                                    : now->readiness() != v1::NodeStatus::READY
                                        ? now->not_ready_because()
                                    : now->stop_reserved() ? "its lease has not ended yet"
                                                           : "";
            waits_for_ = absl::StrCat("Node ", node.address(), ": ", why, ".\n");
            return why.empty();
          });
  }

  const GlobalOptions& global_;
  const RestartOptions& options_;
  std::map<std::string, int64_t>
      planned_;            // generations by host id, of the nodes that are not back yet
  std::string waits_for_;  // whole lines
  std::string last_reserved_;
  bool has_begun_ = false;
  absl::Time give_up_;
  absl::Time obstacle_since_;
};

}  // namespace

void AddRestart(CLI::App& app, GlobalOptions& global) {
  auto options = std::make_shared<RestartOptions>();
  CLI::App* command = app.add_subcommand(
      "restart", "Restarts nodes one at a time, each when the others can do without it");
  options->stop.AddTo(*command);
  command->add_flag("--cluster", options->cluster, "All nodes")
      ->excludes("nodes", "--rack", "--datacenter");
  command
      ->add_flag("--resume", options->resume,
                 "The nodes that earlier restarts have not reached; repeat their other options")
      ->excludes("nodes", "--rack", "--datacenter", "--cluster");
  command->add_flag("--allow-outage", options->allow_outage,
                    "Also if requests fail meanwhile, as with fewer than three nodes or replicas; "
                    "all other nodes must still be ready");
  command
      ->add_option("--timeout", options->timeout_seconds,
                   "Seconds to wait for a node's turn, and for its return")
      ->check(CLI::Range(1.0, StopOptions::kLeaseSecondsMax))
      ->capture_default_str();
  command->callback([&global, options] { RollingRestart(global, *options).Run(); });
}

}  // namespace tholos::cli
