// Writes the rows of a load to one node, and retries what fails for a transient reason.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "cli/load/bad_records.h"
#include "cli/load/load_progress.h"
#include "cli/load/row_batches.h"
#include "cli/load/row_loader.h"
#include "cli/pipeline.h"

namespace tholos::cli {

// Calls that wait go out as one gRPC message, and a node accepts 64 MiB in one.
inline constexpr size_t kLoadBytesInFlightMax = 48 << 20;

// One thread sends. Any thread may call failure() and written(). A row ends in `settled` when it is written, or
// reported to `bad`. It stays unsettled if the load is interrupted while it waits for a retry, or if the
// cluster is at fault.
class RowSender {
 public:
  struct Statement {
    std::string prepared_id;
    size_t columns = 0;
    std::string query;
    bool is_batch = false;           // It cannot be part of another.
    std::string statics_query = {};  // for LoadRow::only_statics
  };
  // All references outlive the sender.
  RowSender(const GlobalOptions& global, const std::string& target, const LoadOptions& options,
            Statement statement, BadRecords& bad, SettledRecords& settled);

  // Settles if too many rows wait for a retry. Call it before each Send.
  void LimitRetries();
  // Sends a row by itself. Blocks while too many are in flight.
  void Send(LoadRow row);
  // Writes consecutive rows of the file, in batches where it can (row_batches.h), and returns when they are
  // settled. The rows of a batch that fails are sent again one by one, so that each gets its own error.
  void Write(std::vector<LoadRow>& window);
  // Waits for all rows in flight, and retries those that need it, after a pause that grows.
  void Settle();

  bool has_retries() const { return RetriesWaiting() > 0; }
  uint64_t written() const { return written_; }
  // An error here ends the load.
  absl::Status failure() const;

 private:
  void SubmitBatch(Pipeline& session, const std::vector<LoadRow*>& rows, absl::StatusCode* outcome);
  // Returns the rows that remain to be sent by themselves.
  std::vector<LoadRow*> WriteBatches(const BatchPlan& plan);
  void HandleError(LoadRow row, const tholos::v1::Error& error);
  size_t RetriesWaiting() const;
  // An interrupted load sends what it has read, unless that means waiting for a node in trouble.
  bool GivesUp() const {
    return (saw_transient_error_ && options_.interrupted()) || !failure().ok();
  }

  const GlobalOptions& global_;
  const std::string target_;
  const LoadOptions& options_;
  Statement statement_;
  const tholos::v1::Consistency consistency_;
  const int singles_in_flight_;
  BatchBounds bounds_;
  const int batches_in_flight_;  // of each session
  BadRecords& bad_;
  SettledRecords& settled_;
  std::atomic<size_t> bytes_in_flight_ = 0;
  std::atomic<uint64_t> written_ = 0;
  std::atomic<bool> saw_transient_error_ = false;  // since the last window was settled
  mutable absl::Mutex mutex_;
  std::vector<LoadRow> retries_ ABSL_GUARDED_BY(mutex_);
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
  // These are last, because their callbacks use the members above. Single rows all go through the first,
  // which keeps their order.
  std::deque<Pipeline> sessions_;
};

}  // namespace tholos::cli
