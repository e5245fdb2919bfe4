#include "coordinator/views/build_progress.h"

#include <algorithm>
#include <set>

namespace tholos::coordinator {
namespace {

// This many intervals fit into an extension. Progress beyond them is made again.
constexpr size_t kDoneIntervalsMax = 400;

BuildProgress DecodeProgress(std::string_view bytes) {
  base::Reader in(bytes);
  BuildProgress progress;
  const replica::TokenSet by_all = replica::TakeTokenSet(&in);
  if (!in.AtEnd()) progress.by_quorums = replica::TakeTokenSet(&in);
  while (in.ok() && !in.AtEnd()) {
    const std::string site(in.Bytes());
    progress.by_site[site] = replica::Union(by_all, replica::TakeTokenSet(&in));
  }
  if (progress.by_site.empty()) progress.by_site[""] = by_all;
  return in.ok() ? progress : BuildProgress();
}

}  // namespace

std::vector<std::string> SitesOf(const ring::ClusterState& state, const std::string& keyspace) {
  const auto strategy = state.StrategyOf(keyspace);
  if (!strategy.ok()) return {""};
  std::set<std::string> staffed;
  for (const auto& [id, node] : state.nodes())
    if (node.status == ring::NodeStatus::kNormal) staffed.insert(node.datacenter);
  std::vector<std::string> sites;
  for (const auto& [name, factor] : (*strategy)->by_datacenter) {
    if (!staffed.contains(name)) return {""};
    sites.push_back(name);
  }
  if (sites.empty()) sites.emplace_back();
  return sites;
}

BuildProgress BuildProgress::Of(const data::ViewBuild& build,
                                const std::vector<std::string>& sites) {
  BuildProgress progress = DecodeProgress(build.done_tokens);
  if (std::ranges::equal(progress.by_site, sites, {}, [](const auto& each) { return each.first; }))
    return progress;
  const replica::TokenSet by_all = progress.ByAllSites();
  progress.by_site.clear();
  for (const std::string& site : sites) progress.by_site[site] = by_all;
  return progress;
}

void BuildProgress::Store(data::ViewBuild* build) const {
  const replica::TokenSet by_all = ByAllSites();
  build->complete |= HasAllTokens(Readable());
  build->done_tokens.clear();
  if (HasAllTokens(by_all)) return;
  const size_t sets =
      by_site.size() > 1 ? 2 + by_site.size() : 1 + static_cast<size_t>(!by_quorums.empty());
  const auto put = [&](replica::TokenSet tokens) {
    tokens.resize(std::min(tokens.size(), std::max<size_t>(1, kDoneIntervalsMax / sets)));
    replica::PutTokenSet(&build->done_tokens, tokens);
  };
  put(by_all);
  if (sets > 1) put(by_quorums.empty() ? by_quorums : Readable());
  if (by_site.size() == 1) return;
  for (const auto& [site, tokens] : by_site) {
    base::PutBytes(&build->done_tokens, site);
    put(tokens);
  }
}

replica::TokenSet BuildProgress::ByAllSites() const {
  if (by_site.empty()) return {};
  replica::TokenSet common = {sstable::TokenInterval::All()};
  for (const auto& [site, tokens] : by_site) common = replica::Common(common, tokens);
  return common;
}

replica::TokenSet BuildProgress::ReadableIn(const std::string& site) const {
  const auto own = by_site.find(site);
  return own == by_site.end() ? Readable() : replica::Union(own->second, by_quorums);
}

bool BuildProgress::IsSlow() const {
  return std::ranges::any_of(by_site, [this](const auto& each) {
    const replica::TokenSet tokens = ReadableIn(each.first);
    return !tokens.empty() && !HasAllTokens(tokens);
  });
}

double BuiltShareOf(const data::View& view) {
  return view.build.complete ? 1
                             : replica::ShareOf(DecodeProgress(view.build.done_tokens).Readable());
}

}  // namespace tholos::coordinator
