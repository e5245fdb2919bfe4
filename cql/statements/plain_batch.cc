#include "cql/statements/plain_batch.h"

#include <algorithm>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_format.h"
#include "base/check.h"
#include "base/error_cause.h"
#include "base/status_macros.h"
#include "cql/statistics/shard_statistics.h"
#include "data/encoded_row.h"
#include "data/mutation_view.h"

namespace tholos::cql {
namespace {

// What a mutation carries: keys, values, and some bytes for each cell and row beside them.
size_t CarriedBytes(const data::EncodedMutation& mutation) {
  constexpr size_t kOfRow = 12;
  constexpr size_t kOfCell = 12;
  size_t bytes = mutation.key.key.size();
  const auto add_row = [&bytes](const data::RowView& row) {
    bytes += kOfRow + row.clustering.size();
    data::RowWalk walk(row.body);
    for (data::EncodedCell cell; walk.Next(&cell);)
      bytes += kOfCell + cell.path.size() + cell.value.size();
  };
  const auto view = data::MutationView::Parse(mutation.bytes, add_row);
  THOLOS_CHECK(view.ok()) << view.status();
  if (const auto& row = view->static_row(); row.has_value()) add_row(*row);
  for (const data::RangeTombstone& tombstone : view->range_tombstones())
    bytes += tombstone.range.lower.size() + tombstone.range.upper.size();
  return bytes;
}

std::string Kilobytes(size_t bytes) {
  return absl::StrFormat("%.3fKiB", static_cast<double>(bytes) / 1024);
}

}  // namespace

void PlainBatch::NoteAdded(const WritePlan& plan) {
  const data::MutationBuilder& added = buffers_.mutations;
  if (partitions_noted_ == added.size()) return;
  const data::TableSchema& table = plan.table();
  if (std::ranges::count(tables_, table.id, &data::TableSchema::id) == 0) tables_.push_back(&table);
  spans_partitions_ |= table.keyspace != tables_[0]->keyspace;
  for (; partitions_noted_ < added.size(); ++partitions_noted_)
    spans_partitions_ |= added.key(partitions_noted_) != added.key(0);
}

std::string PlainBatch::TableNames() const {
  auto tables = tables_;
  std::ranges::sort(tables, {}, &data::TableSchema::id);
  std::string names;
  for (const data::TableSchema* table : tables)
    base::StrAppend(&names, names.empty() ? "" : ", ", table->QualifiedName());
  return names;
}

absl::Status PlainBatch::CheckSize(const QueryLimits& limits,
                                   std::vector<std::string>* warnings) const {
  if (!spans_partitions_) return absl::OkStatus();
  size_t bytes = 0;
  for (const data::EncodedMutation& mutation : mutations_) bytes += CarriedBytes(mutation);
  const auto exceeds = [&](size_t threshold) {
    return base::StrCat("Batch for [", TableNames(), "] is of size ", Kilobytes(bytes),
                        ", exceeding specified threshold of ", Kilobytes(threshold), " by ",
                        Kilobytes(bytes - threshold), ".");
  };
  if (bytes > limits.batch_bytes_max) {
    return base::WithCause(
        base::ErrorCause::kBatchTooLarge,
        base::InvalidRequest(base::StrCat("Batch too large: ", exceeds(limits.batch_bytes_max))));
  }
  if (bytes > limits.batch_bytes_warn) warnings->push_back(exceeds(limits.batch_bytes_warn));
  if (type_ != BatchType::kUnlogged || mutations_.size() <= limits.batch_partitions_warn)
    return absl::OkStatus();
  absl::flat_hash_set<std::string_view> keys;
  for (const data::EncodedMutation& mutation : mutations_) keys.insert(mutation.key.key);
  if (keys.size() > limits.batch_partitions_warn) {
    warnings->push_back(base::StrCat(
        "Unlogged batch covering ", keys.size(), " partitions detected against table",
        tables_.size() == 1 ? "" : "s", " [", TableNames(),
        "]. You should use a logged batch for atomicity, or asynchronous writes for performance."));
  }
  return absl::OkStatus();
}

absl::Status PlainBatch::Finish(Request& request) {
  mutations_.reserve(buffers_.mutations.size());
  for (size_t i = 0; i < buffers_.mutations.size(); ++i)
    mutations_.push_back(buffers_.mutations.Take(i));
  buffers_.mutations.Clear();
  THOLOS_RETURN_IF_ERROR(CheckSize(request.services->limits, &request.result.warnings));
  for (const data::EncodedMutation& mutation : mutations_)
    NotePartitionWrite(*request.services, mutation.table, mutation.key);
  return absl::OkStatus();
}

base::Task<absl::Status> PlainBatch::Write(Services& services,
                                           coordinator::RequestOptions options) {
  if (mutations_.size() == 1)
    return services.coordinator.WriteEncoded(std::move(mutations_[0]), std::move(options));
  return services.coordinator.WriteEncodedBatch(std::move(mutations_), type_ == BatchType::kLogged,
                                                std::move(options));
}

}  // namespace tholos::cql
