// A front end's say in whether a statement runs.
//
// Drivers resend a request after UNPREPARED or OVERLOADED, so a front end must deliver every result that the query
// processor returns. It can refuse one only here, and the processor asks only while the statement has had no effect.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "absl/status/status.h"

namespace tholos::cql {

struct ResultColumn;

// It outlives the execution, and is called on the shard that began it. An error becomes the statement's error.
class ResultReceiver {
 public:
  using Columns = std::shared_ptr<const std::vector<ResultColumn>>;
  // Results up to this size need no reservation: the number of requests bounds them.
  static constexpr size_t kUnreservedBytesMax = 64 << 10;

  // Called before a prepared statement runs, if PREPARE announces columns for it.
  virtual absl::Status CheckColumns(const Columns& /*columns*/) { return absl::OkStatus(); }
  // Holds memory for rows of this many bytes. Calls for one result do not add up.
  virtual absl::Status Reserve(size_t bytes) = 0;
  // As Reserve, for a page that can end now if it gets none. It should leave memory for that page.
  virtual bool ReserveToReadOn(size_t bytes) { return Reserve(bytes).ok(); }
  // The statement is a scan or the like, and goes on among the long requests.
  virtual void OnLong() {}
  // Nobody waits for the result any more.
  virtual bool IsGone() const { return false; }

 protected:
  ~ResultReceiver() = default;
};

// `receiver` may be null.
inline absl::Status ReserveResult(ResultReceiver* receiver, size_t bytes) {
  return receiver == nullptr || bytes <= ResultReceiver::kUnreservedBytesMax
             ? absl::OkStatus()
             : receiver->Reserve(bytes);
}

}  // namespace tholos::cql
