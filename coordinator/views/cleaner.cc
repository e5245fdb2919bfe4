#include "coordinator/views/cleaner.h"

#include <algorithm>

#include "base/async/when_all.h"
#include "base/checksum.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/requests.h"
#include "coordinator/views/build_progress.h"
#include "coordinator/views/witness_proof.h"

namespace tholos::coordinator {
namespace {

constexpr int kCleanWorkersMax = 4;
constexpr absl::Duration kCleanTimeout = absl::Seconds(10);
constexpr absl::Duration kSkewWithoutBound = absl::Seconds(10);
// Entries that cannot be removed yet would otherwise double the cost of every read that meets them.
constexpr absl::Duration kPauseAfterNothing = absl::Milliseconds(100);

std::span<ViewPointer> TakePointers(std::span<ViewPointer>* rest, size_t count) {
  const std::span<ViewPointer> part = rest->first(std::min(count, rest->size()));
  *rest = rest->subspan(part.size());
  return part;
}

uint64_t IdOfEntry(const data::View& view, const ViewPointer& pointer) {
  return base::ContentHash128(base::StrCat(view.entries->id.AsBytes(), pointer.entry_key.token,
                                           pointer.entry.clustering))
      .low;
}

}  // namespace

base::Task<void> EntryCleaner::Select(data::ViewPtr view, std::vector<ViewPointer> pointers,
                                      PointerBatch* candidates) {
  for (std::span rest(pointers); !rest.empty();) {
    const auto part = TakePointers(&rest, kProvedAtOnce);
    const auto states =
        co_await ProveWitnesses(shard_, *view, part, ProofBy::kNearest, PastSeconds());
    for (size_t i = 0; i < part.size(); ++i)
      if (std::ranges::count(states[i], WitnessState::kNeeded) < std::ssize(states[i]))
        candidates->Add(std::move(part[i]));
  }
}

int64_t EntryCleaner::PastSeconds() const {
  const absl::Duration bound = shard_.time.skew.max();
  return NowSeconds() - absl::ToInt64Seconds(bound == absl::InfiniteDuration()
                                                 ? kSkewWithoutBound
                                                 : absl::Ceil(bound, absl::Seconds(1)));
}

// Many proofs share a round trip between datacenters, but fewer if replicas send whole rows.
size_t EntryCleaner::EntriesAtOnce(const data::View& view) const {
  const ring::ClusterState& state = *shard_.cluster.state.Get();
  if (state.datacenters().size() <= 1) return kProvedAtOnce;
  return kProvedAtOnce * (view.by_column.has_value() ? 64 : 8);
}

// A later value may be older than the view, and come from a replica that the build has not scanned yet.
base::Task<absl::Status> EntryCleaner::Enter(const data::View& view,
                                             std::vector<data::Partition> rows) {
  std::vector<data::Mutation> entries;
  for (const data::Partition& row : rows)
    THOLOS_CO_RETURN_IF_ERROR(
        AddEntries(view, row, {PresentTime(shard_.time) / 1'000'000}, &entries));
  co_return co_await writer_.WriteEntries(std::move(entries),
                                          {.consistency = ConsistencyLevel::kEachQuorum,
                                           .deadline = shard_.clock.Now() + kCleanTimeout,
                                           .background = true});
}

base::Task<absl::Status> EntryCleaner::FindDeletions(const data::View& view,
                                                     std::span<ViewPointer> pointers,
                                                     PointerBatch* orphans,
                                                     std::vector<data::Mutation>* deletions) {
  const bool may_lack_entries = IsBuilding(view) && view.by_column.has_value() &&
                                !shard_.options.faults.Has("only_entry_cleaned");
  std::vector<data::Partition> superseding;
  const auto states =
      co_await ProveWitnesses(shard_, view, pointers, ProofBy::kQuorums, PastSeconds(),
                              may_lack_entries ? &superseding : nullptr);
  THOLOS_CO_RETURN_IF_ERROR(co_await Enter(view, std::move(superseding)));
  const int64_t now_seconds = NowSeconds();
  std::vector<data::Mutation> successors;
  for (size_t i = 0; i < pointers.size(); ++i) {
    ViewPointer& pointer = pointers[i];
    const auto has = [&](WitnessState state) { return std::ranges::count(states[i], state) > 0; };
    data::Row row{.clustering = pointer.entry.clustering};
    for (auto state = states[i].begin(); const data::Cell& witness : pointer.entry.cells) {
      const bool stays = *state == WitnessState::kNeeded ||
                         (*state == WitnessState::kOrphaned && orphans != nullptr);
      if (!stays || shard_.options.faults.Has("early_entries_cleaned"))
        row.cells.push_back(
            data::Cell::Tombstone(witness.column, witness.timestamp, now_seconds).At(witness.path));
      ++state;
    }
    if (!row.cells.empty())
      deletions->push_back(
          {view.entries->id, {.key = pointer.entry_key, .rows = {std::move(row)}}});
    if (has(WitnessState::kRedundant))
      successors.push_back({view.entries->id, {.key = pointer.entry_key, .rows = {pointer.entry}}});
    if (has(WitnessState::kOrphaned) && orphans != nullptr) orphans->Add(std::move(pointer));
  }
  // No replica may lose a redundant witness before it has the one that outlasts it.
  co_return co_await writer_.WriteEntries(std::move(successors),
                                          {.consistency = ConsistencyLevel::kAllInRing,
                                           .deadline = shard_.clock.Now() + kCleanTimeout,
                                           .background = true});
}

base::Task<absl::StatusOr<size_t>> EntryCleaner::Clean(data::ViewPtr view,
                                                       std::vector<ViewPointer> pointers,
                                                       PointerBatch* orphans) {
  std::vector<std::vector<data::Mutation>> deletions((pointers.size() + kProvedAtOnce - 1) /
                                                     kProvedAtOnce);
  absl::Status status;
  size_t done = 0;
  for (std::span rest(pointers); !rest.empty() && !shard_.time.skew.TooWrong();) {
    std::vector<base::Task<absl::Status>> proofs;
    for (auto round = TakePointers(&rest, EntriesAtOnce(*view)); !round.empty();)
      proofs.push_back(FindDeletions(*view, TakePointers(&round, kProvedAtOnce), orphans,
                                     &deletions[done + proofs.size()]));
    const std::vector<absl::Status> outcomes = co_await base::WhenAll(std::move(proofs));
    for (const absl::Status& outcome : outcomes) {
      if (!outcome.ok()) deletions[done].clear();
      status.Update(outcome);
      ++done;
    }
  }
  std::erase_if(deletions, [](const auto& part) { return part.empty(); });
  if (!deletions.empty() && view->by_column.has_value()) co_await base::SleepFor(kRemovalDelay);
  size_t cleaned = 0;
  for (std::vector<data::Mutation>& part : deletions) {
    const size_t count = part.size();
    THOLOS_CO_RETURN_IF_ERROR(co_await writer_.WriteEntries(
        std::move(part), {.consistency = ConsistencyLevel::kOne,
                          .deadline = shard_.clock.Now() + kCleanTimeout,
                          .background = true}));
    shard_.metrics.entries_cleaned.Add(count);
    cleaned += count;
  }
  if (!status.ok()) co_return status;
  co_return cleaned;
}

void EntryCleaner::Offer(const data::ViewPtr& view, std::vector<ViewPointer> stale) {
  if (stale.empty()) return;
  auto offer = std::ranges::find(offers_, view, &Offered::view);
  for (ViewPointer& pointer : stale) {
    if (offered_bytes_ >= PointerBatch::kBytesMax) break;
    const uint64_t id = IdOfEntry(*view, pointer);
    if (!offered_ids_.insert(id).second) continue;
    if (offer == offers_.end()) offer = offers_.insert(offer, {.view = view});
    offered_bytes_ += PointerBatch::BytesOf(pointer);
    offer->ids.push_back(id);
    offer->batch.Add(std::move(pointer));
  }
  if (offers_.empty() || workers_ == kCleanWorkersMax) return;
  const base::OwnerScope scope(base::WorkOwner::Maintenance());
  shard_.work.background.SpawnNow(CleanOffered());
}

base::Task<void> EntryCleaner::CleanOffered() {
  ++workers_;
  while (!offers_.empty() && !shard_.work.background.stopped()) {
    Offered offer = std::move(offers_.front());
    offers_.pop_front();
    PointerBatch left_to_the_sweep;
    // A stale entry changes no result, and the sweep reports an error that lasts.
    if ((co_await Clean(offer.view, std::move(offer.batch.pointers), &left_to_the_sweep))
            .value_or(0) == 0)
      co_await base::SleepFor(kPauseAfterNothing);
    for (const uint64_t id : offer.ids) offered_ids_.erase(id);
    offered_bytes_ -= offer.batch.bytes;
  }
  --workers_;
}

}  // namespace tholos::coordinator
