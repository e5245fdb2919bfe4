#include "coordinator/truncations.h"

#include "coordinator/system_schema.h"

namespace tholos::coordinator {

Truncations::Truncations(storage::Engine& engine) : table_(engine, TruncationsTable()) {}

base::Task<absl::Status> Truncations::Load() {
  return table_.ForEach([this](const replica::OwnTable::Entry& entry) {
    const auto table = base::Uuid::FromBytes(entry.key);
    if (!table.ok() || entry.value.size() != 8) return;
    moments_[*table] = data::DecodeBigint(entry.value);
  });
}

bool Truncations::Covers(const data::TableId& table, int64_t created_micros) const {
  const auto emptied = moments_.find(table);
  return emptied != moments_.end() && created_micros <= emptied->second;
}

}  // namespace tholos::coordinator
