#include "tests/sim/checkers/epochs.h"

#include "base/strings.h"

namespace tholos::sim {
namespace {

// What they differ in; empty: nothing.
std::string Difference(const ring::ClusterState& a, const ring::ClusterState& b) {
  if (a.schema().digest() != b.schema().digest()) return "schemas";
  if (a.nodes().size() != b.nodes().size()) {
    return base::StrCat("numbers of nodes: ", a.nodes().size(), " and ", b.nodes().size());
  }
  for (const auto& [id, node] : a.nodes()) {
    const ring::NodeInfo* other = b.Find(id);
    if (other == nullptr || !(*other == node))
      return base::StrCat("ideas of ", node.internode.ToString());
  }
  return "";
}

}  // namespace

void Epochs::Look() {
  for (int n = 0; n < cluster_.size(); ++n) {
    if (!cluster_.serving(n)) continue;
    Latest& latest = latest_[static_cast<size_t>(n)];
    const ring::ClusterState::Ptr state = cluster_.node(n)->cluster();
    const uint64_t incarnation = cluster_.machine(n).incarnation();
    if (latest.incarnation == incarnation && latest.state == state) continue;
    if (latest.incarnation == incarnation && latest.state->epoch() > state->epoch()) {
      violations_.push_back(base::StrCat("node ", n, " went back from epoch ",
                                         latest.state->epoch(), " to ", state->epoch()));
    }
    latest = {incarnation, state};
    Note(n, state);
  }
}

void Epochs::Note(int n, const ring::ClusterState::Ptr& state) {
  const auto [it, first] = contents_.try_emplace(state->epoch(), Content{state, n});
  if (first || it->second.differs) return;
  const std::string difference = Difference(*it->second.state, *state);
  if (difference.empty()) return;
  it->second.differs = true;
  const int other = it->second.node;
  violations_.push_back(base::StrCat("at epoch ", state->epoch(),
                                     other == n
                                         ? base::StrCat(" node ", n, " had")
                                         : base::StrCat(" nodes ", other, " and ", n, " had"),
                                     " different ", difference));
}

bool Epochs::AllAgree() const {
  for (int n = 0; n < cluster_.size(); ++n) {
    if (!cluster_.serving(n) ||
        cluster_.node(n)->cluster()->epoch() != cluster_.node(0)->cluster()->epoch())
      return false;
  }
  return true;
}

}  // namespace tholos::sim
