#include "tests/sim/year/admin.h"

#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/metadata_log.h"
#include "node/grpc/health_calls.h"
#include "node/grpc/metadata_calls.h"
#include "node/grpc/operator_calls.h"
#include "node/grpc/repair_calls.h"
#include "node/grpc/ring_calls.h"
#include "node/grpc/runtime_settings.h"
#include "node/health/health.h"
#include "proto/tholos/v1/admin.pb.h"

namespace tholos::sim::year {
namespace {

const base::Clock& NodeClock() { return base::Loop::Current().clock(); }

Task<void> DrainAndReport(node::Node* node, std::shared_ptr<std::optional<absl::Status>> out) {
  *out = co_await node->Drain();
}

}  // namespace

struct Admin::RingCommand {
  v1::ChangeRingRequest::Action action;
  std::optional<int> machine;
  bool force = false;
  std::vector<data::Token> tokens;
  double weight = 0;
};

Task<absl::Status> Admin::Run(int n, std::string name, World::Command command) {
  const absl::Status status = co_await world_.Call(n, std::move(command));
  if (status.ok()) world_.NoteCommand(name);
  co_return status;
}

Task<absl::Status> Admin::ChangeRing(RingCommand command) {
  v1::ChangeRingRequest request;
  v1::ChangeRingResponse response;
  request.set_action(command.action);
  request.set_forced(command.force);
  request.set_weight(command.weight);
  for (const data::Token token : command.tokens) request.add_tokens(token);
  const std::string action = v1::ChangeRingRequest::Action_Name(command.action);
  std::string what = base::StrCat(action, command.force ? " --force" : "");
  if (command.machine.has_value()) {
    const std::optional<ring::NodeId> id = world_.IdOf(*command.machine);
    if (!id.has_value()) co_return absl::NotFoundError("the node is not a member");
    request.set_node(id->ToString());
    base::StrAppend(&what, " n", *command.machine);
  }
  const absl::Status status = co_await Run(world_.AnyNode(), "ChangeRing", [&](node::Node& node) {
    return node::RunChangeRing(node, NodeClock(), request, response);
  });
  if (status.ok()) {
    world_.NoteCommand("ChangeRing/" + action);
    world_.Note(what);
  }
  co_return status;
}

Task<absl::Status> Admin::Decommission(int n) {
  return ChangeRing({v1::ChangeRingRequest::DECOMMISSION, n});
}

Task<absl::Status> Admin::Remove(int n, bool force) {
  return ChangeRing({v1::ChangeRingRequest::REMOVE, n, force});
}

Task<absl::Status> Admin::Cancel(std::optional<int> n) {
  return ChangeRing({v1::ChangeRingRequest::CANCEL, n});
}

Task<absl::Status> Admin::Move(int n) {
  std::vector<data::Token> tokens;
  if (const auto id = world_.IdOf(n); id.has_value())
    tokens = world_.Metadata()->members.at(*id).node.tokens;
  for (data::Token& token : tokens)
    if (world_.Chance(0.7)) token = static_cast<data::Token>(world_.random().Next());
  return ChangeRing({v1::ChangeRingRequest::MOVE, n, false, std::move(tokens)});
}

Task<absl::Status> Admin::Rebuild(int n) { return ChangeRing({v1::ChangeRingRequest::REBUILD, n}); }

Task<absl::Status> Admin::Balance() { return ChangeRing({v1::ChangeRingRequest::BALANCE}); }

Task<absl::Status> Admin::Weigh(int n, double weight) {
  return ChangeRing({.action = v1::ChangeRingRequest::WEIGH, .machine = n, .weight = weight});
}

Task<absl::Status> Admin::StoreSetting(std::string name, std::string value) {
  v1::SetSettingsRequest request;
  v1::Settings response;
  request.set_stored(true);
  if (value.empty()) {
    request.add_reset(name);
  } else {
    (*request.mutable_values())[name] = value;
  }
  const int n = world_.AnyNode();
  co_return co_await Run(n, "SetSettings",
                         [&](node::Node&) { return world_.settings(n).Set(request, &response); });
}

Task<absl::Status> Admin::ReadBarrier(int n) {
  return world_.Call(n, [](node::Node& node) {
    return node.metadata().log().ReadBarrier(NodeClock().Now() + absl::Seconds(2));
  });
}

Task<absl::Status> Admin::TakeOverMetadataLog(int n) {
  v1::TakeOverMetadataLogRequest request;
  v1::GetMetadataLogResponse response;
  request.set_voters_are_lost(true);
  co_return co_await Run(n, "TakeOverMetadataLog", [&](node::Node& node) {
    return node::RunTakeOverMetadataLog(node, request, response);
  });
}

Task<absl::Status> Admin::CanStop(int n, std::string keyspace) {
  v1::GetStopCheckRequest request;
  v1::StopCheck check;
  request.add_levels("QUORUM");
  THOLOS_CO_RETURN_IF_ERROR(co_await world_.Call(
      n, [&](node::Node& node) { return node::FillStopCheck(node.health(), request, check); }));
  bool can_stop = check.unavailable().empty();
  for (const auto& loss : check.losses()) can_stop &= loss.keyspace() != keyspace;
  co_return can_stop ? absl::OkStatus() : absl::UnavailableError(check.ShortDebugString());
}

Task<absl::Status> Admin::ReserveStop(int n, uint32_t seconds) {
  v1::ReserveStopRequest request;
  v1::StopCheck check;
  request.set_seconds(seconds);
  request.set_allow_outage(true);
  THOLOS_CO_RETURN_IF_ERROR(co_await world_.Call(
      n, [&](node::Node& node) { return node::RunReserveStop(node.health(), request, check); }));
  if (!check.granted()) co_return absl::UnavailableError(check.ShortDebugString());
  world_.NoteCommand("ReserveStop");
  co_return absl::OkStatus();
}

Task<absl::Status> Admin::ReleaseStop(int n) {
  return Run(n, "ReleaseStop", [](node::Node& node) { return node.health().leases.Release(); });
}

Task<absl::Status> Admin::HoldUpgrade(int n) {
  v1::Upgrade response;
  co_return co_await Run(n, "HoldUpgrade", [&](node::Node& node) {
    return node::RunHoldUpgrade(node.health(), response);
  });
}

Task<absl::Status> Admin::FinalizeUpgrade(int n) {
  v1::Upgrade response;
  co_return co_await Run(n, "FinalizeUpgrade", [&](node::Node& node) {
    return node::RunFinalizeUpgrade(node.health(), response);
  });
}

Task<absl::Status> Admin::Repair(std::string table) {
  v1::RepairRangeRequest request;
  request.set_keyspace(kKeyspace);
  request.set_table(table);
  request.set_start(data::kMinToken);
  request.set_end(data::kMinToken);
  request.set_incremental(world_.Chance(0.8));
  const int n = world_.AnyNode();
  // A step whose message is lost waits for an hour. A real connection would break instead.
  // Only a stall counts: between datacenters, each set of replicas takes half a second for the table and for each view.
  Micros progressed = world_.now();
  double share_done = 0;
  do {
    v1::RepairRangeResponse response;
    THOLOS_CO_RETURN_IF_ERROR(co_await Run(n, "RepairRange", [&](node::Node& node) {
      return node::RunRepairRange(node, request, response);
    }));
    request.set_cursor(response.cursor());
    if (response.share_done() > share_done) {
      share_done = response.share_done();
      progressed = world_.now();
    }
    if (world_.now() > progressed + (30 * kSecond) && !request.cursor().empty())
      co_return absl::DeadlineExceededError("the repair makes no progress");
  } while (!request.cursor().empty());
  co_return absl::OkStatus();
}

Task<absl::Status> Admin::PauseRepair(int n, bool paused) {
  v1::SetRepairRequest request;
  request.set_paused(paused);
  co_return co_await Run(n, "SetRepair",
                         [&](node::Node& node) { return RunSetRepair(node, request); });
}

Task<absl::Status> Admin::Scrub(int n, bool discard) {
  return Run(n, "Scrub", [discard](node::Node& node) -> Task<absl::Status> {
    const ring::ClusterState::Ptr state = node.cluster();
    for (const auto& table : state->schema().tables()) {
      if (!discard && table->keyspace != kKeyspace) continue;
      v1::ScrubRequest request;
      v1::ScrubResponse response;
      request.set_keyspace(table->keyspace);
      request.set_table(table->name);
      request.set_action(discard ? v1::ScrubRequest::DISCARD : v1::ScrubRequest::HEAL);
      THOLOS_CO_RETURN_IF_ERROR(co_await RunScrub(node, request, response));
    }
    co_return absl::OkStatus();
  });
}

Task<absl::Status> Admin::CheckRepaired(Micros since) {
  for (const int n : world_.cluster().InUse()) {
    v1::GetRepairStatusResponse status;
    THOLOS_CO_RETURN_IF_ERROR(
        co_await world_.Call(n, [&](node::Node& node) { return FillRepairStatus(node, status); }));
    for (const v1::TableRepairStatus& table : status.tables()) {
      const bool old = table.keyspace() == kKeyspace && table.replicated() &&
                       table.last_pass_seconds() < since / kSecond;
      if (old || !table.incomplete().empty())
        co_return absl::UnavailableError(base::StrCat("n", n, " has ", table.ShortDebugString()));
    }
  }
  co_return absl::OkStatus();
}

Task<void> Admin::ClearRepairNeeds(Micros before) {
  for (const int n : world_.Serving()) {
    v1::ListRepairNeedsResponse listed;
    (void)co_await world_.Call(n, [&](node::Node& node) { return FillRepairNeeds(node, listed); });
    for (const v1::RepairNeed& need : listed.needs()) {
      if (need.since_micros() >= before) continue;
      (void)co_await Run(n, "ClearRepairNeed",
                         [&](node::Node& node) { return RunClearRepairNeed(node, need); });
    }
  }
}

Task<bool> Admin::IsListedForRepair(int n) {
  const std::string id = world_.IdOf(n).value_or(ring::NodeId()).ToString();
  for (const int other : world_.Serving()) {
    v1::ListRepairNeedsResponse listed;
    (void)co_await world_.Call(other,
                               [&](node::Node& node) { return FillRepairNeeds(node, listed); });
    for (const v1::RepairNeed& need : listed.needs())
      if (need.host_id() == id) co_return true;
  }
  co_return false;
}

Task<absl::Status> Admin::Flush(int n) {
  return Run(n, "Flush", [](node::Node& node) { return node.engine().Flush(std::nullopt); });
}

Task<absl::Status> Admin::Compact(int n) {
  THOLOS_CO_RETURN_IF_ERROR(co_await Run(n, "Cleanup", [](node::Node& node) -> Task<absl::Status> {
    const ring::ClusterState::Ptr state = node.cluster();
    absl::Status status;
    for (const auto& table : state->schema().tables(kKeyspace))
      status.Update(co_await node.engine().Cleanup(table->id));
    co_return status;
  }));
  co_return co_await Run(n, "Compact", [](node::Node& node) -> Task<absl::Status> {
    const ring::ClusterState::Ptr state = node.cluster();
    absl::Status status;
    for (const auto& table : state->schema().tables(kKeyspace))
      status.Update(co_await node.engine().CompactAll(table->id));
    co_return status;
  });
}

Task<absl::Status> Admin::RunOnTable(int n, std::string name, std::string table,
                                     TableCommand command) {
  co_return co_await Run(n, name, [&](node::Node& node) -> Task<absl::Status> {
    const auto schema = node.cluster()->schema().FindTable(kKeyspace, table);
    if (schema == nullptr) co_return absl::NotFoundError("there is no such table");
    co_return co_await command(node.engine(), schema->id);
  });
}

Task<absl::Status> Admin::Snapshot(int n, std::string table, std::string name) {
  return RunOnTable(n, "Snapshot", std::move(table),
                    [name](storage::Engine& engine, data::TableId id) -> Task<absl::Status> {
                      co_return (co_await engine.Snapshot(id, name)).status();
                    });
}

Task<absl::Status> Admin::Restore(int n, std::string table, std::string name) {
  return RunOnTable(n, "Restore", std::move(table),
                    [name](storage::Engine& engine, data::TableId id) {
                      return engine.RestoreSnapshot(id, name);
                    });
}

Task<absl::Status> Admin::RemoveSnapshot(int n, std::string table, std::string name) {
  return RunOnTable(n, "RemoveSnapshot", std::move(table),
                    [name](storage::Engine& engine, data::TableId id) {
                      return engine.RemoveSnapshot(id, name);
                    });
}

Task<absl::Status> Admin::SetAutoCompaction(int n, bool enabled) {
  v1::SetAutoCompactionRequest request;
  request.set_enabled(enabled);
  co_return co_await Run(n, "SetAutoCompaction",
                         [&](node::Node& node) { return RunSetAutoCompaction(node, request); });
}

Task<absl::Status> Admin::SetStreamLimits(int n, uint64_t bytes_per_second) {
  v1::StreamLimits request;
  v1::StreamLimits response;
  request.set_all(bytes_per_second);
  request.set_between_datacenters(bytes_per_second);
  co_return co_await Run(n, "SetStreamLimits", [&](node::Node& node) {
    return RunSetStreamLimits(node, request, response);
  });
}

Task<absl::Status> Admin::SetTraceProbability(int n, double probability) {
  v1::SetTraceProbabilityRequest request;
  request.set_probability(probability);
  co_return co_await Run(n, "SetTraceProbability",
                         [&](node::Node& node) { return RunSetTraceProbability(node, request); });
}

// The server stops its clients first, so this does too.
Task<absl::Status> Admin::Drain(int n) {
  SimCluster& cluster = world_.cluster();
  co_await world_.CloseToClients(n);
  if (!cluster.serving(n)) co_return absl::UnavailableError("the node does not serve");
  const auto status = std::make_shared<std::optional<absl::Status>>();
  cluster.machine(n).Spawn(DrainAndReport(cluster.node(n), status));
  const uint64_t incarnation = cluster.machine(n).incarnation();
  co_await world_.Await("the end of a drain", [&] {
    return status->has_value() || !cluster.machine(n).running() ||
           cluster.machine(n).incarnation() != incarnation;
  });
  const absl::Status drained = status->value_or(absl::UnknownError("the drain did not end"));
  if (drained.ok()) world_.NoteCommand("Drain");
  co_return drained;
}

}  // namespace tholos::sim::year
