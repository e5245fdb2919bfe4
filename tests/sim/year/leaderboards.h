// Clients of a materialized view whose rows move all the time. No player is ever deleted, so each read must have every player once.
// Game 0 is written and read at QUORUM, and each other game at LOCAL_QUORUM in a datacenter of its own.
#pragma once

#include <map>

#include "tests/sim/year/cell_model.h"
#include "tests/sim/year/world.h"

namespace tholos::sim::year {

class Leaderboards {
 public:
  explicit Leaderboards(World& world) : world_(world) {}

  // One step of a client: reads of a game beside writes to it.
  Task<void> Play();

 private:
  Task<void> Score(int node, int game);
  Task<void> ReadBoard(int node, int game);
  CellModel& ModelOf(int game) {
    return games_.try_emplace(game, world_.timeline(), "scores").first->second;
  }

  World& world_;
  std::map<int, CellModel> games_;
};

}  // namespace tholos::sim::year
