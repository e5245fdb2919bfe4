// The statements that a shard is coordinating. node/monitor/statement_control.h lists and cancels them.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/event.h"
#include "cql/auth/needs.h"
#include "cql/result_receiver.h"

namespace tholos::cql {

class RunningStatements;

// It is listed while it exists. All that it refers to outlives it.
class RunningStatement {
 public:
  struct Facts {
    std::string_view text;  // with its literals
    std::string_view role;
    std::string_view client;
    base::MonotonicTime began;
    // These two are set only for a read. Nothing else can be cancelled, because its outcome would be unknown.
    const auth::Identity* reader = nullptr;
    const ResultReceiver* receiver = nullptr;
    const auth::Needs* needs = nullptr;  // They name its tables.
  };

  // With a null list it is not listed, and its id is 0.
  RunningStatement(RunningStatements* list, const Facts& facts);
  RunningStatement(const RunningStatement&) = delete;
  ~RunningStatement();

  uint64_t id() const { return id_; }
  // What users see and cancel: the id of the first page. A client can forge it, so work is never accounted under it.
  uint64_t scan_id() const { return scan_id_; }
  const Facts& facts() const { return facts_; }
  bool is_read() const { return facts_.reader != nullptr; }
  void Describe(std::string_view text, const auth::Needs& needs) {
    facts_.text = text;
    facts_.needs = &needs;
  }
  void NoteListed() { was_listed_ = true; }
  RunningStatement* next() const { return next_; }

  // It reads a further page of that scan, and is cancelled if the scan is.
  void Continue(uint64_t scan_id);
  // It has ended, and its client may ask for a further page.
  void Pause();
  // REQUIRES: it is a read.
  void Cancel(const absl::Status& why);
  // Unless this is OK, it is the statement's result, whatever the execution returns.
  const absl::Status& cancellation() const { return cancellation_; }

 private:
  RunningStatements* const list_;
  RunningStatement* previous_ = nullptr;
  RunningStatement* next_ = nullptr;
  absl::Status cancellation_;
  uint64_t id_ = 0;
  uint64_t scan_id_ = 0;
  bool was_listed_ = false;
  Facts facts_;
};

// Which statements of the cluster to cancel.
struct CancelFilter {
  uint64_t id = 0;   // 0: any
  std::string role;  // empty: any

  bool Matches(uint64_t scan_id, std::string_view of_role) const {
    return (id == 0 || id == scan_id) && (role.empty() || role == of_role);
  }
};

// No driver repeats a statement after this kind of error.
absl::Status CancelledByStatement();

// Confined to its shard.
class RunningStatements {
 public:
  // A random `first_id` makes ids unique in the cluster.
  explicit RunningStatements(uint64_t first_id) : last_id_(first_id >> 1) {}

  RunningStatement* oldest() const { return oldest_; }
  // Every read sets it.
  base::Event& read_began() { return read_began_; }

  // Whether such a scan was listed, and has since ended a page here that was not its last.
  bool HasPaused(const CancelFilter& scan) const;
  // Refuses its further pages for some minutes.
  void CancelLaterPages(CancelFilter scan, base::MonotonicTime now);

 private:
  friend class RunningStatement;
  RunningStatement* oldest_ = nullptr;
  RunningStatement* newest_ = nullptr;
  uint64_t last_id_;
  base::Event read_began_;
  // Both are bounded, and forget their oldest entries.
  std::deque<std::pair<uint64_t, std::string>> paused_;  // ids and roles
  std::deque<std::pair<CancelFilter, base::MonotonicTime>> cancelled_;
};

struct CancelOutcome {
  uint64_t reads = 0;                 // cancelled
  uint64_t others = 0;                // left running
  std::vector<std::string> warnings;  // about the nodes that did not respond
};
// Callable on every shard.
using StatementCanceller =
    std::function<base::Task<absl::StatusOr<CancelOutcome>>(CancelFilter, base::Deadline)>;

}  // namespace tholos::cql
