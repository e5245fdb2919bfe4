// RowCursor: the partitions, rows and changes of a PartitionSource (source.h), with rows that stay encoded.
//
// Memtables and SSTables implement it. A move is a plain call. One that needs the disk, or has failed, returns kWait:
//
//   Step step;
//   while ((step = cursor.NextItem()) == Step::kWait) THOLOS_CO_RETURN_IF_ERROR(co_await cursor.Wait());
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/async/task.h"
#include "data/source.h"

namespace tholos::data {

// kSkipped comes only from a merge: it has passed something that makes no difference, and is to be called again.
enum class Step : uint8_t { kEnd, kPartition, kRow, kChange, kWait, kSkipped };

// Used by one task at a time. After an error, only destruction is allowed.
class RowCursor {
 public:
  RowCursor() = default;
  RowCursor(const RowCursor&) = delete;
  RowCursor& operator=(const RowCursor&) = delete;
  virtual ~RowCursor() = default;

  // kPartition, kEnd or kWait. It skips what is left of the present partition.
  virtual Step NextPartition() = 0;
  // kRow, kChange, kEnd or kWait.
  virtual Step NextItem() = 0;
  // After it, the move that returned kWait is called again.
  virtual base::Task<absl::Status> Wait() = 0;

  // Leaves out the rows and changes before `at`: the keys below it or, if reversed, those from it on. The next item says what
  // deletion is in effect there. False: the cursor cannot seek, and nothing has changed.
  // REQUIRES: `at` is not empty, and the latest item is not behind it.
  virtual bool SkipTo(std::string_view /*at*/) { return false; }
  // The reader calls this before it lets other work of its loop run. It needs at most so many further rows that are live then,
  // and at most so many further bytes.
  struct Needs {
    uint64_t live_rows = std::numeric_limits<uint64_t>::max();
    int64_t now_seconds = 0;
    uint64_t bytes = 1 << 20;
  };
  virtual void BeforeSuspend(const Needs& /*needs*/) {}
  // The error for a present row that cannot be decoded, with its file and block.
  virtual absl::Status MalformedRow() const = 0;

  const PartitionHeader& partition() const { return header_; }
  // These are valid until the next move. `clustering` is also the position of a change.
  std::string_view clustering() const { return clustering_; }
  std::string_view body() const { return body_; }
  const Deletion& deletion() const { return deletion_; }

 protected:
  PartitionHeader header_;
  std::string_view clustering_;
  std::string_view body_;
  Deletion deletion_;  // of the latest change
};

// Decodes the rows of `cursor`. `selection` is kept for as long as the cursor, which may refer to it.
std::unique_ptr<PartitionSource> DecodingSource(std::unique_ptr<const Selection> selection,
                                                std::unique_ptr<RowCursor> cursor);

// The slices of one partition that a cursor has yet to read, in the order of reading. It copies none of them.
class SlicesLeft {
 public:
  // `selection` outlives it.
  explicit SlicesLeft(const Selection& selection) : selection_(selection) {}

  // Starts with Selection::SlicesOf.
  void Start(const DecoratedKey& partition);
  // Starts again, with what RowCursor::SkipTo leaves.
  void StartAt(std::string_view at);

  size_t size() const { return slices_.size(); }
  bool empty() const { return slices_.empty(); }
  // The bounds of the present slice.
  std::string_view lower() const { return lower_; }
  std::string_view upper() const { return upper_; }
  void Pop();

 private:
  void StartWithAll();
  void TakeBounds();

  const Selection& selection_;
  std::span<const Slice> slices_;
  std::string start_;
  std::string_view lower_;
  std::string_view upper_;
};

}  // namespace tholos::data
