// The entries of materialized views. All functions are pure. docs/internals/views.md has the argument.
//
// An entry is a row with the view's primary key, and says that the table may have such a row. Its cells are *witnesses*. Each has the
// timestamp of a write that gave the row this key, and is deleted at that timestamp once the write can no longer show. Writes share a
// witness if they have the same path:
//
//   period   0 for a timestamp near the writer's clock. Any other could lie under the tombstone of an earlier witness, while the
//            table has purged its own. It therefore gets the number of the present period, whose witnesses are deleted only if the
//            table keeps its tombstones beyond that period. A build has period 1, in which nobody else writes.
//   expiry   The write's, rounded up. In a shared witness, the TTL of a write that failed would end that of one that did not.
//   key      The table's partition key, unless View::keeps_key_bytes.
#pragma once

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "data/read.h"
#include "data/schema/views.h"

namespace tholos::coordinator {

// A witness stays this long after it was proved superseded. A statement that is younger has lost no entry to a concurrent write.
inline constexpr absl::Duration kRemovalDelay = absl::Milliseconds(20);

struct EntryTime {
  enum class Source : uint8_t { kWrite, kLoadOrSweep, kBuild };
  int64_t now_seconds = 0;
  Source source = Source::kWrite;
};
// Appends the entries for the live values of `update`. kInvalid: the key of some row is too long, and the others were appended.
absl::Status AddEntries(const data::View& view, const data::Partition& update, EntryTime time,
                        std::vector<data::Mutation>* out);
// Refuses a write whose rows some view could not hold.
absl::Status CheckViewKeys(const data::Schema& schema, const data::TableId& table,
                           std::string_view mutation);

// An entry, and the row of the table to which it points.
struct ViewPointer {
  data::DecoratedKey entry_key;
  data::Row entry;
  data::DecoratedKey key;
  std::string clustering;
  std::string value;  // of View::by_column
  bool value_in_partition_key = false;

  data::ReadCommand ReadOfRow(const data::View& view, int64_t now_seconds) const;
  // Whether this row of the table is alive and has the entry's key.
  bool Matches(const data::View& view, const data::Row& row, int64_t now_seconds) const;
  // Whether a live value of View::by_column is the one of this entry.
  bool HasValue(const data::View& view, std::string_view live) const;
};
// In the order of the entries. Only without View::keeps_key_bytes can an entry have several.
absl::StatusOr<std::vector<ViewPointer>> PointersOf(const data::View& view,
                                                    std::vector<data::Partition> entries);

// Entries and pointers repeat the partition key of each row, which a page counts once. This ends a page where the repeats pass 256 KiB.
void CutAtKeyBytes(std::vector<data::Partition>* page, std::optional<data::Position>* next);

// Removes from a read repair the deleted entries that the replica does not have. It has purged them, and would get them back for ever.
void DropPurgedEntries(const data::ReadResult& of_replica, std::vector<data::Partition>* repairs);

// Turns the witnesses that were deleted since the second before `now_seconds` into live cells, which WasRemoved tells from the others.
void ShowRemovedEntries(int64_t now_seconds, std::vector<data::Partition>* entries);
inline bool WasRemoved(const data::Cell& witness) { return !witness.value.empty(); }

// Whether `witness` lasts at least as long as `other`, whatever happens to the row.
bool Outlasts(const data::Cell& witness, const data::Cell& other);

enum class WitnessState : uint8_t {
  kNeeded,
  kRedundant,   // Another witness of the entry outlasts it.
  kSuperseded,  // The table has a later value or deletion, or the write has expired.
  kOrphaned,  // It is old, and the table has no trace of its write, which has failed or whose deletion is purged.
};
// `found` is what one replica has of the row, with tombstones.
WitnessState JudgeWitness(const data::View& view, const ViewPointer& pointer,
                          const data::Cell& witness, const data::Partition& found,
                          int64_t now_seconds);

}  // namespace tholos::coordinator
