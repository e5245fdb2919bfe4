#include "node/purge/leftovers.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "absl/strings/match.h"
#include "backup/service.h"
#include "backup/text.h"
#include "base/status_macros.h"
#include "coordinator/system_schema.h"
#include "data/schema/views.h"
#include "node/node_options.h"
#include "storage/directories.h"

namespace tholos::node {
namespace {

using base::Task;
using DirectoryEntries = std::vector<base::DirectoryEntry>;

constexpr size_t kLeftoversMax = 1000;
constexpr int kWalkDepthMax = 8;

// A purge replaces the commit log, and waits until no hint is left.
constexpr std::array<std::string_view, 3> kCleanDirectories = {"commitlog", "hints", "metadata"};
// The files of docs/reference/data-directory.md, up to their first dot.
constexpr std::array<std::string_view, 21> kFilesWithoutValues = {"node",
                                                                  "ring",
                                                                  "repair",
                                                                  "engine",
                                                                  "tholos",
                                                                  "history",
                                                                  "stamps",
                                                                  "forked",
                                                                  "encryption",
                                                                  "founded-by-mistake",
                                                                  "leaving",
                                                                  "is-a-copy",
                                                                  "reserve",
                                                                  "decommissioned",
                                                                  "hold-format-level",
                                                                  "zone",
                                                                  "peers",
                                                                  "schema",
                                                                  "discarding",
                                                                  "superuser-password",
                                                                  "reset-timestamps"};
constexpr std::array<std::string_view, 3> kBackupStateDirectories = {"empty", "log", "progress"};

bool IsBookkeeping(const base::DirectoryEntry& entry) {
  return entry.name.starts_with(storage::kStampName) || entry.name == ".probe" ||
         entry.name == "reserve";
}

// "<keyspace>.<table>" of a table's directory, whatever prefix it has.
std::string TableOfDirectory(std::string_view name) {
  name = name.substr(0, name.size() - std::min(name.size(), base::Uuid().ToString().size() + 1));
  return std::string(name.substr(name.rfind('-') + 1));
}

class LeftoverWalk {
 public:
  LeftoverWalk(const PurgeContext& context, const PurgeScope& scope)
      : context_(context), scope_(scope), root_(context.options.data_directory + "/") {
    for (const auto& table : scope.tables) AddRewritten(*table, table->QualifiedName());
    for (const auto& table : scope.paxos_tables)
      AddRewritten(*table, "the Paxos state of " + table->keyspace);
    for (const data::ViewPtr& view : scope.views)
      AddRewritten(*view->entries, "the view " + view->shown->QualifiedName());
    for (const data::TableSchema* table :
         {&coordinator::BatchesTable(), &coordinator::SessionsTable(), &coordinator::EventsTable()})
      AddRewritten(*table, table->QualifiedName());
  }

  Task<absl::StatusOr<std::vector<std::string>>> Run() {
    if (context_.options.backup.stores != nullptr)
      THOLOS_CO_RETURN_IF_ERROR(co_await ReadExpiries());
    THOLOS_CO_ASSIGN_OR_RETURN(const DirectoryEntries entries, co_await List(""));
    for (const base::DirectoryEntry& entry : entries) {
      if (entry.name == "tables") {
        THOLOS_CO_RETURN_IF_ERROR(co_await VisitTables());
      } else if (entry.name == "backup") {
        THOLOS_CO_RETURN_IF_ERROR(co_await VisitBackup());
      } else if (entry.name.starts_with("forked-")) {
        Say("The directory " + entry.name + " has a node's old files until you remove it.");
      } else if (std::ranges::count(kCleanDirectories, entry.name) == 0 &&
                 (entry.is_directory ||
                  std::ranges::count(kFilesWithoutValues,
                                     entry.name.substr(0, entry.name.find('.'))) == 0)) {
        co_await SayUnknown("", entry);
      }
    }
    if (left_out_ > 0)
      sentences_.push_back(base::StrCat("So can ", left_out_, " more files or directories."));
    co_return std::move(sentences_);
  }

 private:
  struct Rewritten {
    std::string label;
    bool has_change_log = false;
  };

  void AddRewritten(const data::TableSchema& table, std::string label) {
    rewritten_[storage::TableDirectoryName(table)] = {std::move(label), table.options.cdc};
  }

  void Say(std::string sentence) {
    if (sentences_.size() < kLeftoversMax) return sentences_.push_back(std::move(sentence));
    ++left_out_;
  }

  // What has vanished meanwhile is empty.
  Task<absl::StatusOr<DirectoryEntries>> List(std::string path) const {
    auto entries = co_await context_.deps.fs.List(root_ + path);
    if (absl::IsNotFound(entries.status())) co_return DirectoryEntries();
    if (!entries.ok()) co_return entries.status();
    std::erase_if(*entries, IsBookkeeping);
    std::ranges::sort(*entries, {}, &base::DirectoryEntry::name);
    co_return entries;
  }

  // A directory that cannot be read may have some.
  Task<bool> HasFiles(std::string path, int depth = kWalkDepthMax) const {
    const auto entries = co_await List(path);
    if (!entries.ok() || depth == 0) co_return true;
    for (const base::DirectoryEntry& entry : *entries)
      if (!entry.is_directory || co_await HasFiles(path + "/" + entry.name, depth - 1))
        co_return true;
    co_return false;
  }

  Task<void> SayUnknown(std::string parent, base::DirectoryEntry entry) {
    const std::string path = parent + entry.name;
    if (entry.is_directory && !co_await HasFiles(path)) co_return;
    Say(base::StrCat(entry.is_directory ? "The directory " : "The file ", path,
                     " is unknown to the purge, and stays until you remove it."));
  }

  Task<absl::Status> ReadExpiries() {
    constexpr int64_t kHourMicros = 3'600'000'000;  // Nodes differ by moments, and should agree.
    backup::Snapshots& snapshots = context_.backup->snapshots();
    std::vector<backup::LocalSnapshot> unreadable;
    THOLOS_CO_ASSIGN_OR_RETURN(const auto all, co_await snapshots.List(&unreadable));
    for (const backup::LocalSnapshot& snapshot : all)
      expiries_[{TableOfDirectory(snapshot.table_directory), snapshot.name}] =
          (snapshots.ExpiryOf(snapshot.note) + kHourMicros - 1) / kHourMicros * kHourMicros;
    co_return absl::OkStatus();
  }

  Task<absl::Status> VisitBackup() {
    THOLOS_CO_ASSIGN_OR_RETURN(const DirectoryEntries entries, co_await List("backup"));
    for (const base::DirectoryEntry& entry : entries) {
      if (std::ranges::count(kBackupStateDirectories, entry.name) > 0) continue;
      if (entry.name != "spool" && entry.name != "work") {
        co_await SayUnknown("backup/", entry);
      } else if (co_await HasFiles("backup/" + entry.name)) {
        Say(entry.name == "spool"
                ? "Commit log segments in backup/spool/ stay until they are shipped."
                : "The files in backup/work/ stay until their restore or import ends.");
      }
    }
    co_return absl::OkStatus();
  }

  // Directories have shortened names, so this may select more than the scope does, and never less.
  bool MayBeSelected(const std::string& directory) const {
    constexpr size_t kNameBytesMax = 64;
    const std::string name = TableOfDirectory(directory);
    const std::string keyspace = name.substr(0, name.find('.'));
    const std::string table = name.substr(std::min(name.size(), keyspace.size() + 1));
    // Nothing tells which table a dropped view had.
    const auto id = storage::ParseTableDirectoryName(directory);
    const data::TableSchema* const live =
        id.has_value() ? context_.node.cluster()->schema().PeekTable(*id) : nullptr;
    const auto is_same = [live](std::string_view a, std::string_view b) {
      return live != nullptr ? a == b : absl::EqualsIgnoreCase(base::ToAbsl(a), base::ToAbsl(b));
    };
    const bool is_dropped_view =
        data::IsEntriesName(table) &&
        (!id.has_value() || context_.node.cluster()->schema().FindTruncatedTable(*id) == nullptr) &&
        live == nullptr;
    return std::ranges::any_of(scope_.names, [&](const std::string& each) {
      const size_t dot = each.find('.');
      return is_same(each.substr(0, std::min(dot, kNameBytesMax)), keyspace) &&
             (dot == std::string::npos || is_dropped_view ||
              is_same(each.substr(dot + 1, kNameBytesMax), table));
    });
  }

  Task<absl::Status> VisitTables() {
    THOLOS_CO_ASSIGN_OR_RETURN(const DirectoryEntries entries, co_await List("tables"));
    for (const base::DirectoryEntry& entry : entries) {
      const std::string table = TableOfDirectory(entry.name);
      if (const auto known = rewritten_.find(entry.name); known != rewritten_.end()) {
        THOLOS_CO_RETURN_IF_ERROR(co_await VisitTable(entry.name, known->second));
      } else if (!entry.is_directory || table.find('.') == std::string::npos) {
        co_await SayUnknown("tables/", entry);
      } else if (!MayBeSelected(entry.name)) {
        continue;
      } else if (storage::IsKeptSnapshotsName(entry.name)) {
        THOLOS_CO_RETURN_IF_ERROR(co_await VisitSnapshots("tables/" + entry.name, table, table));
      } else if (co_await HasFiles("tables/" + entry.name)) {
        Say(base::StrCat(
            "The directory tables/", entry.name,
            " is not that of a purged table. It stays until its drop or restore ends."));
      }
    }
    co_return absl::OkStatus();
  }

  // The erasing step has checked that each SSTable and index file is live.
  static bool IsLive(const base::DirectoryEntry& entry, const Rewritten& table) {
    if (entry.is_directory)
      return entry.name == "indexes" || (entry.name == "changes" && table.has_change_log);
    const size_t digits = entry.name.find_first_not_of("0123456789");
    return entry.name.starts_with("manifest") ||
           (digits > 0 && digits != std::string::npos &&
            (entry.name.substr(digits) == ".sst" || entry.name.ends_with(".tmp")));
  }

  Task<absl::Status> VisitTable(std::string directory, const Rewritten& rewritten) {
    const std::string path = "tables/" + directory + "/";
    const std::string table = TableOfDirectory(directory);
    const std::string& label = rewritten.label;
    THOLOS_CO_ASSIGN_OR_RETURN(const DirectoryEntries entries, co_await List(path));
    for (const base::DirectoryEntry& entry : entries) {
      const std::string& name = entry.name;
      const bool streams = name == "outgoing" || name == "incoming";
      if (IsLive(entry, rewritten)) continue;
      if (name == "snapshots") {
        THOLOS_CO_RETURN_IF_ERROR(co_await VisitSnapshots(path + name, table, label));
      } else if (!streams && name != "damaged" && name != "backups") {
        co_await SayUnknown(path, entry);
      } else if (co_await HasFiles(path + name)) {
        Say(base::StrCat("The files in the directory ", name, "/ of ", label, " stay until ",
                         streams ? "their stream ends." : "you remove them."));
      }
    }
    co_return absl::OkStatus();
  }

  Task<absl::Status> VisitSnapshots(std::string path, std::string table, std::string label) {
    THOLOS_CO_ASSIGN_OR_RETURN(const DirectoryEntries snapshots, co_await List(path));
    for (const base::DirectoryEntry& snapshot : snapshots) {
      const auto expiry = expiries_.find({table, snapshot.name});
      const bool expires = expiry != expiries_.end() && expiry->second != 0;
      Say(base::StrCat("The snapshot ", snapshot.name, " of ", label, " stays until ",
                       expires ? backup::ShowTime(expiry->second) : "you remove it", "."));
    }
    co_return absl::OkStatus();
  }

  const PurgeContext& context_;
  const PurgeScope& scope_;
  const std::string root_;
  std::map<std::string, Rewritten> rewritten_;                       // by directory
  std::map<std::pair<std::string, std::string>, int64_t> expiries_;  // by table and snapshot
  std::vector<std::string> sentences_;
  size_t left_out_ = 0;
};

}  // namespace

Task<absl::StatusOr<std::vector<std::string>>> FindLeftovers(const PurgeContext& context,
                                                             const PurgeScope& scope) {
  LeftoverWalk walk(context, scope);
  co_return co_await walk.Run();
}

}  // namespace tholos::node
