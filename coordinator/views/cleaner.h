// EntryCleaner deletes the witnesses that no row needs, with the proof of witness_proof.h.
#pragma once

#include <deque>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "coordinator/views/entries.h"
#include "coordinator/write/write.h"

namespace tholos::coordinator {

// Entries that wait to be cleaned.
struct PointerBatch {
  static constexpr size_t kBytesMax = 8 << 20;

  static size_t BytesOf(const ViewPointer& pointer) {
    return 2 * (pointer.entry_key.key.size() + data::ApproximateBytes(pointer.entry));
  }
  void Add(ViewPointer pointer) {
    bytes += BytesOf(pointer);
    pointers.push_back(std::move(pointer));
  }

  std::vector<ViewPointer> pointers;
  size_t bytes = 0;
};

// Confined to its shard.
class EntryCleaner {
 public:
  EntryCleaner(ShardContext& shard, Writer& writer, const base::Clock& expiry_clock)
      : shard_(shard), writer_(writer), expiry_clock_(expiry_clock) {}

  // Adds the entries of which the nearest replica could spare a witness.
  base::Task<void> Select(data::ViewPtr view, std::vector<ViewPointer> pointers,
                          PointerBatch* candidates);
  // Returns how many entries it has changed. Those with orphaned witnesses go to `orphans`. If that is null, the caller has outwaited the
  // requests that wrote the entries, and such witnesses are deleted too.
  base::Task<absl::StatusOr<size_t>> Clean(data::ViewPtr view, std::vector<ViewPointer> pointers,
                                           PointerBatch* orphans);
  // Cleans in the background. If too many are waiting, the entries are left to a later read or to the sweep.
  void Offer(const data::ViewPtr& view, std::vector<ViewPointer> stale);

  // A time that no jump of the clocks has moved ahead.
  int64_t NowSeconds() const { return expiry_clock_.WallSeconds(); }

 private:
  struct Offered {
    data::ViewPtr view;
    PointerBatch batch;
    std::vector<uint64_t> ids;
  };

  base::Task<void> CleanOffered();
  base::Task<absl::Status> Enter(const data::View& view, std::vector<data::Partition> rows);
  base::Task<absl::Status> FindDeletions(const data::View& view, std::span<ViewPointer> pointers,
                                         PointerBatch* orphans,
                                         std::vector<data::Mutation>* deletions);
  size_t EntriesAtOnce(const data::View& view) const;
  // What has expired by this time has expired for every reader.
  int64_t PastSeconds() const;

  ShardContext& shard_;
  Writer& writer_;
  const base::Clock& expiry_clock_;
  std::deque<Offered> offers_;
  // These two also count the offers that are being cleaned.
  absl::flat_hash_set<uint64_t> offered_ids_;
  size_t offered_bytes_ = 0;
  int workers_ = 0;
};

}  // namespace tholos::coordinator
