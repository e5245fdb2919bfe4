// tholos decommission, remove, move, weight, balance, rebuild, plan, tasks, cancel: changes of the ring.
#include <CLI/CLI.hpp>
#include <iostream>
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "cli/connection.h"
#include "cli/json_output.h"
#include "cli/options.h"
#include "cli/ring/departure.h"
#include "cli/ring/index_builds.h"
#include "cli/ring/jobs.h"
#include "cli/ring/ring_change_text.h"

namespace tholos::cli {
namespace {

namespace pb = ::tholos::v1;
using Action = pb::ChangeRingRequest::Action;

struct ChangeOptions {
  std::string node;
  std::vector<std::string> nodes;  // of a decommission or a removal
  bool plan = false;
  bool force = false;
  bool ignore_space = false;
  bool no_wait = false;
  std::vector<int64_t> tokens;
  std::string datacenter;
  std::string keyspace;
  uint32_t count = 1;
  double weight = 0;
  std::vector<std::string> racks;
  std::vector<std::string> copies;  // "3", or "dc1=3" for each datacenter
};

pb::ChangeRingRequest RequestOf(Action action, const ChangeOptions& options) {
  pb::ChangeRingRequest request;
  request.set_action(action);
  request.set_node(options.node);
  request.set_forced(options.force);
  request.set_ignore_space(options.ignore_space);
  request.set_plan_only(options.plan);
  request.mutable_tokens()->Add(options.tokens.begin(), options.tokens.end());
  request.set_datacenter(options.datacenter);
  request.set_keyspace(options.keyspace);
  request.set_count(options.count);
  request.set_weight(options.weight);
  for (const std::string& rack : options.racks) request.add_racks(rack);
  auto& replication = *request.mutable_replication();
  for (const std::string& copies : options.copies) {
    const size_t equals = copies.rfind('=');
    const bool simple = equals == std::string::npos;
    if (simple && options.copies.size() > 1)
      Fail(absl::StrCat("'", copies, "' names no datacenter: write DATACENTER=FACTOR"));
    replication["class"] = simple ? "SimpleStrategy" : "NetworkTopologyStrategy";
    replication[simple ? "replication_factor" : copies.substr(0, equals)] =
        simple ? copies : copies.substr(equals + 1);
  }
  return request;
}

grpc::Status GetChange(Connection& connection, pb::GetRingChangeResponse* change) {
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  grpc::Status status = connection.admin().GetRingChange(&context, {}, change);
  if (status.ok()) ReportJson("ring_change", *change);
  return status;
}

grpc::Status GetNodes(Connection& connection, pb::GetStatusResponse* nodes) {
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  return connection.admin().GetStatus(&context, {}, nodes);
}

using Look =
    std::function<MoveState(const pb::GetRingChangeResponse&, const pb::GetStatusResponse&)>;

// Until it is over. Whoever stops waiting changes nothing.
void Follow(Connection& connection, const Look& look) {
  std::string last;
  while (true) {
    pb::GetRingChangeResponse change;
    pb::GetStatusResponse nodes;
    grpc::Status status = GetChange(connection, &change);
    if (status.ok()) status = GetNodes(connection, &nodes);
    if (!status.ok())
      Fail(absl::StrCat(connection.Explain(status), "\nThe change continues: see `tholos tasks`"));
    const MoveState state = look(change, nodes);
    if (state == MoveState::kCancelled) Fail("the change was cancelled");
    if (state == MoveState::kDone) break;
    std::string now = ChangeText(change);
    if (now != last && (change.began() != 0 || absl::StrContains(now, "`tholos ")))
      std::cout << now << std::flush;
    last = std::move(now);
    absl::SleepFor(absl::Milliseconds(500));
  }
  std::cout << "done\n";
}

void FollowDepartures(GlobalOptions global, const pb::GetStatusResponse& nodes,
                      std::vector<Departure> departures) {
  global.host = HostToWatch(global.host, nodes, departures);
  Connection connection(global);
  Follow(connection, [&departures](const auto&, const pb::GetStatusResponse& now) {
    MoveState all = MoveState::kDone;
    for (Departure& departure : departures) {
      const MoveState state = departure.Look(now, absl::Now());
      if (state == MoveState::kCancelled) return state;
      if (state == MoveState::kGoesOn) all = state;
    }
    return all;
  });
}

void PrintWarnings(const pb::ChangeRingResponse& response) {
  for (const std::string& warning : response.warnings())
    std::cout << "Warning: " << warning << ".\n";
}

void Change(const GlobalOptions& global, Action action, ChangeOptions options) {
  if (options.nodes.empty()) options.nodes = {options.node};
  options.node = options.nodes.front();
  Connection connection(global);
  pb::GetStatusResponse nodes;
  grpc::Status status = GetNodes(connection, &nodes);
  pb::ChangeRingRequest request = RequestOf(action, options);
  request.mutable_more_nodes()->Add(options.nodes.begin() + 1, options.nodes.end());
  request.set_followed(IsSocket(global.host) && !options.no_wait);
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  pb::ChangeRingResponse response;
  if (status.ok()) status = connection.admin().ChangeRing(&context, request, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  if (action == pb::ChangeRingRequest::CANCEL) {
    std::cout << (options.node.empty() ? "cancelled: all is as it was before\n"
                                       : "cancelled for " + options.node +
                                             "; the changes of other nodes continue\n");
    return PrintWarnings(response);
  }
  ReportJson("plan", response);
  const bool leaves =
      action == pb::ChangeRingRequest::DECOMMISSION || action == pb::ChangeRingRequest::REMOVE;
  if (action == pb::ChangeRingRequest::WEIGH && !options.plan)
    std::cout << "node " << options.node << " has the weight " << options.weight << "\n";
  if (leaves && response.what().empty() && response.moves().empty() && !options.plan) {
    std::cout << "it waits for its turn: `tholos tasks` shows what is under way\n";
  } else {
    std::cout << PlanText(response);
  }
  PrintWarnings(response);
  if (options.no_wait && response.id() != 0)
    std::cout << "`tholos tasks " << response.id() << " --wait` waits for this change\n";
  if (options.no_wait && leaves && !options.plan)
    std::cout << "`tholos tasks` shows the progress\n";
  if (options.plan || options.no_wait) return;
  if (leaves) {
    std::vector<Departure> departures;
    departures.reserve(options.nodes.size());
    for (const std::string& name : options.nodes) departures.emplace_back(nodes, name);
    return FollowDepartures(global, nodes, std::move(departures));
  }
  if (response.host_id().empty()) return;
  Follow(connection, [&response](const pb::GetRingChangeResponse& change, const auto&) {
    return MoveStateOf(change, response.host_id());
  });
}

// The nodes are given up one right after the other, so that they go into one change. Each may be in any state.
void Remove(const GlobalOptions& global, ChangeOptions options) {
  if (options.nodes.size() == 1 || options.plan)
    return Change(global, pb::ChangeRingRequest::REMOVE, std::move(options));
  Connection connection(global);
  pb::GetStatusResponse nodes;
  if (const grpc::Status status = GetNodes(connection, &nodes); !status.ok())
    Fail(connection.Explain(status));
  std::vector<Departure> departures;
  for (const std::string& name : options.nodes) {
    if (departures.emplace_back(nodes, name).host_id().empty())
      Fail(absl::StrCat("there is no node ", name, " in this cluster"));
  }
  std::string accepted;
  pb::ChangeRingResponse response;
  for (const Departure& departure : departures) {
    options.node = departure.host_id();
    grpc::ClientContext context;
    connection.SetDeadline(&context);
    const grpc::Status status = connection.admin().ChangeRing(
        &context, RequestOf(pb::ChangeRingRequest::REMOVE, options), &response);
    // A node is not found if forcing an earlier one has ended its removal too.
    if (!status.ok() && status.error_code() != grpc::StatusCode::NOT_FOUND)
      Fail(absl::StrCat(connection.Explain(status), accepted));
    accepted = "\nThe nodes before it are being removed: see `tholos tasks`";
    PrintWarnings(response);
  }
  if (!options.no_wait) FollowDepartures(global, nodes, std::move(departures));
}

struct TasksOptions {
  bool wait = false;
  bool jobs = false;
  uint64_t id = 0;  // 0: all
};

void Tasks(const GlobalOptions& global, const TasksOptions& options) {
  Connection connection(global);
  if (options.jobs) return PrintJobs(connection);
  pb::GetRingChangeResponse change;
  std::string builds;
  std::optional<uint64_t> first_epoch;
  std::string failure;
  while (true) {
    const grpc::Status status = GetChange(connection, &change);
    if (!status.ok()) Fail(connection.Explain(status));
    if (options.id == 0) builds = AskForIndexBuilds(connection);
    if (!first_epoch.has_value()) first_epoch = change.epoch();
    if (options.id == 0 && failure.empty()) failure = FailuresSince(change, *first_epoch);
    const bool runs =
        options.id == 0 ? !change.what().empty() || !builds.empty() : change.id() == options.id;
    if (!options.wait || !runs) break;
    absl::SleepFor(absl::Milliseconds(200));
  }
  const std::string outcomes = OutcomesText(change, options.id);
  if (options.id == 0) {
    std::cout << (change.what().empty() ? "no change of the ring is under way\n"
                                        : ChangeText(change))
              << builds;
    PrintFailingJobs(connection);
    if (!outcomes.empty()) std::cout << "\n";
  } else if (change.id() == options.id) {
    std::cout << ChangeText(change) << "\n";
  } else if (options.wait || outcomes.empty()) {
    failure = FailureOfChange(change, options.id);
  }
  std::cout << outcomes;
  if (!failure.empty()) Fail(failure);
}

// A command of the tool, and where its options go.
struct Command {
  CLI::App* app;
  std::shared_ptr<ChangeOptions> options;

  CLI::Option* AddNode() const {
    return app->add_option("node", options->node, "Host id or address (HOST[:PORT])");
  }
  void AddForce(const std::string& help) const { app->add_flag("--force", options->force, help); }
};

Command AddCommand(CLI::App& app, const GlobalOptions& global, const std::string& name,
                   const std::string& help, Action action) {
  const Command command{app.add_subcommand(name, help), std::make_shared<ChangeOptions>()};
  command.app->callback(
      [&global, options = command.options, action] { Change(global, action, *options); });
  return command;
}

Command AddChange(CLI::App& app, const GlobalOptions& global, const std::string& name,
                  const std::string& help, Action action) {
  const Command command = AddCommand(app, global, name, help, action);
  command.app->add_flag("--plan", command.options->plan,
                        "Shows what would be streamed, and changes nothing");
  command.app->add_flag("--ignore-space", command.options->ignore_space,
                        "Begins even if a receiver lacks disk space; it then waits for space");
  command.app->add_flag("--no-wait", command.options->no_wait,
                        "Returns at once; `tholos tasks` shows the progress");
  return command;
}

void AddDepartures(CLI::App& app, const GlobalOptions& global) {
  const std::string forced =
      "Proceeds even if fewer nodes remain than a replication factor, or if the last replica of "
      "some data is lost";
  const Command decommission =
      AddChange(app, global, "decommission",
                "Streams the data of live nodes to the others and removes them; default: this node",
                pb::ChangeRingRequest::DECOMMISSION);
  decommission.app->add_option("node", decommission.options->nodes,
                               "Host ids or addresses (HOST[:PORT])");
  decommission.AddForce(forced);
  const Command remove =
      AddChange(app, global, "remove", "Removes dead nodes, and re-replicates their data",
                pb::ChangeRingRequest::REMOVE);
  remove.app->add_option("node", remove.options->nodes, "Host ids or addresses (HOST[:PORT])")
      ->required();
  remove.app->callback([&global, options = remove.options] { Remove(global, *options); });
  remove.AddForce(forced);
}

void AddMoves(CLI::App& app, const GlobalOptions& global) {
  const Command move =
      AddChange(app, global, "move", "Assigns new tokens to a node; default: this node",
                pb::ChangeRingRequest::MOVE);
  move.AddNode();
  move.app
      ->add_option("--tokens", move.options->tokens,
                   "All new tokens of the node, separated by commas")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->required();
  move.AddForce("Allows the number of tokens to change");
  const Command weight =
      AddChange(app, global, "weight", "Gives a node a new weight, and rebalances the ring",
                pb::ChangeRingRequest::WEIGH);
  weight.AddNode()->required();
  weight.app
      ->add_option("weight", weight.options->weight, "From 0.01 to 100; nodes have 1 by default")
      ->required();
  AddChange(app, global, "balance", "Moves tokens until all nodes own shares by their weights",
            pb::ChangeRingRequest::BALANCE);
  const Command rebuild = AddChange(
      app, global, "rebuild", "Streams a node's data again from other replicas; default: this node",
      pb::ChangeRingRequest::REBUILD);
  rebuild.AddNode();
  rebuild.app->add_option("--from", rebuild.options->datacenter, "Only from this datacenter");
  rebuild.app->add_option("--keyspace", rebuild.options->keyspace, "Only this keyspace");
}

void AddPlans(CLI::App& app, const GlobalOptions& global) {
  CLI::App& plans = *app.add_subcommand(
      "plan",
      "Shows what a join, a replacement or a new replication would stream; the others have --plan");
  plans.require_subcommand(1);
  const auto add = [&](const std::string& name, const std::string& help, Action action) {
    const Command command = AddCommand(plans, global, name, help, action);
    command.options->plan = true;
    return command;
  };
  const Command join = add("join", "Plans the bootstrap of new nodes", pb::ChangeRingRequest::JOIN);
  join.app->add_option("--nodes", join.options->count, "Number of new nodes")
      ->check(CLI::PositiveNumber);
  join.app->add_option("--datacenter", join.options->datacenter,
                       "Their datacenter; default: that of this node");
  join.app
      ->add_option("--rack", join.options->racks,
                   "Their racks, assigned in turn; default: all existing racks")
      ->delimiter(',');
  join.app->add_option("--weight", join.options->weight, "Their weight; default: 1")
      ->check(CLI::Range(0.01, 100.0));
  add("replace", "Plans the replacement of a dead node", pb::ChangeRingRequest::REPLACE)
      .AddNode()
      ->required();
  const Command replication =
      add("replication", "Plans a change of a keyspace's replication factor",
          pb::ChangeRingRequest::REPLICATE);
  replication.app->add_option("keyspace", replication.options->keyspace, "The keyspace to change")
      ->required();
  replication.app
      ->add_option("replication", replication.options->copies,
                   "A number for SimpleStrategy, or DATACENTER=FACTOR for each datacenter")
      ->required();
}

}  // namespace

void AddRingChanges(CLI::App& app, GlobalOptions& global) {
  AddDepartures(app, global);
  AddMoves(app, global);
  AddPlans(app, global);
  CLI::App* tasks = app.add_subcommand("tasks",
                                       "Shows running, waiting and recent ring changes, builds of "
                                       "indexes and views, and failing jobs");
  const auto options = std::make_shared<TasksOptions>();
  tasks->add_option("id", options->id, "Only the ring change with this id")
      ->check(CLI::Range(int64_t{1}, INT64_MAX));
  tasks->add_flag("--wait", options->wait,
                  "Waits until they are done, and fails if a change is cancelled");
  tasks->add_flag("--jobs", options->jobs, "Lists the background jobs of all nodes instead")
      ->excludes("id")
      ->excludes("--wait");
  tasks->callback([&global, options] { Tasks(global, *options); });
  AddCommand(app, global, "cancel", "Cancels the running ring change",
             pb::ChangeRingRequest::CANCEL)
      .AddNode()
      ->description("Cancels the change only for the node with this host id or address");
}

}  // namespace tholos::cli
