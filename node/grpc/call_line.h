// CallLine: the gRPC calls that run side by side on one shard, and those that wait for their turn.
//
// The port takes every call that it gets, however many there are. As many of them run as the shard
// has slots for (node/request_slots.h); the others wait by role, the earliest deadline first, and cost
// nothing but their memory, which is bounded (CallContext::Admit). Whoever would have less time left
// than calls take at present is refused instead.
//
// Confined to its shard.
#pragma once

#include <cstdint>
#include <list>
#include <utility>

#include "absl/container/btree_map.h"
#include "base/async/event.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "node/request_slots.h"

namespace tholos::node {

class CallLine {
 public:
  CallLine(const base::Clock& clock, RequestSlotsOptions options)
      : clock_(clock), slots_(options) {}
  CallLine(const CallLine&) = delete;

  // A call that runs, until this is destroyed.
  class Turn {
   public:
    Turn() = default;
    Turn(Turn&& other) noexcept
        : line_(std::exchange(other.line_, nullptr)),
          bytes_(other.bytes_),
          begun_(other.begun_),
          account_(other.account_) {}
    Turn& operator=(Turn&&) = delete;
    ~Turn() {
      if (line_ != nullptr) line_->End(*this);
    }
    explicit operator bool() const { return line_ != nullptr; }
    // Its slot now counts among those of long requests.
    void BecomeLong();

   private:
    friend class CallLine;
    Turn(CallLine* line, int64_t bytes, base::MonotonicTime begun, base::Account account)
        : line_(line), bytes_(bytes), begun_(begun), account_(account) {}
    CallLine* line_ = nullptr;
    int64_t bytes_ = 0;
    base::MonotonicTime begun_;
    base::Account account_;
  };
  // Whether a call of the current owner may run without waiting.
  bool HasRoom();
  // REQUIRES: HasRoom().
  Turn Take(int64_t bytes);
  // None: it did not come in time.
  base::Task<Turn> Await(int64_t bytes, base::Deadline deadline);

 private:
  struct Waiting {
    int64_t bytes;
    bool called = false;  // it has its slot
    base::Event decided;
  };
  struct Line {
    base::Account account;
    absl::btree_map<std::pair<base::Deadline, uint64_t>, Waiting*> waiting;  // at least one
  };
  void End(const Turn& turn);
  void CallNext();
  void Probe();

  const base::Clock& clock_;
  RequestSlots slots_;
  std::list<Line> lines_;
  uint64_t next_place_ = 0;
  absl::Duration taken_;  // by a call, of late
  base::MonotonicTime probe_after_;
};

}  // namespace tholos::node
