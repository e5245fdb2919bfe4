#include "storage/table_files.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/annotate.h"
#include "base/check.h"
#include "base/disk_error.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/schema/generation.h"
#include "sstable/directory.h"
#include "sstable/format.h"
#include "storage/changes/change_logs.h"
#include "storage/shards/ownership.h"
#include "storage/shards/table_view.h"

namespace tholos::storage {

using base::Task;

TableFiles::TableFiles(TableFilesOptions options, base::FileSystem& fs, base::Log& log,
                       Manifest manifest)
    : options_(std::move(options)),
      fs_(fs),
      log_(log),
      home_(base::Loop::Current()),
      manifest_(std::move(manifest)) {}

TableFiles::~TableFiles() = default;

std::string TableFiles::PathOf(uint64_t generation) const {
  return base::StrCat(options_.directory, "/", sstable::FileName(generation));
}

// Opening ----------------------------------------------------------------------------------------

Task<absl::StatusOr<std::shared_ptr<TableFiles>>> TableFiles::Open(
    TableFilesOptions options, base::FileSystem& fs, base::Log& log,
    std::shared_ptr<const data::TableSchema> schema) {
  Manifest manifest{.table = schema->id,
                    .name = schema->QualifiedName(),
                    .layout = options.layout.number,
                    .flushed_before = std::vector<LogPosition>(options.layout.shards),
                    .bits = options.layout.bits};
  std::shared_ptr<TableFiles> files(
      new TableFiles(std::move(options), fs, log, std::move(manifest)));
  THOLOS_CO_RETURN_IF_ERROR(co_await files->Recover(*schema));
  co_return files;
}

Task<absl::Status> TableFiles::Recover(const data::TableSchema& schema) {
  auto entries = co_await fs_.List(options_.directory);
  if (absl::IsNotFound(entries.status())) co_return absl::OkStatus();
  if (!entries.ok()) co_return entries.status();
  auto manifest = co_await ReadManifest(fs_, options_.directory);
  if (absl::IsNotFound(manifest.status())) {
    // The directory was made and its first manifest not yet written, so there can be no SSTable.
    for (const base::DirectoryEntry& entry : *entries) {
      if (!sstable::ParseFileName(entry.name).has_value()) continue;
      co_return absl::DataLossError(base::StrCat(options_.directory, "/manifest is missing"));
    }
  } else if (manifest.ok() && data::IsEarlierId(schema, manifest->table)) {
    // The table was truncated, so all its SSTables are leftovers. The old manifest stays until the
    // first new SSTable needs one: it keeps file numbers unique, and a full disk can be truncated.
    next_generation_ = manifest_.next_generation = manifest->next_generation;
    THOLOS_CO_RETURN_IF_ERROR(co_await RemoveTree(fs_, options_.directory + "/indexes"));
  } else {
    if (!manifest.ok()) co_return manifest.status();
    THOLOS_CO_RETURN_IF_ERROR(co_await AdoptManifest(*std::move(manifest)));
  }
  // A change log that a crash has left would have a gap when the option is set again.
  if (!schema.options.cdc &&
      std::ranges::count(*entries, std::string("changes"), &base::DirectoryEntry::name) > 0)
    THOLOS_CO_RETURN_IF_ERROR(co_await RemoveChangeLog(fs_, options_.directory + "/changes"));
  co_await RemoveLeftovers(*std::move(entries));
  co_await RemoveTornSnapshots();
  co_await RemoveTransfers();
  co_return absl::OkStatus();
}

Task<absl::Status> TableFiles::AdoptManifest(Manifest manifest) {
  const auto wrong = [this](std::string_view what) {
    return absl::DataLossError(base::StrCat(options_.directory, "/manifest: ", what));
  };
  if (manifest.table != manifest_.table) co_return wrong("it belongs to another table");
  const Layout& layout = options_.layout;
  if (manifest.layout > layout.number) co_return wrong("it belongs to a later layout");
  if (manifest.layout < layout.number || manifest.bits != layout.bits) manifest.ForgetOwners();
  manifest.bits = layout.bits;
  if (manifest.layout < layout.number) {
    // All logs of the old layout were flushed before the new one was made.
    manifest.layout = layout.number;
    manifest.flushed_before.assign(layout.shards, {});
  }
  if (manifest.flushed_before.size() != layout.shards) {
    co_return wrong("it belongs to another number of shards");
  }
  manifest.name = manifest_.name;
  manifest_ = std::move(manifest);
  made_ = true;
  next_generation_ = manifest_.next_generation;
  base::MutexLock lock(&mutex_);
  for (const LiveTable& table : manifest_.tables) uses_[table.generation].state = State::kListed;
  co_return absl::OkStatus();
}

// Their generations are never given again, so what cannot be removed does no harm.
Task<void> TableFiles::RemoveLeftovers(std::vector<base::DirectoryEntry> entries) {
  for (const base::DirectoryEntry& entry : entries) {
    if (entry.is_directory) continue;
    const auto generation = sstable::ParseFileName(entry.name);
    if (generation.has_value()) {
      next_generation_ = std::max(next_generation_.load(), *generation + 1);
      if (manifest_.Find(*generation) != nullptr) continue;
    } else if (!entry.name.ends_with(".tmp")) {
      continue;
    }
    const std::string path = base::StrCat(options_.directory, "/", entry.name);
    log_.Info("storage", base::StrCat("removing ", path, ", which no manifest lists"));
    NoteLeft(co_await fs_.Remove(path));
  }
}

void TableFiles::NoteLeft(const absl::Status& removed) {
  if (removed.ok()) return;
  log_.Warning("storage",
               base::StrCat("left for the next start: ", base::ToStd(removed.message())));
}

Task<TableFiles::Part> TableFiles::PartOf(uint32_t shard) {
  return base::RunOn(home_, PartOfHere(shard));
}

Task<TableFiles::Part> TableFiles::PartOfHere(uint32_t shard) {
  auto lock = co_await changing_.Acquire(1);
  Part part{.flushed_before = manifest_.flushed_before[shard]};
  for (const LiveTable& table : manifest_.tables)
    if (auto held = HeldBy(options_.layout, shard, table)) part.tables.push_back(*std::move(held));
  co_return part;
}

// What was let go of on other shards a moment ago may not have been heard of here.
Task<void> TableFiles::Stop() {
  co_await base::RunOn(home_, StopTransfers());
  co_await base::RunOn(home_, scope_.Stop());
  std::vector<uint64_t> gone;
  {
    base::MutexLock lock(&mutex_);
    for (const auto& [generation, use] : uses_) {
      if (use.state == State::kGone && use.pins == 0) gone.push_back(generation);
    }
  }
  co_await Discard(std::move(gone));
}

// Changes ----------------------------------------------------------------------------------------

Task<absl::Status> TableFiles::EnsureDirectory() {
  return base::RunOn(home_, EnsureDirectoryHere());
}

Task<absl::Status> TableFiles::EnsureDirectoryHere() {
  if (made_) co_return absl::OkStatus();
  auto lock = co_await changing_.Acquire(1);
  co_return co_await MakeDirectory();
}

Task<absl::Status> TableFiles::MakeDirectory() {
  if (made_) co_return absl::OkStatus();
  THOLOS_CO_RETURN_IF_ERROR(co_await MakeDirectoriesDurably(fs_, options_.directory));
  THOLOS_CO_RETURN_IF_ERROR(co_await WriteManifest(fs_, options_.directory, manifest_));
  made_ = true;
  co_return absl::OkStatus();
}

Task<absl::Status> TableFiles::Install(Change change) {
  std::vector<Change> changes;
  changes.push_back(std::move(change));
  return Install(std::move(changes));
}

Task<absl::Status> TableFiles::Install(std::vector<Change> changes) {
  return base::RunOn(home_, InstallHere(std::move(changes)));
}

Task<absl::Status> TableFiles::InstallHere(std::vector<Change> changes) {
  auto lock = co_await changing_.Acquire(1);
  THOLOS_CO_RETURN_IF_ERROR(co_await MakeDirectory());
  Manifest next = manifest_;
  for (const Change& change : changes) {
    const sstable::TokenInterval slice = SliceOf(options_.layout, change.shard);
    const auto narrow = [&](uint64_t generation, const sstable::TokenIntervals& left) {
      const LiveTable* const listed = manifest_.Find(generation);
      if (listed == nullptr || !Keeps(options_.layout, change.shard, *listed)) return;
      sstable::TokenIntervals& held =
          next.tables[static_cast<size_t>(listed - manifest_.tables.data())].held;
      held = sstable::Without(held, slice);
      held.insert(held.end(), left.begin(), left.end());
      std::sort(held.begin(), held.end());
    };
    for (const uint64_t removed : change.removed) narrow(removed, {});
    for (const LiveTable& left : change.narrowed) narrow(left.generation, left.held);
    for (const uint64_t added : change.added)
      next.tables.push_back(WrittenBy(options_.layout, change.shard, added, slice));
    next.tables.insert(next.tables.end(), change.fragments.begin(), change.fragments.end());
    if (change.flushed_before.has_value()) {
      THOLOS_CHECK(*change.flushed_before >= next.flushed_before[change.shard]);
      next.flushed_before[change.shard] = *change.flushed_before;
    }
  }
  std::erase_if(next.tables, [](const LiveTable& table) { return table.held.empty(); });
  co_return co_await Commit(std::move(next));
}

Task<absl::Status> TableFiles::InstallLinked(std::vector<LiveTable> tables,
                                             std::vector<LiveTable> replaced) {
  return base::RunOn(home_, InstallLinkedHere(std::move(tables), std::move(replaced)));
}

Task<absl::Status> TableFiles::InstallLinkedHere(std::vector<LiveTable> tables,
                                                 std::vector<LiveTable> replaced) {
  auto lock = co_await changing_.Acquire(1);
  Manifest next = manifest_;
  for (const LiveTable& table : replaced)
    if (std::erase(next.tables, table) == 0)
      co_return absl::AbortedError("an SSTable has lost tokens meanwhile");
  next.tables.insert(next.tables.end(), tables.begin(), tables.end());
  co_return co_await Commit(std::move(next));
}

// With changing_ held.
Task<absl::Status> TableFiles::Commit(Manifest next) {
  std::sort(next.tables.begin(), next.tables.end(),
            [](const LiveTable& a, const LiveTable& b) { return a.generation < b.generation; });
  next.next_generation = next_generation_;
  MarkUncertain(next);
  THOLOS_CO_RETURN_IF_ERROR(co_await WriteManifest(fs_, options_.directory, next));
  manifest_ = std::move(next);
  Resolve();
  co_return absl::OkStatus();
}

void TableFiles::MarkUncertain(const Manifest& next) {
  base::MutexLock lock(&mutex_);
  for (const LiveTable& table : next.tables) {
    if (manifest_.Find(table.generation) == nullptr) {
      uses_[table.generation].state = State::kUncertain;
    }
  }
  for (const LiveTable& table : manifest_.tables) {
    if (next.Find(table.generation) == nullptr) {
      uses_[table.generation].state = State::kUncertain;
    }
  }
}

// The manifest on disk is known: so is what was uncertain.
void TableFiles::Resolve() {
  std::vector<uint64_t> gone;
  {
    base::MutexLock lock(&mutex_);
    for (auto& [generation, use] : uses_) {
      if (use.state != State::kUncertain) continue;
      const bool listed = manifest_.Find(generation) != nullptr;
      use.state = listed ? State::kListed : State::kGone;
      if (!listed && use.pins == 0) gone.push_back(generation);
    }
  }
  for (const uint64_t generation : gone) scope_.Spawn(RemoveFile(generation));
}

// Uses -------------------------------------------------------------------------------------------

Task<TableFiles::OpenedSSTable> TableFiles::OpenSSTable(sstable::OpenOptions options, bool shared) {
  if (shared) {
    if (auto open = FindShared(options.generation)) co_return open;
    co_return co_await base::RunOn(home_, OpenSharedHere(std::move(options)));
  }
  THOLOS_CO_ASSIGN_OR_RETURN(auto table, co_await sstable::SSTable::Open(fs_, std::move(options)));
  Pin(table->generation());
  table->OnLastRelease(
      [files = shared_from_this()](uint64_t generation) { files->Unpin(generation); });
  co_return table;
}

Task<TableFiles::OpenedSSTable> TableFiles::OpenSharedHere(sstable::OpenOptions options) {
  const auto turn = co_await opening_.Acquire(1);
  if (auto open = FindShared(options.generation)) co_return open;
  THOLOS_CO_ASSIGN_OR_RETURN(auto table,
                             co_await OpenSSTable(std::move(options), /*shared=*/false));
  const base::MutexLock lock(&mutex_);
  uses_[table->generation()].shared = table;
  co_return table;
}

std::shared_ptr<sstable::SSTable> TableFiles::FindShared(uint64_t generation) {
  const base::MutexLock lock(&mutex_);
  const auto use = uses_.find(generation);
  return use == uses_.end() ? nullptr : use->second.shared.lock();
}

std::shared_ptr<TableViews> TableFiles::views() {
  const base::MutexLock lock(&mutex_);
  std::shared_ptr<TableViews> views = views_.lock();
  if (views == nullptr) views_ = views = std::make_shared<TableViews>(options_.layout.sharding());
  return views;
}

void TableFiles::NoteCorruption(const absl::Status& error) {
  if (!absl::IsDataLoss(error) || base::IsDiskError(error)) return;
  const TableViews::Snapshot latest = views()->Latest();
  const base::MutexLock lock(&mutex_);
  for (uint32_t shard = 0; shard < latest.shards.size(); ++shard) {
    for (const ViewedFile& file : latest.shards[shard]->files) {
      if (file.kept && base::IsAboutFile(error, file.table->path()))
        suspects_[shard].insert(file.live.generation);
    }
  }
}

std::vector<uint64_t> TableFiles::TakeSuspects(uint32_t shard) {
  const base::MutexLock lock(&mutex_);
  const auto taken = suspects_.extract(shard);
  return taken.empty() ? std::vector<uint64_t>()
                       : std::vector(taken.mapped().begin(), taken.mapped().end());
}

void TableFiles::Pin(uint64_t generation) {
  base::MutexLock lock(&mutex_);
  ++uses_[generation].pins;
}

void TableFiles::Unpin(uint64_t generation) {
  {
    base::MutexLock lock(&mutex_);
    Use& use = uses_[generation];
    THOLOS_CHECK(use.pins > 0);
    if (--use.pins > 0 || use.state != State::kGone) return;
  }
  home_.Post([files = shared_from_this(), generation] {
    files->scope_.Spawn(files->RemoveFile(generation));
  });
}

Task<void> TableFiles::Discard(std::vector<uint64_t> generations) {
  return base::RunOn(home_, DiscardHere(std::move(generations)));
}

Task<void> TableFiles::DiscardHere(std::vector<uint64_t> generations) {
  for (const uint64_t generation : generations) {
    bool unused = false;
    {
      base::MutexLock lock(&mutex_);
      Use& use = uses_[generation];
      if (use.state == State::kNew) use.state = State::kGone;
      unused = use.state == State::kGone && use.pins == 0;
    }
    if (unused) co_await RemoveFile(generation);
  }
}

Task<void> TableFiles::RemoveFile(uint64_t generation) {
  {
    base::MutexLock lock(&mutex_);
    uses_.erase(generation);
  }
  NoteLeft(co_await sstable::RemoveTable(fs_, options_.directory, generation));
}

}  // namespace tholos::storage
