#include "backup/batch_replay.h"

#include <optional>
#include <utility>

#include "base/checksum.h"
#include "base/status_macros.h"
#include "coordinator/transaction/record.h"
#include "coordinator/write/batchlog.h"
#include "data/codec.h"

namespace tholos::backup {
namespace {

constexpr size_t kLaterWritesMax = 1 << 24;

absl::StatusOr<std::optional<coordinator::LoggedBatch>> StoredBatchOf(std::string_view mutation) {
  THOLOS_ASSIGN_OR_RETURN(const data::Mutation decoded, data::DecodeMutation(mutation));
  const std::vector<data::Row>& rows = decoded.update.rows;
  if (rows.empty() || rows[0].cells.empty()) return std::nullopt;
  THOLOS_ASSIGN_OR_RETURN(coordinator::LoggedBatch batch,
                          coordinator::DecodeBatch(rows[0].cells[0].value));
  if (batch.mutations.size() == 1 && coordinator::IsTransactionRecord(batch.mutations[0]))
    return std::nullopt;
  return batch;
}

}  // namespace

// A malformed entry is shipped, so that a restore reports it.
bool IsShippedBatch(std::string_view mutation) {
  const auto batch = StoredBatchOf(mutation);
  return !batch.ok() || batch->has_value();
}

absl::StatusOr<std::vector<std::string>> BatchReplay::TakeEntry(const LogRecord& record) {
  THOLOS_ASSIGN_OR_RETURN(auto batch, StoredBatchOf(record.mutation));
  // A node that leaves hands old entries to others. The backup's cut has completed those.
  if (!batch.has_value() || batch->created_micros + kClockErrorMicros < replay_.from_micros ||
      record.accepted_micros - kClockErrorMicros > replay_.until_micros)
    return std::vector<std::string>();
  std::erase_if(batch->mutations, [this](const std::string& mutation) {
    const auto header = data::PeekMutation(mutation);
    return header.ok() && !replay_.tables.contains(header->table);
  });
  if (record.accepted_micros <= replay_.until_micros || begun_.contains(batch->id))
    return std::move(batch->mutations);
  for (const std::string& mutation : batch->mutations)
    later_.emplace(base::Checksum64(mutation), batch->id);
  if (later_.size() <= kLaterWritesMax) return std::vector<std::string>();
  return absl::ResourceExhaustedError(
      "the logged batches just after that time have more than 16 million writes. Restore fewer "
      "tables, or choose a quieter time");
}

void BatchReplay::TakeWrite(const LogRecord& record) {
  if (record.accepted_micros > replay_.until_micros) return;
  if (const auto batch = later_.find(base::Checksum64(record.mutation)); batch != later_.end())
    begun_.insert(batch->second);
}

}  // namespace tholos::backup
