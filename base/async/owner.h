// WorkOwner: for whom the running code works. Loops share their time by it (scheduler.h), and pools their memory (holdings.h).
//
// A coroutine keeps its owner across every wait and every loop, and what it starts inherits it. Posted functions, timers and the
// callbacks of sockets belong to the node.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/time.h"

namespace tholos::base {

// Whom a pool charges: a class's short requests, or its long ones.
struct Account {
  uint32_t work_class = 0;
  bool is_long = false;
  bool is_admin = false;
  friend bool operator==(Account, Account) = default;
};

struct WorkOwner {
  // These numbers are on the wire. Every other class is a role's.
  static constexpr uint32_t kNode = 0;  // the commit log, gossip, Raft, and sending
  static constexpr uint32_t kAnonymous = 1;
  static constexpr uint32_t kLogins = 2;
  static constexpr uint32_t kMaintenance = 3;
  static constexpr uint32_t kOperator = 4;  // whoever comes through the node's socket file
  static constexpr uint16_t kSharesMax = 1000;
  static constexpr uint8_t kShortSlices = 4;

  // The class is a hash of the name, so all nodes agree on it.
  static WorkOwner OfRole(std::string_view role);
  static WorkOwner Logins() { return {.work_class = kLogins, .is_admin = true}; }
  static WorkOwner Operator() { return {.work_class = kOperator, .is_admin = true}; }
  static WorkOwner Maintenance() { return {.work_class = kMaintenance, .shares = kSharesMax / 4}; }

  bool is_long() const { return slices >= kShortSlices; }
  Account account() const { return {work_class, is_long(), is_admin || work_class == kNode}; }
  friend bool operator==(const WorkOwner&, const WorkOwner&) = default;

  uint64_t statement = 0;  // unique in the cluster; 0: none
  uint32_t work_class = kNode;
  uint16_t shares = kSharesMax;  // at least 1
  uint8_t slices = 0;            // that it has used up, counted up to kShortSlices
  bool is_admin : 1 = false;
  bool is_interactive : 1 = false;  // It is refused rather than kept waiting.
};

// These are not inline, because a coroutine can change its thread between two calls.
WorkOwner CurrentOwner();
// Returns the previous one.
WorkOwner ExchangeOwner(WorkOwner owner);

// Sets the owner for a block, also one of a coroutine that waits.
class OwnerScope {
 public:
  explicit OwnerScope(WorkOwner owner) : previous_(ExchangeOwner(owner)) {}
  OwnerScope(const OwnerScope&) = delete;
  ~OwnerScope() { ExchangeOwner(previous_); }

 private:
  const WorkOwner previous_;
};

// The running piece has had its time. This reads a clock, so check it after some microseconds of work.
bool SliceIsOver();
// The loop has lately served several classes, or both short and long requests.
bool IsContended();
// The current statement was cancelled. A read then ends as if its deadline had passed.
bool StatementIsCancelled();
// Until when the current owner waits for memory or admission.
Deadline AdmissionDeadline(Deadline deadline);

}  // namespace tholos::base
