// PartitionTurns: an update reads a partition and writes it, with no other write of it in between.
//
// Writes share a partition; an update has it for itself. Who comes while one is there, or waits,
// waits behind it, first come first served:
//
//   write a   ─────────|                             under way when the update comes: it is waited for
//   update 1     ·······|─ read ─ log ─|             reads what a has left
//   write b         ····················|────────|
//   update 2            ··························|─ read ─ log ─|
//
// A write where no update is costs two additions and a comparison. Partitions are told apart by their
// tokens, modulo kSlots: once in a while one waits for another one's update, which is all that a
// collision does.
//
// Confined to its shard.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "base/async/event.h"
#include "base/async/loop.h"
#include "base/async/semaphore.h"
#include "base/async/task.h"
#include "data/key.h"

namespace tholos::storage {

class PartitionTurns {
 public:
  static constexpr size_t kSlots = 4096;
  // Updates of one shard that are there or wait. Each holds what it has read.
  static constexpr size_t kUpdatesMax = 1024;

  // A write, from the log to the memtable.
  class Writing {
   public:
    Writing(PartitionTurns& turns, data::Token token) : turns_(turns), slot_(SlotOf(token)) {
      ++turns_.writes_[slot_];
    }
    Writing(const Writing&) = delete;
    ~Writing() {
      if (--turns_.writes_[slot_] == 0 && !turns_.updated_.empty()) turns_.NoteIdle(slot_);
    }

   private:
    PartitionTurns& turns_;
    const uint32_t slot_;
  };

  // What a write or an update holds that had to queue.
  class Turn {
   public:
    Turn() = default;
    Turn(Turn&& o) noexcept
        : turns_(std::exchange(o.turns_, nullptr)), slot_(o.slot_), units_(std::move(o.units_)) {}
    Turn& operator=(Turn&&) = delete;
    ~Turn();

   private:
    friend class PartitionTurns;
    Turn(PartitionTurns* turns, uint32_t slot) : turns_(turns), slot_(slot) {}
    PartitionTurns* turns_ = nullptr;
    uint32_t slot_ = 0;
    base::Semaphore::Units units_;
  };

  // Whether a write must take a turn before it begins.
  bool IsUpdated(data::Token token) const {
    return !updated_.empty() && updated_.contains(SlotOf(token));
  }
  base::Task<Turn> ForWrite(data::Token token);
  // Returns when every write that was under way is in the memtable, and no new one can begin.
  base::Task<Turn> ForUpdate(data::Token token);
  bool full() const { return updates_ >= kUpdatesMax; }

 private:
  static constexpr int64_t kAll = int64_t{1} << 40;
  // As long as somebody has or wants a turn.
  struct Queue {
    base::Semaphore turns{kAll};  // one unit a write, all for an update
    base::Event idle;             // pulsed when the last write has ended
    size_t users = 0;
  };

  static uint32_t SlotOf(data::Token token) {
    return static_cast<uint32_t>(static_cast<uint64_t>(token) % kSlots);
  }
  base::Task<Turn> Take(uint32_t slot, int64_t units);
  void NoteIdle(uint32_t slot);

  std::array<uint32_t, kSlots> writes_{};                          // under way
  absl::flat_hash_map<uint32_t, std::unique_ptr<Queue>> updated_;  // never iterated
  size_t updates_ = 0;
};

}  // namespace tholos::storage
