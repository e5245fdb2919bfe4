// The entries of a change log. They name what a write has touched, and hold no values.
// docs/internals/watch.md has the layout.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/coding.h"
#include "data/mutation_view.h"
#include "sstable/compaction/token_interval.h"

namespace tholos::storage {

enum class ChangeType : uint8_t {
  kWrite = 1,
  // The others are markers: the node's data of some tokens has changed without entries.
  kStreamed = 2,  // It was copied from another node, whose log has the entries.
  kUnlogged = 3,  // It is older than the log, or was damaged. Other replicas may have the entries.
  kReloaded = 4,  // It was restored or imported, or most replicas were lost. No log has entries.
};

// A view of one encoded entry.
struct ChangeEntry {
  ChangeType type = ChangeType::kWrite;
  data::Token token = 0;    // 0 in a marker
  int64_t wall_micros = 0;  // It decides nothing but how logs are interleaved.
  std::string_view body;    // All replicas of a write have the same.
  std::string_view encoded;
};

// The part of a partition that a write has touched.
struct ChangedPart {
  enum class Kind : uint8_t { kInsert = 1, kUpdate = 2, kStatic = 3, kRange = 4, kPartition = 5 };
  Kind kind = Kind::kUpdate;
  data::Slice rows;  // For a single row, `lower` is its clustering key.
  data::Timestamp timestamp = 0;
  uint64_t content_hash = 0;
};

struct LoggedWrite {
  std::string key;
  std::vector<ChangedPart> parts;
};

struct ChangeMarker {
  ChangeType type = ChangeType::kReloaded;
  sstable::TokenIntervals tokens = {sstable::TokenInterval::All()};
  // Only in kStreamed: from which node, and by which epoch.
  base::Uuid source;
  uint64_t epoch = 0;
};

void PutChange(std::string* out, int64_t wall_micros, const data::MutationView& write);
void PutChange(std::string* out, int64_t wall_micros, const ChangeMarker& marker);
// Fails the reader if the entry is malformed. It does not check the body.
ChangeEntry TakeChange(base::Reader* in);
// kDataLoss: the body is malformed.
absl::StatusOr<LoggedWrite> DecodeLoggedWrite(std::string_view body);
absl::StatusOr<ChangeMarker> DecodeChangeMarker(const ChangeEntry& entry);

}  // namespace tholos::storage
