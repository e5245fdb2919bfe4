// PlaceFinder: where the rows of an indexed read may be, by the indexes of as many replicas as its
// level needs.
//
// Each condition's places are united over the replicas: a version of a row that the level's word
// covers is at one of those that were asked, so its place is among them, whatever the others have.
// The condition with the fewest places leads, and the others sieve its places:
//
//   leading   a = 1    3   8        17  21      34  40          places behind 40 come next time
//   others    b = 2        8  9 12          30  34              are asked about the same stretch
//   together               8                    34              these rows are read
//
// That is right because places were united before: data/index_places.h.
//
// Statistics decide who leads and who sieves. The first batch of a page asks every index for its first
// places: the one whose places lie furthest apart has the fewest. To find a place costs about an eighth of
// reading a row, so an index that says more than eight places for each that it drops is not asked again
// for this page, and no answer is longer than could pay.
//
// Confined to the shard of the read that owns it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "coordinator/coordinator.h"
#include "coordinator/replica_plan.h"
#include "coordinator/shard_context.h"
#include "data/index_query.h"
#include "ring/cluster_state.h"

namespace tholos::coordinator {

class PlaceFinder {
 public:
  // All of them outlive it.
  PlaceFinder(ShardContext& shard, const IndexCondition& condition,
              const data::ReadCommand& command, const RequestOptions& options);

  struct Batch {
    std::vector<data::Position> places;  // of rows that may fulfil all conditions
    // Up to here; nothing: to the end of the piece.
    std::optional<data::Position> end;
  };
  // The next ones of a piece of the ring, behind `after`. Fails as the leading condition does; others that
  // cannot be asked are left to the rows.
  base::Task<absl::StatusOr<Batch>> Next(const ring::ClusterState& state,
                                         const ring::RangeReplicas& piece,
                                         std::optional<data::Position> after, uint32_t rows_wanted);

  // By a vector, of all these pieces. A search costs a node about the same however little of its data it is about, so
  // as few nodes as the level allows are asked, once each. Others stand in for a node that fails.
  base::Task<absl::StatusOr<data::IndexMatches>> Nearest(
      const ring::ClusterState& state, const std::vector<ring::RangeReplicas>& pieces);

 private:
  using Found = absl::StatusOr<data::IndexMatches>;

  data::IndexQuery QueryBy(const IndexCondition& condition, const ring::RangeReplicas& piece) const;
  // How far a search by a vector has come. Pieces are known by their numbers.
  struct Search {
    const std::vector<ring::RangeReplicas>& pieces;
    std::vector<data::IndexMatches> answers = {};
    std::set<std::pair<ring::NodeId, size_t>> answered = {};
    std::set<ring::NodeId> failed = {};
    std::set<size_t> lacking = {};  // pieces that have too few other nodes
  };
  using PiecesByNode = std::map<ring::NodeId, std::vector<size_t>>;
  absl::StatusOr<PiecesByNode> WhoIsNext(const ring::ClusterState& state, Search* search) const;
  base::Task<void> AskEachOnce(const ring::ClusterState& state, PiecesByNode nodes, Search* search);
  base::Task<Found> Compare(const ring::ClusterState& state, const ring::RangeReplicas& piece,
                            data::IndexQuery query, Found first);
  base::Task<void> AskOthers(const ring::ClusterState& state, const ring::RangeReplicas& piece,
                             data::IndexQuery query, const data::IndexMatches& leading);
  void EndWithOthers(data::IndexMatches* leading) const;
  void Sieve(std::vector<data::Position>* places);
  void AdaptLimit(size_t found, uint64_t bytes, size_t kept, uint32_t rows_wanted);
  base::Task<Found> Ask(const ring::ClusterState& state, const ring::RangeReplicas& piece,
                        const data::IndexQuery& query);
  absl::StatusOr<ReplicaPlan> Plan(const ring::ClusterState& state,
                                   const ring::RangeReplicas& piece) const;
  void SieveApart(const ring::NodeId& node, const data::IndexQuery& query,
                  data::IndexMatches* found);
  void Note(std::string step) const;

  // One that sieves, and what it said of the batch that is under way.
  struct Other {
    const IndexCondition* condition;
    std::optional<data::IndexMatches> found;
    double density = 0;  // In the last batch, it had so many postings for each leading one.
  };

  ShardContext& shard_;
  const data::ReadCommand& command_;
  const RequestOptions& options_;
  const IndexCondition* leading_;
  std::vector<Other> others_;
  bool compared_ = false;
  uint32_t limit_ = 0;  // of the next answers; 0: as many as rows are wanted
  std::map<ring::NodeId, data::IndexMatches> leading_of_;  // only for SieveApart
};

}  // namespace tholos::coordinator
