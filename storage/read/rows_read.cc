#include "storage/read/rows_read.h"

#include <algorithm>
#include <utility>

#include "base/async/loop.h"
#include "base/status_macros.h"
#include "storage/read/pause.h"

namespace tholos::storage {
namespace {

// The clock is read after this many bytes of rows, each of which counts with kStepBytes more. A small read never reads it.
constexpr uint64_t kBytesBetweenChecks = 64 << 10;
constexpr uint64_t kStepBytes = 256;

MergedRows::Options MergeOptionsFor(const data::ReadCommand& command,
                                    const RowsRead::Options& read) {
  MergedRows::Options options = read.merge;
  options.keeps_static_rows_encoded = command.columns.has_value();
  // Where there are several rows, the bytes that were left out decide where the result ends.
  if (read.is_one_row && command.columns.has_value()) options.reduces_for = &command;
  return options;
}

}  // namespace

RowsRead::RowsRead(const data::ReadCommand& command, data::DroppedCells dropped,
                   const Options& options)
    : options_(options),
      command_(command),
      selection_(data::Selection::Of(command)),
      rows_(selection_, std::move(dropped), MergeOptionsFor(command, options)),
      writer_(command, options.is_one_row) {}

inline bool RowsRead::IsTurnOver() {
  bytes_since_check_ += kStepBytes;
  if (steps_++ == options_.turn_steps) return true;
  if (bytes_since_check_ < kBytesBetweenChecks) return false;
  bytes_since_check_ = 0;
  const base::MonotonicTime now = options_.clock.Now();
  if (!turn_end_.has_value()) turn_end_ = now + kTurnTime;
  return now >= *turn_end_ || base::SliceIsOver();
}

RowsRead::Outcome RowsRead::RunTurn() {
  using data::Step;
  steps_ = 0;
  turn_end_.reset();
  while (!IsTurnOver()) {
    if (!in_partition_) {
      const Step step = rows_.NextPartition();
      if (step != Step::kPartition) return step == Step::kEnd ? Outcome::kDone : Outcome::kWait;
      bytes_since_check_ += rows_.static_body().size();
      if (rows_.static_body().empty()) {
        writer_.BeginPartition(rows_.partition());
      } else if (!writer_.BeginPartition(rows_.partition(), rows_.static_body())) {
        return Outcome::kMalformed;
      }
      in_partition_ = true;
    }
    const Step step = writer_.partition_ended() ? Step::kEnd : rows_.NextItem();
    if (step == Step::kRow) {
      bytes_since_check_ += rows_.body().size();
      if (!writer_.AddRow(rows_.clustering(), rows_.body())) return Outcome::kMalformed;
    } else if (step == Step::kChange) {
      writer_.AddChange(rows_.clustering(), rows_.deletion());
    } else if (step == Step::kWait) {
      return Outcome::kWait;
    } else if (step == Step::kEnd) {
      writer_.EndPartition();
      in_partition_ = false;
      if (writer_.full()) return Outcome::kDone;
    }
  }
  return Outcome::kTurnEnded;
}

bool RowsRead::TryFinish() {
  outcome_ = RunTurn();
  if (outcome_ == Outcome::kDone) return true;
  // Hundreds of small reads of a busy partition may wait for one block, and a write must not copy much for each. One that has used
  // a whole turn may be passing rows that a file's tombstone covers, so its limit says nothing.
  const uint64_t bytes = data::ResultLimits::LeftOutBytesMax(command_);
  data::RowCursor::Needs needs{.now_seconds = command_.now_seconds,
                               .bytes = command_.columns.has_value() ? 2 * bytes : bytes};
  if (outcome_ == Outcome::kWait)
    needs.live_rows = std::min(command_.row_limit, command_.per_partition_limit);
  rows_.BeforeSuspend(needs);
  return false;
}

base::Task<absl::Status> RowsRead::Finish() {
  do {
    if (outcome_ == Outcome::kMalformed) co_return rows_.MalformedRow();
    if (outcome_ == Outcome::kWait) {
      THOLOS_CO_RETURN_IF_ERROR(co_await rows_.Wait());
      continue;
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await PauseRead(options_.clock, options_.deadline));
  } while (!TryFinish());
  co_return absl::OkStatus();
}

}  // namespace tholos::storage
