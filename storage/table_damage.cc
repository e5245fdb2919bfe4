// Finding the damaged parts of a table's SSTables, and going on without them (upkeep.h).
#include <algorithm>
#include <utility>

#include "base/disk_error.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "storage/directories.h"
#include "storage/table.h"

namespace tholos::storage {
namespace {

bool IsLastingDamage(const absl::Status& status) {
  return (absl::IsDataLoss(status) || absl::IsNotFound(status)) && !base::IsDiskError(status);
}

// Reads `tokens` to the end. `*reached` follows the token of the partition that is being read.
base::Task<absl::Status> ReadThrough(const sstable::SSTable& file, sstable::TokenInterval tokens,
                                     const std::function<bool()>& stop, data::Token* reached) {
  constexpr uint64_t kEntriesBetweenYields = 1024;
  const auto source =
      file.NewSource({.range = sstable::RangeOf(tokens)}, sstable::ReadPattern::kSequential);
  for (uint64_t entries = 0;;) {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool more, co_await source->NextPartition());
    if (!more) co_return absl::OkStatus();
    *reached = source->partition().key.token;
    for (data::Item item = data::Item::kRow; item != data::Item::kEnd;) {
      THOLOS_CO_ASSIGN_OR_RETURN(item, co_await source->NextItem());
      if (++entries % kEntriesBetweenYields != 0) continue;
      if (stop()) co_return absl::CancelledError("the table is busy");
      co_await base::Yield();
    }
  }
}

// Returns a token after `tokens.first` from which the file can be read again. The steps double, so at most
// twice the damaged span is given up.
base::Task<absl::StatusOr<std::optional<data::Token>>> FindReadable(const sstable::SSTable& file,
                                                                    sstable::TokenInterval tokens) {
  const uint64_t span = static_cast<uint64_t>(tokens.last) - static_cast<uint64_t>(tokens.first);
  for (uint64_t step = 1; step != 0 && step <= span; step *= 2) {
    const auto from = static_cast<data::Token>(static_cast<uint64_t>(tokens.first) + step);
    const auto source = file.NewSource({.range = sstable::RangeOf({from, tokens.last})});
    const absl::Status read = (co_await source->NextPartition()).status();
    if (read.ok()) co_return from;
    if (!IsLastingDamage(read)) co_return read;
  }
  co_return std::nullopt;
}

// A reader finds the end of a range by the partition after it. The loss therefore begins with the last
// partition that could be entered, and reads of the tokens before it never touch the damaged block.
base::Task<absl::Status> FindLostTokens(base::FileSystem& fs, sstable::OpenOptions options,
                                        sstable::TokenIntervals held,
                                        const std::function<bool()>& stop, Damage* damage) {
  const auto note = [damage](const absl::Status& error) {
    if (damage->error.empty()) damage->error = std::string(error.message());
  };
  const auto file = co_await sstable::SSTable::Open(fs, std::move(options));
  if (!file.ok()) {
    if (!IsLastingDamage(file.status())) co_return file.status();
    note(file.status());
    damage->lost = std::move(held);
    co_return absl::OkStatus();
  }
  damage->oldest_tombstone_seconds = (*file)->metadata().statistics.min_local_deletion_seconds;
  for (sstable::TokenInterval rest : held) {
    while (true) {
      const absl::Status read = co_await ReadThrough(**file, rest, stop, &rest.first);
      if (read.ok()) break;
      if (!IsLastingDamage(read)) co_return read;
      note(read);
      THOLOS_CO_ASSIGN_OR_RETURN(const auto next, co_await FindReadable(**file, rest));
      damage->lost.push_back({rest.first, next.has_value() ? *next - 1 : rest.last});
      if (!next.has_value()) break;
      rest.first = *next;
    }
  }
  co_return absl::OkStatus();
}

}  // namespace

bool Table::CollectSuspects() {
  for (const uint64_t generation : files_->TakeSuspects(options_.shard))
    suspects_.insert(generation);
  return !suspects_.empty();
}

base::Task<absl::StatusOr<std::vector<Damage>>> Table::FindDamage(bool all_files,
                                                                  const std::atomic<bool>* stop) {
  CollectSuspects();
  std::vector<Damage> found;
  std::set<uint64_t> checked;
  absl::Status unread;
  const auto is_wanted = [&](const LiveTable& live) {
    return Keeps(live) && !checked.contains(live.generation) &&
           (all_files || suspects_.contains(live.generation));
  };
  const std::function<bool()> cancelled = [this, stop] { return *stop || cancel_compactions_; };
  // Files that are written from now on are not checked, so this ends under any load.
  const uint64_t newest = files_->NextGeneration();
  while (true) {
    const auto turn = co_await compacting_.Acquire(1);
    if (stopping_) co_return absl::UnavailableError("storage: the table is closing");
    const TableFiles::Part listed = co_await files_->PartOf(options_.shard);
    const auto live = std::ranges::find_if(listed.tables, is_wanted);
    if (live == listed.tables.end() || live->generation > newest) break;
    const auto throttled = ThrottledFileSystem(deps_.fs, deps_.throttle, deps_.clock);
    Damage damage{.shard = options_.shard,
                  .generation = live->generation,
                  .shared = storage::IsShared(files_->layout(), *live)};
    files_->Pin(live->generation);
    const absl::Status read = co_await base::RunOn(deps_.executor.background(),
                                                   FindLostTokens(*throttled,
                                                                  {.directory = files_->directory(),
                                                                   .generation = live->generation,
                                                                   .written_as = live->written_as,
                                                                   .table = schema_->id},
                                                                  live->held, cancelled, &damage));
    files_->Unpin(live->generation);
    if (absl::IsCancelled(read)) co_return read;
    // A file that the disk does not give must not keep the others from being healed.
    unread.Update(read);
    checked.insert(live->generation);
    if (read.ok() && !damage.lost.empty()) found.push_back(std::move(damage));
  }
  std::erase_if(suspects_, [newest](uint64_t generation) { return generation < newest; });
  if (found.empty() && !unread.ok()) co_return unread;
  co_return found;
}

base::Task<absl::Status> Table::SetAside(Damage damage) {
  Pause pause;
  co_await PauseCompactions(&pause);
  if (stopping_) co_return absl::UnavailableError("storage: the table is closing");
  const TableFiles::Part listed = co_await files_->PartOf(options_.shard);
  const auto live = std::ranges::find(listed.tables, damage.generation, &LiveTable::generation);
  if (live == listed.tables.end()) co_return absl::AbortedError("the file is no longer in use");
  LiveTable left = *live;
  for (const sstable::TokenInterval& lost : damage.lost)
    left.held = sstable::Without(left.held, lost);
  // A compaction or a stream would seek tokens beyond the file's contents in its first or last block.
  if (const auto open = std::ranges::find(parts_, damage.generation, &Part::generation);
      open != parts_.end())
    left.held = sstable::Intersection(left.held, sstable::ContentsOf(open->table->metadata()));

  // The link is a courtesy. A missing file or a full disk must not keep the table damaged.
  const std::string name = "/" + sstable::FileName(damage.generation);
  const std::string aside = files_->directory() + "/damaged";
  if ((co_await MakeDirectoriesDurably(deps_.fs, aside)).ok())
    (co_await deps_.fs.Link(files_->directory() + name, aside + name)).IgnoreError();

  THOLOS_CO_RETURN_IF_ERROR(
      co_await files_->Install({.shard = options_.shard, .narrowed = {left}}));
  Narrow(left);
  if (unopened_.empty()) damage_ = absl::OkStatus();
  Publish();
  if (cached_rows_ != nullptr) cached_rows_->Clear();
  failed_inputs_.erase(damage.generation);
  suspects_.erase(damage.generation);

  // Snapshots and streams take whole files, so the damaged one must go.
  const auto part = std::ranges::find(parts_, damage.generation, &Part::generation);
  if (part == parts_.end() || IsShared(*part)) co_return absl::OkStatus();
  const sstable::CompactionPick pick{.reason = sstable::CompactionPick::Reason::kDropped,
                                     .bytes = part->bytes,
                                     .generations = {damage.generation}};
  Claim(pick);
  pause = Pause();
  {
    const auto turn = co_await compacting_.Acquire(1);
    if (!stopping_ && std::ranges::count(parts_, damage.generation, &Part::generation) > 0)
      NoteCompaction(pick.generations, co_await Merge(pick, MergeKind::kWithoutPurge));
  }
  compacting_now_.erase(damage.generation);
  co_return absl::OkStatus();
}

}  // namespace tholos::storage
