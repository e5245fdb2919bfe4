#include "node/native/metadata.h"

#include <string_view>
#include <utility>

namespace tholos::node::native {
namespace {

// Shorter than an id of columns.
constexpr std::string_view kSeveral = "several";

uint8_t PartOf(const cql::PreparedId& id) { return id.empty() ? 0 : static_cast<uint8_t>(id[0]); }

}  // namespace

const cql::protocol::ColumnSpecs& ColumnSpecsCache::Get(uint8_t version, const Columns& columns) {
  const std::pair<const void*, uint8_t> key(columns.get(), version);
  if (const auto found = entries_.find(key); found != entries_.end()) return found->second.specs;
  if (entries_.size() >= kEntriesMax) entries_.clear();
  Entry& entry = entries_[key];
  entry.columns = columns;
  entry.specs = cql::protocol::EncodeColumnSpecs(version, *columns);
  entry.specs.id = cql::protocol::MetadataId(*columns);
  return entry.specs;
}

void PreparedMetadata::Record(const cql::PreparedId& id, const std::string& metadata_id) {
  absl::MutexLock lock(&mutex_);
  auto& ids = ids_[PartOf(id)];
  // Forgetting is safe: results then come with their columns.
  if (ids.size() >= kEntriesMax / ids_.size()) {
    ids.clear();
    changes_.fetch_add(1, std::memory_order_release);
  }
  std::string& known = ids.try_emplace(id, metadata_id).first->second;
  if (known == metadata_id || known == kSeveral) return;
  known = kSeveral;
  changes_.fetch_add(1, std::memory_order_release);
}

void PreparedMetadata::NoteRefusal(const cql::PreparedId& id, const std::string& metadata_id,
                                   base::MonotonicTime now) {
  absl::MutexLock lock(&mutex_);
  if (refusals_.size() >= kEntriesMax) refusals_.clear();
  Refusals& refusals = refusals_[{id, metadata_id}];
  refusals.before_last = std::exchange(refusals.last, now);
}

bool PreparedMetadata::RefusedRepeatedly(const cql::PreparedId& id, const std::string& metadata_id,
                                         base::MonotonicTime since) const {
  absl::MutexLock lock(&mutex_);
  const auto found = refusals_.find({id, metadata_id});
  return found != refusals_.end() && found->second.before_last > since;
}

std::string PreparedMetadata::Find(const cql::PreparedId& id) const {
  absl::MutexLock lock(&mutex_);
  const auto& ids = ids_[PartOf(id)];
  const auto found = ids.find(id);
  return found == ids.end() ? std::string() : found->second;
}

}  // namespace tholos::node::native
