// Verbs that change the ring.
#include <iostream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "cli/nodetool/change_text.h"
#include "cli/nodetool/verbs.h"
#include "cli/ring/departure.h"

namespace tholos::cli::nodetool {
namespace {

constexpr absl::Duration kLookInterval = absl::Milliseconds(500);

void AwaitGone(NodeClient& asked, Departure departure) {
  while (true) {
    pb::GetStatusResponse status;
    try {
      status = asked.Call(&pb::Admin::Stub::GetStatus);
    } catch (const Failure& failure) {
      throw Failure(failure.code,
                    std::string(failure.what()) + "\nThe change continues: see `tholos tasks`");
    }
    switch (departure.Look(status, absl::Now())) {
      case MoveState::kDone:
        return;
      case MoveState::kCancelled:
        throw Failure(2, "error: the change was cancelled, and the node is a member as before");
      case MoveState::kGoesOn:
        absl::SleepFor(kLookInterval);
    }
  }
}

void Change(NodeClient& node, pb::ChangeRingRequest::Action action, const std::string& host_id,
            bool forced) {
  pb::ChangeRingRequest request;
  request.set_action(action);
  request.set_node(host_id);
  request.set_forced(forced);
  request.set_followed(IsSocket(node.options().host));
  node.Call(&pb::Admin::Stub::ChangeRing, request);
}

void ChangeAndWait(NodeClient& node, const pb::ChangeRingRequest& request) {
  const std::string host_id = node.Call(&pb::Admin::Stub::ChangeRing, request).host_id();
  MoveState state;
  while ((state = MoveStateOf(node.Call(&pb::Admin::Stub::GetRingChange), host_id)) ==
         MoveState::kGoesOn) {
    absl::SleepFor(kLookInterval);
  }
  if (state == MoveState::kCancelled) throw Failure(2, "error: the change was cancelled");
}

// What is being removed goes on without the data that it waits for.
void ForceRemoval(NodeClient& node) {
  const auto status = node.Call(&pb::Admin::Stub::GetStatus);
  std::vector<std::string> removed;
  for (const pb::NodeStatus& each : status.nodes())
    if (each.state() == "LEAVING" && !each.up()) removed.push_back(each.host_id());
  if (removed.empty())
    throw Failure(2, "error: No nodes to force removal on, call 'removenode' first");
  for (const std::string& host_id : removed) {
    try {
      Change(node, pb::ChangeRingRequest::REMOVE, host_id, true);
    } catch (const Failure&) {
      // Below format level 6 a removal cannot be forced once it has been accepted.
      const bool gone =
          Departure(node.Call(&pb::Admin::Stub::GetStatus), host_id).host_id().empty();
      if (gone || node.Call(&pb::Admin::Stub::GetRingChange).switched()) continue;
      Change(node, pb::ChangeRingRequest::CANCEL, host_id, false);
      Change(node, pb::ChangeRingRequest::REMOVE, host_id, true);
    }
  }
  for (const std::string& host_id : removed) AwaitGone(node, Departure(status, host_id));
}

}  // namespace

void Decommission(NodeClient& node, const Arguments& arguments) {
  const pb::GetStatusResponse status = node.Call(&pb::Admin::Stub::GetStatus);
  const Departure departure(status, "");
  Change(node, pb::ChangeRingRequest::DECOMMISSION, departure.host_id(), arguments.Has("-f"));
  GlobalOptions options = node.options();
  options.host = HostToWatch(options.host, status, {departure});
  NodeClient other(options, node.shows_ports());
  AwaitGone(other, departure);
}

void Move(NodeClient& node, const Arguments& arguments) {
  if (arguments.positional.empty()) throw UsageError("Required parameters are missing: newToken");
  pb::ChangeRingRequest request;
  request.set_action(pb::ChangeRingRequest::MOVE);
  const std::string words = absl::StrJoin(arguments.positional, ",");
  // Cassandra's nodetool wants a backslash before a token that is negative.
  for (const absl::string_view word :
       absl::StrSplit(words, absl::ByAnyChar(",\\"), absl::SkipWhitespace())) {
    int64_t token = 0;
    if (!absl::SimpleAtoi(word, &token)) throw UsageError(std::string(word) + " is not a token");
    request.add_tokens(token);
  }
  ChangeAndWait(node, request);
}

void Rebuild(NodeClient& node, const Arguments& arguments) {
  pb::ChangeRingRequest request;
  request.set_action(pb::ChangeRingRequest::REBUILD);
  if (!arguments.positional.empty()) request.set_datacenter(arguments.positional[0]);
  request.set_keyspace(arguments.Value("-ks").value_or(""));
  ChangeAndWait(node, request);
}

void RemoveNode(NodeClient& node, const Arguments& arguments) {
  if (arguments.positional.empty())
    throw UsageError("Required parameters are missing: remove_operation");
  const std::string& what = arguments.positional[0];
  if (what == "status" || what == "force") {
    std::cout << RemovalText(node.Call(&pb::Admin::Stub::GetStatus),
                             node.Call(&pb::Admin::Stub::GetRing),
                             node.Call(&pb::Admin::Stub::GetRingChange),
                             [&node](const std::string& address) { return node.Shown(address); });
    if (what == "force") ForceRemoval(node);
    return;
  }
  const Departure departure(node.Call(&pb::Admin::Stub::GetStatus), what);
  if (departure.host_id().empty()) throw Failure(2, "error: Host ID not found.");
  Change(node, pb::ChangeRingRequest::REMOVE, departure.host_id(), false);
  AwaitGone(node, departure);
}

}  // namespace tholos::cli::nodetool
