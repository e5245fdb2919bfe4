#include "tests/sim/year/links.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace tholos::sim::year {

Links::Links(rpc::SimNetwork& network, base::RandomStream random)
    : network_(network), random_(random) {
  network_.SetFilter([this](const rpc::SimNetwork::Sent& sent) { return DelayOf(sent); });
}

Links::Handle Links::Add(LinkRule rule) {
  std::erase_if(rules_, [](const auto& each) { return each.expired(); });
  Handle handle = std::make_shared<const LinkRule>(std::move(rule));
  rules_.push_back(handle);
  return handle;
}

std::vector<Links::Handle> Links::CutOff(NodeSet nodes) {
  return {Add({.from = nodes, .to = ~nodes}), Add({.from = ~nodes, .to = nodes})};
}

absl::Duration Links::DelayOf(const rpc::SimNetwork::Sent& sent) {
  // Machines are named n0, n1 and so on. An address that never had a process has no such name.
  if (sent.to[0] != 'n') return absl::ZeroDuration();
  const NodeSet from = Only(static_cast<int>(std::strtol(sent.from.c_str() + 1, nullptr, 10)));
  const NodeSet to = Only(static_cast<int>(std::strtol(sent.to.c_str() + 1, nullptr, 10)));
  absl::Duration delay;
  for (const auto& each : rules_) {
    const Handle rule = each.lock();
    if (rule == nullptr || (rule->from & from) == 0 || (rule->to & to) == 0) continue;
    if (!rule->verbs.empty() &&
        (sent.answer || std::ranges::find(rule->verbs, sent.verb) == rule->verbs.end()))
      continue;
    if (rule->share >= 1 || random_.Chance(rule->share)) delay = std::max(delay, rule->delay);
  }
  if (sent.verb == rpc::Verb::kLogFetch && delay >= absl::Seconds(1))
    unreachable_[sent.answer ? to : from] |= sent.answer ? from : to;
  return delay;
}

}  // namespace tholos::sim::year
