// How far the build of a view has come. It is stored as ViewBuild::done_tokens (docs/internals/views.md). All functions are pure.
//
// A *site* is a datacenter with replicas, whose nodes scan them, or the whole cluster, which is named "".
#pragma once

#include <map>
#include <string>
#include <vector>

#include "data/schema/views.h"
#include "replica/token_set.h"
#include "ring/cluster_state.h"

namespace tholos::coordinator {

std::vector<std::string> SitesOf(const ring::ClusterState& state, const std::string& keyspace);

struct BuildProgress {
  // If the sites have changed, only what all former ones had scanned counts. Rows may have moved between them.
  static BuildProgress Of(const data::ViewBuild& build, const std::vector<std::string>& sites);
  // The view becomes complete once all tokens are readable. `done_tokens` becomes empty once all replicas were scanned.
  void Store(data::ViewBuild* build) const;

  replica::TokenSet ByAllSites() const;
  replica::TokenSet Readable() const { return replica::Union(ByAllSites(), by_quorums); }
  // The same for reads that stay in this site.
  replica::TokenSet ReadableIn(const std::string& site) const;
  // Whether the table was too large for a site's first step.
  bool IsSlow() const;

  std::map<std::string, replica::TokenSet> by_site;  // scanned on all replicas of the site
  replica::TokenSet by_quorums;                      // scanned at EACH_QUORUM
};

inline bool HasAllTokens(const replica::TokenSet& tokens) {
  return replica::Minus({sstable::TokenInterval::All()}, tokens).empty();
}
inline bool IsBuilding(const data::View& view) {
  return !view.build.complete || !view.build.done_tokens.empty();
}
// From 0 to 1.
double BuiltShareOf(const data::View& view);

}  // namespace tholos::coordinator
