// EntryCleaner deletes the witnesses that no row needs. It acts only on rows about which all replicas agree, because a read at
// any level must find the entry of every row that it could return.
#pragma once

#include <vector>

#include "coordinator/views/entries.h"
#include "coordinator/write/write.h"

namespace tholos::coordinator {

// Confined to its shard.
class EntryCleaner {
 public:
  // What the caller knows of the entries.
  enum class Evidence : uint8_t {
    kRead,
    kReadAtAll,  // Every replica has their witnesses, so redundant ones go too.
    kOutwaited,  // Also, the requests that wrote them have ended since, so orphaned ones go too.
  };

  EntryCleaner(ShardContext& shard, Writer& writer, const base::Clock& expiry_clock)
      : shard_(shard), writer_(writer), expiry_clock_(expiry_clock) {}

  // Returns the entries with orphaned witnesses that it had to keep.
  base::Task<absl::StatusOr<std::vector<ViewPointer>>> Clean(data::ViewPtr view,
                                                             std::vector<ViewPointer> pointers,
                                                             Evidence evidence);
  // Cleans in the background. If it is busy, the entries are left to a later read or to the sweep.
  void Offer(data::ViewPtr view, std::vector<ViewPointer> stale);

  // A time that no jump of the clocks has moved ahead.
  int64_t NowSeconds() const { return expiry_clock_.WallSeconds(); }

 private:
  base::Task<void> CleanOffered(data::ViewPtr view, std::vector<ViewPointer> stale);
  // An element is empty if the replicas differ, or one has not responded.
  base::Task<std::vector<std::optional<data::Partition>>> ReadAgreed(
      const data::View& view, std::span<const ViewPointer> pointers, int64_t now_seconds);

  ShardContext& shard_;
  Writer& writer_;
  const base::Clock& expiry_clock_;
  int offers_ = 0;
  base::MonotonicTime quiet_until_;
};

}  // namespace tholos::coordinator
