// What the server remembers of results' columns.
//
//   ColumnSpecsCache     one a shard: the encoded columns of a prepared statement's results, by the
//                        address of the columns that the plan shares with them
//   PreparedMetadata     one a node: which columns a statement has had whenever it was prepared
//
// A client that prepared a statement does not want its columns with every result (skip_metadata).
// After ALTER TABLE it must get them all the same. In version 5 it says which columns it knows, by
// their id. Before, it does not: then columns are left out only while they are those that every
// PREPARE of the statement on this node was answered with. (A column that came and went leaves the
// columns as they were at first, and clients that know others.) When they are others, a connection's
// first execution is answered with UNPREPARED, as Cassandra does, so that drivers that do not look
// at the columns of a result, or forget them, prepare again; from then on results come with their
// columns.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/time.h"
#include "cql/protocol/result.h"
#include "cql/query_processor.h"

namespace tholos::node::native {

// Confined to its shard.
class ColumnSpecsCache {
 public:
  using Columns = std::shared_ptr<const std::vector<cql::ResultColumn>>;
  // Valid until the next call.
  const cql::protocol::ColumnSpecs& Get(uint8_t version, const Columns& columns);

 private:
  // Plans whose columns are kept alive; then all are forgotten.
  static constexpr size_t kEntriesMax = 1024;
  struct Entry {
    Columns columns;
    cql::protocol::ColumnSpecs specs;
  };
  absl::flat_hash_map<std::pair<const void*, uint8_t>, Entry> entries_;
};

// Thread-safe.
class PreparedMetadata {
 public:
  // A PREPARE of `id` is answered with these columns.
  void Record(const cql::PreparedId& id, const std::string& metadata_id);
  // An execution was answered with UNPREPARED because the statement's columns are now `metadata_id`.
  void NoteRefusal(const cql::PreparedId& id, const std::string& metadata_id,
                   base::MonotonicTime now);
  // Whether that has happened more than once after `since`.
  bool RefusedRepeatedly(const cql::PreparedId& id, const std::string& metadata_id,
                         base::MonotonicTime since) const;
  // The columns of all of them; an id that no columns have if they differed. Empty if nothing was
  // recorded.
  std::string Find(const cql::PreparedId& id) const;
  // Grows when what was found may be another one now.
  uint64_t changes() const { return changes_.load(std::memory_order_acquire); }

 private:
  static constexpr size_t kEntriesMax = 100'000;
  mutable absl::Mutex mutex_;
  // By the first byte of the id, which is a hash. Growing or clearing one large map would hold a shard for 40 ms.
  std::array<absl::flat_hash_map<cql::PreparedId, std::string>, 256> ids_ ABSL_GUARDED_BY(mutex_);
  struct Refusals {
    std::optional<base::MonotonicTime> last;
    std::optional<base::MonotonicTime> before_last;
  };
  // By the statement's id and the id of its columns.
  absl::flat_hash_map<std::pair<cql::PreparedId, std::string>, Refusals> refusals_
      ABSL_GUARDED_BY(mutex_);
  std::atomic<uint64_t> changes_ = 0;
};

}  // namespace tholos::node::native
