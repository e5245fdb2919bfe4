#include "backup/snapshots.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/str_split.h"
#include "backup/coverage.h"
#include "backup/objects.h"
#include "backup/text.h"
#include "base/status_macros.h"
#include "data/schema/staging.h"
#include "sstable/format.h"
#include "storage/directories.h"
#include "storage/disk/disk_budget.h"

namespace tholos::backup {
namespace {

constexpr absl::Duration kJanitorInterval = absl::Seconds(5);

std::string PathOfSnapshot(const Context& context, std::string_view table_directory, bool dropped,
                           std::string_view name) {
  return base::StrCat(storage::TablesDirectory(context.directory), "/",
                      dropped ? storage::KeptSnapshotsName(table_directory)
                              : base::StrCat(table_directory, "/snapshots"),
                      "/", name);
}

absl::StatusOr<std::string> MetadataWithOnly(const data::TableSchema& table,
                                             cluster::Metadata metadata) {
  const data::KeyspaceSchema* keyspace = metadata.schema->FindKeyspace(table.keyspace);
  if (keyspace == nullptr) return absl::NotFoundError("the keyspace is not in force yet");
  THOLOS_ASSIGN_OR_RETURN(data::Schema schema, data::Schema().WithKeyspace(*keyspace, 1));
  THOLOS_ASSIGN_OR_RETURN(schema, schema.WithTable(table, 2));
  metadata.schema = std::make_shared<const data::Schema>(schema);
  metadata.acquisitions = std::make_shared<const cluster::Acquisitions>();
  metadata.type_history = nullptr;
  metadata.roles = cluster::RoleBook::Empty();
  return metadata.Encode();
}

bool IsCopyOfAny(const SnapshotNote& note, const std::vector<std::string>& names) {
  const auto metadata = cluster::Metadata::Decode(note.metadata);
  return metadata.ok() &&
         std::ranges::any_of(metadata->schema->tables(), [&names](const auto& table) {
           return IsBackedUp(*table) && Selects(names, *table);
         });
}

// A missing directory has no entries.
Task<absl::StatusOr<std::vector<base::DirectoryEntry>>> EntriesOf(base::FileSystem& fs,
                                                                  std::string path) {
  auto entries = co_await fs.List(std::move(path));
  if (absl::IsNotFound(entries.status())) co_return std::vector<base::DirectoryEntry>();
  co_return entries;
}

}  // namespace

// Notes ------------------------------------------------------------------------------------------

TokenSet Snapshots::CompleteTokens(const data::TableSchema& table) const {
  const cluster::Metadata& metadata = *context_.cluster.metadata();
  if (metadata.unstreamed.contains({context_.self, table.keyspace})) return {};
  const ring::ClusterState::Ptr state = context_.ring.Get();
  TokenSet owned = OwnedTokens(*state, table.keyspace, context_.self);
  if (context_.repair.CheckComplete(table.id, owned).ok()) return owned;
  TokenSet complete;
  for (const ring::RangeReplicas& range :
       state->Ranges(table.keyspace).value_or(std::vector<ring::RangeReplicas>())) {
    const sstable::TokenInterval tokens = sstable::IntervalOf(range.range);
    if (context_.repair.CheckComplete(table.id, {tokens}).ok()) complete.push_back(tokens);
  }
  return replica::Common(owned, replica::Normalized(std::move(complete)));
}

Snapshots::Note Snapshots::BeginNote(const data::TableSchema& table, bool automatic) {
  return [this, table, automatic, complete_before = CompleteTokens(table)] {
    const auto metadata = MetadataWithOnly(table, *context_.cluster.metadata());
    if (!metadata.ok()) return std::string();
    return EncodeFile(
        SnapshotNote{.metadata = *metadata,
                     .owned = OwnedTokens(*context_.ring.Get(), table.keyspace, context_.self),
                     .complete = replica::Common(complete_before, CompleteTokens(table)),
                     .created_micros = context_.NowMicros(),
                     .automatic = automatic});
  };
}

std::string Snapshots::LastSnapshotName(const data::TableSchema& table, const data::Schema& next) {
  if (context_.options.auto_snapshot_ttl == absl::ZeroDuration() || !IsBackedUp(table) ||
      !table.options.allow_auto_snapshot) {
    return "";
  }
  std::string_view prefix = kDroppedPrefix;
  const auto staged =
      context_.cluster.metadata()->schema->FindTable(table.keyspace, data::StagingName(table.name));
  if (staged != nullptr && next.FindTable(staged->id) != nullptr) prefix = kReplacedPrefix;
  if (next.FindTruncatedTable(table.id) != nullptr) prefix = kTruncatedPrefix;
  return base::StrCat(prefix,
                      absl::Hex(base::Checksum64(table.id.AsBytes()) >> 32, absl::kZeroPad8));
}

// It is not synced, so that emptying empty tables stays quick. A lost note only makes undrop more careful.
Task<void> Snapshots::OnEmpty(data::TableId table, std::string note) {
  context_.WarnIfFailed("record a table without a snapshot",
                        co_await context_.fs.MakeDirectories(EmptyDirectory()));
  const auto file = co_await context_.fs.Open(base::StrCat(EmptyDirectory(), "/", table.ToString()),
                                              base::OpenMode::kCreate);
  context_.WarnIfFailed("record a table without a snapshot", file.status());
  if (!file.ok()) co_return;
  context_.WarnIfFailed("record a table without a snapshot", co_await (*file)->Write(0, note));
  context_.WarnIfFailed("record a table without a snapshot", co_await (*file)->Close());
  next_scan_micros_ = std::min(
      next_scan_micros_, ExpiryOf({.created_micros = context_.NowMicros(), .automatic = true}));
}

// Without a trace of the table, undrop would leave it out, or take an older table of its name, and report success.
Task<void> Snapshots::NoteMissing(data::TableId table, SnapshotNote note) {
  note.complete.clear();
  return OnEmpty(table, EncodeFile(note));
}

Task<void> Snapshots::OnNoSnapshot(data::TableSchema table) {
  if (context_.options.auto_snapshot_ttl == absl::ZeroDuration() || !IsBackedUp(table)) co_return;
  const auto note = DecodeFile<SnapshotNote>(BeginNote(table, /*automatic=*/true)(), "");
  if (note.ok()) co_await NoteMissing(table.id, *note);
}

int64_t Snapshots::ExpiryOf(const SnapshotNote& note) const {
  const int64_t expiry =
      note.automatic
          ? note.created_micros + absl::ToInt64Microseconds(context_.options.auto_snapshot_ttl)
          : note.expires_micros;
  return expiry == 0 ? 0 : expiry + jumps_.GainedMicrosSince(note.created_micros);
}

// Taking, finding and removing -------------------------------------------------------------------

Task<absl::Status> Snapshots::Take(data::TableId id, std::string name, int64_t expires_micros) {
  co_return (co_await Take(std::vector{id}, std::move(name), expires_micros, absl::OkStatus))
      .front();
}

Task<std::vector<absl::Status>> Snapshots::Take(std::vector<data::TableId> tables, std::string name,
                                                int64_t expires_micros,
                                                std::function<absl::Status()> on_cut) {
  const ring::ClusterState::Ptr state = context_.ring.Get();
  std::vector<absl::Status> outcomes =
      co_await context_.engine->SnapshotTogether(tables, name, std::move(on_cut));
  for (size_t i = 0; i < tables.size(); ++i) {
    const auto table = state->schema().FindTable(tables[i]);
    if (table == nullptr) outcomes[i] = absl::NotFoundError("the table was dropped or truncated");
    if (outcomes[i].ok() && expires_micros != 0)
      outcomes[i] = co_await SetExpiry(*table, name, expires_micros);
  }
  co_return outcomes;
}

Task<absl::Status> Snapshots::SetExpiry(const data::TableSchema& table, std::string name,
                                        int64_t expires_micros) {
  THOLOS_CO_ASSIGN_OR_RETURN(LocalSnapshot snapshot, co_await FindLive(table, name));
  snapshot.note.expires_micros = expires_micros;
  THOLOS_CO_RETURN_IF_ERROR(co_await base::WriteFileAtomically(
      context_.fs, base::StrCat(snapshot.path, "/", storage::kSnapshotNoteFile),
      EncodeFile(snapshot.note), storage::kSnapshotNoteBytesMax));
  next_scan_micros_ = std::min(next_scan_micros_, expires_micros);
  co_return absl::OkStatus();
}

Task<absl::StatusOr<LocalSnapshot>> Snapshots::Read(std::string table_directory, bool dropped,
                                                    std::string name) {
  LocalSnapshot snapshot{.name = name,
                         .table_directory = table_directory,
                         .path = PathOfSnapshot(context_, table_directory, dropped, name),
                         .dropped = dropped};
  THOLOS_CO_ASSIGN_OR_RETURN(snapshot.manifest,
                             co_await storage::ReadManifest(context_.fs, snapshot.path));
  const std::pair<std::string, std::string> names =
      absl::StrSplit(snapshot.manifest.name, absl::MaxSplits('.', 1));
  snapshot.keyspace = names.first;
  snapshot.table = data::FinalName(names.second);
  const auto note = co_await base::ReadFile(
      context_.fs, base::StrCat(snapshot.path, "/", storage::kSnapshotNoteFile),
      storage::kSnapshotNoteBytesMax);
  if (!note.ok() && !absl::IsNotFound(note.status())) co_return note.status();
  snapshot.note = DecodeFile<SnapshotNote>(note.value_or(""), "").value_or(SnapshotNote());
  snapshot.note_is_damaged = note.ok() && !DecodeFile<SnapshotNote>(*note, "").ok();
  // The staging name of a table with a long name is shortened.
  if (data::IsStagingName(names.second)) {
    const auto noted = cluster::Metadata::Decode(snapshot.note.metadata);
    if (noted.ok() && noted->schema->tables().size() == 1)
      snapshot.table = data::FinalName(noted->schema->tables().front()->name);
  }
  co_return snapshot;
}

Task<absl::StatusOr<LocalSnapshot>> Snapshots::FindLive(const data::TableSchema& table,
                                                        std::string name) {
  THOLOS_CO_RETURN_IF_ERROR(storage::CheckFileName(name, "a snapshot"));
  co_return co_await Read(storage::TableDirectoryName(table), /*dropped=*/false, std::move(name));
}

Task<absl::StatusOr<std::vector<LocalSnapshot>>> Snapshots::List(
    std::vector<LocalSnapshot>* unreadable) {
  const size_t kept_prefix_bytes = storage::KeptSnapshotsName("").size();
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto tables, co_await context_.fs.List(storage::TablesDirectory(context_.directory)));
  std::vector<LocalSnapshot> snapshots;
  for (const base::DirectoryEntry& table : tables) {
    const bool dropped = storage::IsKeptSnapshotsName(table.name);
    if (!dropped && !storage::ParseTableDirectoryName(table.name).has_value()) continue;
    const std::string directory = table.name.substr(dropped ? kept_prefix_bytes : 0);
    std::string parent = PathOfSnapshot(context_, directory, dropped, "");
    parent.pop_back();
    THOLOS_CO_ASSIGN_OR_RETURN(const auto entries, co_await EntriesOf(context_.fs, parent));
    // An empty directory that stays does no harm.
    if (dropped && entries.empty()) (co_await context_.fs.Remove(parent)).IgnoreError();
    for (const base::DirectoryEntry& entry : entries) {
      if (entry.name.ends_with(".tmp")) {
        if (dropped)
          context_.WarnIfFailed(
              "remove an unfinished snapshot",
              co_await storage::RemoveTree(context_.fs, parent + "/" + entry.name));
        continue;
      }
      auto snapshot = co_await Read(directory, dropped, entry.name);
      if (MayPass(snapshot.status())) co_return snapshot.status();
      context_.WarnIfFailed("read a snapshot", snapshot.status());
      if (unreadable != nullptr && (!snapshot.ok() || snapshot->note_is_damaged))
        unreadable->push_back(
            {.name = entry.name, .table_directory = directory, .path = parent + "/" + entry.name});
      if (snapshot.ok()) snapshots.push_back(*std::move(snapshot));
    }
  }
  // A DROP may have moved snapshots meanwhile, into a directory that the first listing lacks.
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto later, co_await context_.fs.List(storage::TablesDirectory(context_.directory)));
  const auto is_new = [&tables](const base::DirectoryEntry& entry) {
    return storage::IsKeptSnapshotsName(entry.name) &&
           std::ranges::count(tables, entry.name, &base::DirectoryEntry::name) == 0;
  };
  if (std::ranges::none_of(later, is_new)) co_return snapshots;
  if (unreadable != nullptr) unreadable->clear();
  co_return co_await List(unreadable);
}

Task<absl::Status> Snapshots::Remove(LocalSnapshot snapshot) {
  if (!snapshot.dropped) {
    for (const auto& table : context_.ring.Get()->schema().tables()) {
      if (storage::TableDirectoryName(*table) == snapshot.table_directory)
        co_return co_await context_.engine->RemoveSnapshot(table->id, snapshot.name);
    }
    co_return absl::NotFoundError("the table is being dropped");
  }
  const std::string torn = snapshot.path + ".tmp";
  const std::string parent = torn.substr(0, torn.rfind('/'));
  THOLOS_CO_RETURN_IF_ERROR(co_await context_.fs.Rename(snapshot.path, torn));
  THOLOS_CO_RETURN_IF_ERROR(co_await context_.fs.SyncDirectory(parent));
  const absl::Status removed = co_await storage::RemoveTree(context_.fs, torn);
  // This fails while the table has other snapshots.
  (co_await context_.fs.Remove(parent)).IgnoreError();
  co_return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
}

// Copies -----------------------------------------------------------------------------------------

Task<absl::StatusOr<Copy>> Snapshots::Describe(LocalSnapshot snapshot) {
  Copy copy{context_.self, snapshot.manifest.table, snapshot.name, snapshot.note, {}};
  for (const storage::LiveTable& live : snapshot.manifest.tables) {
    const std::string name = sstable::FileName(live.generation);
    THOLOS_CO_ASSIGN_OR_RETURN(SourceFile file,
                               co_await DescribeSSTable(context_.fs, snapshot.path + "/" + name));
    file.node = context_.self;
    file.key = base::StrCat("snapshot/", snapshot.table_directory, "/", snapshot.name, "/", name);
    file.tokens = replica::Common(file.contents, replica::Normalized(live.held));
    copy.files.push_back(std::move(file));
  }
  co_return copy;
}

Task<absl::StatusOr<std::vector<Copy>>> Snapshots::EmptyCopies() {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto entries, co_await EntriesOf(context_.fs, EmptyDirectory()));
  std::vector<Copy> copies;
  for (const base::DirectoryEntry& entry : entries) {
    const auto table = base::Uuid::Parse(entry.name);
    if (!table.ok()) continue;
    const auto bytes = co_await base::ReadFile(context_.fs, EmptyDirectory() + "/" + entry.name,
                                               storage::kSnapshotNoteBytesMax);
    const auto note = DecodeFile<SnapshotNote>(bytes.value_or(""), "");
    copies.push_back(
        {context_.self, *table, "", note.value_or(SnapshotNote{.automatic = true}), {}});
  }
  co_return copies;
}

// A copy with a damaged file has no files and no complete tokens, so that undrop misses it.
Task<absl::StatusOr<std::vector<Copy>>> Snapshots::FindCopies(std::vector<std::string> names,
                                                              std::string name) {
  std::vector<Copy> copies;
  if (name.empty()) {
    THOLOS_CO_ASSIGN_OR_RETURN(copies, co_await EmptyCopies());
    std::erase_if(copies, [&names](const Copy& copy) { return !IsCopyOfAny(copy.note, names); });
  }
  std::vector<LocalSnapshot> unreadable;
  THOLOS_CO_ASSIGN_OR_RETURN(const auto snapshots, co_await List(&unreadable));
  for (const LocalSnapshot& snapshot : unreadable) {
    const auto selects = [&snapshot](const std::string& each) {
      return snapshot.table_directory.starts_with(each + ".") ||
             snapshot.table_directory.starts_with(each + "-");
    };
    const bool wanted = name.empty() ? snapshot.name.starts_with("auto-") : snapshot.name == name;
    if (!wanted || (!names.empty() && std::ranges::none_of(names, selects))) continue;
    copies.push_back(
        {context_.self,
         storage::ParseTableDirectoryName(snapshot.table_directory).value_or(data::TableId()),
         snapshot.path,
         {},
         {}});
  }
  for (const LocalSnapshot& snapshot : snapshots) {
    const bool wanted = name.empty() ? snapshot.note.automatic : snapshot.name == name;
    if (!wanted || !IsCopyOfAny(snapshot.note, names)) continue;
    Touch(snapshot.name);
    auto copy = co_await Describe(snapshot);
    if (MayPass(copy.status())) co_return copy.status();
    context_.WarnIfFailed("use a snapshot", copy.status());
    SnapshotNote incomplete = snapshot.note;
    incomplete.complete.clear();
    copies.push_back(
        copy.value_or(Copy{context_.self, snapshot.manifest.table, snapshot.name, incomplete, {}}));
  }
  co_return copies;
}

// Expiry -----------------------------------------------------------------------------------------

void Snapshots::Touch(const std::string& name) {
  used_[name] = context_.clock.Now();
  next_scan_micros_ =
      std::min(next_scan_micros_,
               context_.NowMicros() + absl::ToInt64Microseconds(2 * context_.options.patience));
}

void Snapshots::TouchSources() {
  for (auto& [name, time] : used_)
    if (!name.starts_with(kBackupSnapshotPrefix)) time = context_.clock.Now();
}

// Automatic snapshots give way as early as hints do.
Task<bool> Snapshots::IsSpaceShort() {
  co_await context_.disk.Refresh();
  const storage::DiskSpace space = context_.disk.space();
  co_return space.Room(storage::DiskUse::kHint) <= 0 ||
      std::cmp_less(space.free, context_.options.free_bytes_min);
}

Task<absl::Status> Snapshots::RemoveExpired(int64_t now) {
  const auto keep_until = [this](int64_t micros) {
    next_scan_micros_ = std::min(next_scan_micros_, micros);
  };
  next_scan_micros_ = std::numeric_limits<int64_t>::max();
  std::erase_if(used_, [this](const auto& use) {
    return context_.clock.Now() > use.second + 2 * context_.options.patience;
  });
  THOLOS_CO_ASSIGN_OR_RETURN(auto snapshots, co_await List());
  std::ranges::stable_sort(snapshots, {},
                           [](const LocalSnapshot& each) { return each.note.created_micros; });
  has_automatic_ = false;
  absl::Status status;
  for (const LocalSnapshot& snapshot : snapshots) {
    if (used_.contains(snapshot.name)) {
      keep_until(now + absl::ToInt64Microseconds(context_.options.patience));
      continue;
    }
    const int64_t expiry =
        snapshot.name.starts_with(kBackupSnapshotPrefix) ? now : ExpiryOf(snapshot.note);
    if (expiry == 0) continue;
    const bool evicted = expiry > now && snapshot.note.automatic && co_await IsSpaceShort();
    if (expiry > now && !evicted) {
      keep_until(expiry);
      has_automatic_ = has_automatic_ || snapshot.note.automatic;
      continue;
    }
    const absl::Status removed = co_await Remove(snapshot);
    status.Update(removed);
    if (!removed.ok()) continue;
    if (evicted) co_await NoteMissing(snapshot.manifest.table, snapshot.note);
    context_.log.Write(
        evicted ? base::Severity::kWarning : base::Severity::kInfo, "backup",
        base::StrCat("removed the snapshot ", snapshot.name, " of ", snapshot.keyspace, ".",
                     snapshot.table, evicted ? ": the disk is nearly full" : ": it has expired"));
  }
  THOLOS_CO_ASSIGN_OR_RETURN(const auto empty, co_await EmptyCopies());
  for (const Copy& copy : empty) {
    if (ExpiryOf(copy.note) > now) {
      keep_until(ExpiryOf(copy.note));
    } else {
      status.Update(co_await context_.fs.Remove(EmptyDirectory() + "/" + copy.table.ToString()));
    }
  }
  co_return status;
}

// The first pause lets gossip check the clock.
void Snapshots::Start() {
  context_.runner.Start({.name = "backup.snapshot_expiry",
                         .period = kJanitorInterval,
                         .owner = base::WorkOwner::Maintenance()},
                        &Snapshots::Run, this);
}

Task<absl::Status> Snapshots::Run() {
  const int64_t now = context_.NowMicros();
  const bool due = jumps_.Observe({context_.clock.Now(), now}) != absl::ZeroDuration() ||
                   now >= next_scan_micros_;
  if (!due && !(has_automatic_ && co_await IsSpaceShort())) co_return absl::OkStatus();
  absl::Status removed = co_await RemoveExpired(now);
  if (!removed.ok()) next_scan_micros_ = 0;
  co_return removed;
}

// Keys -------------------------------------------------------------------------------------------

std::string WorkKey(std::string_view directory, uint64_t generation) {
  return base::StrCat("work/", directory, "/", sstable::FileName(generation));
}

// A snapshot moves when its table is dropped.
Task<absl::StatusOr<std::unique_ptr<base::File>>> OpenLocal(const Context& context,
                                                            std::string key) {
  const std::vector<std::string> parts = absl::StrSplit(key, '/');
  const bool safe = std::ranges::none_of(
      parts, [](const std::string& part) { return part.empty() || part[0] == '.'; });
  if (safe && parts.size() == 3 && parts[0] == "work") {
    co_return co_await context.fs.Open(
        base::StrCat(context.WorkDirectory(), "/", parts[1], "/", parts[2]), base::OpenMode::kRead);
  }
  if (!safe || parts.size() != 4 || parts[0] != "snapshot")
    co_return absl::InvalidArgumentError("this is no file of a snapshot or of a bulk load");
  auto file = co_await context.fs.Open(
      PathOfSnapshot(context, parts[1], false, parts[2]) + "/" + parts[3], base::OpenMode::kRead);
  if (!absl::IsNotFound(file.status())) co_return file;
  co_return co_await context.fs.Open(
      PathOfSnapshot(context, parts[1], true, parts[2]) + "/" + parts[3], base::OpenMode::kRead);
}

}  // namespace tholos::backup
