// SnapshotKeeper: the engine's owner decides which tables get a last snapshot before their data goes, and
// stores a note of its own in every snapshot. The engine calls it on shard 0.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/async/task.h"
#include "data/schema/schema.h"

namespace tholos::storage {

inline constexpr char kSnapshotNoteFile[] = "note";
inline constexpr uint64_t kSnapshotNoteBytesMax = 64 << 20;

class SnapshotKeeper {
 public:
  virtual ~SnapshotKeeper() = default;

  // Called before the flush of a snapshot. The result is called after it, and returns the note.
  using Note = std::function<std::string()>;
  virtual Note BeginNote(const data::TableSchema& table, bool automatic) = 0;

  // `next` drops, truncates or replaces the table. Returns the name of its last snapshot, or an empty
  // string if it gets none.
  virtual std::string LastSnapshotName(const data::TableSchema& table,
                                       const data::Schema& next) = 0;
  // The table would have got a last snapshot with this note, but has no data on this node.
  virtual base::Task<void> OnEmpty(data::TableId table, std::string note) = 0;
  // The table gets no last snapshot, or it could not be taken.
  virtual base::Task<void> OnNoSnapshot(data::TableSchema table) = 0;
  // The last snapshot was taken.
  virtual void OnLastSnapshot() = 0;
};

}  // namespace tholos::storage
