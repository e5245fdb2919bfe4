#include "node/native/event_source.h"

#include <utility>

#include "base/clock.h"

namespace tholos::node::native {
namespace {
constexpr absl::Duration kEventInterval = absl::Milliseconds(200);
}  // namespace

void EventSource::Start() {
  last_ = View();
  jobs_.Start({.name = "native.events", .period = kEventInterval}, &EventSource::Look, this);
}

base::Task<void> EventSource::Stop() {
  co_await jobs_.Stop();
  Look();
}

ClusterView EventSource::View() const {
  ClusterView view;
  const ring::ClusterState::Ptr state = node_.cluster();
  for (const auto& [id, node] : state->nodes()) {
    const bool up = node.serving && node_.liveness().IsAlive(id);
    if (node.status == ring::NodeStatus::kJoining) continue;
    // A node that was never up at its address is no member yet.
    const auto last = last_.members.find(id);
    if (!up && (last == last_.members.end() || last->second.native != node.native)) continue;
    view.members[id] = {node.native, up, node.tokens};
  }
  view.schema = state->schema_ptr();
  return view;
}

void EventSource::Look() {
  ClusterView now = View();
  std::vector<cql::protocol::Event> events = ChangesBetween(last_, now);
  last_ = std::move(now);
  if (!events.empty()) server_.SendEvents(std::move(events));
}

}  // namespace tholos::node::native
