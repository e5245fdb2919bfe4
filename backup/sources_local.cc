// Sources on the nodes' own disks: the snapshots of all nodes, or a directory of one.
#include <algorithm>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "backup/coverage.h"
#include "backup/objects.h"
#include "backup/restore_schema.h"
#include "backup/sources.h"
#include "backup/text.h"
#include "base/status_macros.h"
#include "data/schema/generation.h"
#include "data/schema/tombstone_gc.h"
#include "sstable/format.h"

namespace tholos::backup {
namespace {

// Snapshots of one name that lie further apart were not taken together. The older one may have rows whose
// tombstones the newer one has purged.
constexpr int64_t kTogetherMicros = int64_t{600} * 1'000'000;

std::string ShowSecond(int64_t micros) { return ShowTime(micros / 1'000'000 * 1'000'000); }

// The copies of one storage generation of a table.
struct SnapshotGroup {
  cluster::Metadata metadata;  // the newest of any copy
  std::string name;
  int64_t created_micros = 0;
  std::vector<std::pair<Copy, uint64_t>> copies;  // with the epoch of the ring that each has seen

  const data::TableSchema& table() const { return *metadata.schema->tables().front(); }

  void Add(Copy copy, cluster::Metadata noted) {
    const uint64_t ring_epoch = noted.members_epoch;
    const bool newer = copies.empty() || noted.epoch > metadata.epoch;
    if (newer) metadata = std::move(noted);
    if (!copy.name.empty() && (newer || name.empty())) name = copy.name;
    created_micros = std::max(created_micros, copy.note.created_micros);
    copies.emplace_back(std::move(copy), ring_epoch);
  }

  // A node that had missed a ring change may have outdated rows of ranges that it had lost.
  TokenSet TrustedTokens(const Copy& copy, uint64_t ring_epoch) const {
    const bool together =
        copy.note.automatic || copy.note.created_micros >= created_micros - kTogetherMicros;
    return together && ring_epoch == metadata.members_epoch ? copy.note.complete : TokenSet();
  }

  Redundancy Replicas() const {
    std::map<ring::NodeId, TokenSet> complete;
    for (const auto& [copy, ring_epoch] : copies)
      complete[copy.node] = replica::Union(complete[copy.node], TrustedTokens(copy, ring_epoch));
    return {metadata.State(), table().keyspace, std::move(complete), created_micros,
            data::GraceSeconds(table())};
  }

  TokenSet Uncovered() const {
    const Redundancy replicas = Replicas();
    return UncoveredTokens(*replicas.ring, replicas.keyspace, replicas.copies);
  }

  std::vector<SourceFile> Files() const {
    const TokenSet uncovered = Uncovered();
    std::vector<SourceFile> files;
    for (const auto& [copy, ring_epoch] : copies) {
      const TokenSet wanted = replica::Union(TrustedTokens(copy, ring_epoch),
                                             replica::Common(copy.note.owned, uncovered));
      for (SourceFile file : copy.files) {
        file.tokens = replica::Common(file.tokens, wanted);
        file.replica = copy.node;
        if (!file.tokens.empty()) files.push_back(std::move(file));
      }
    }
    return files;
  }

  // A table that was surely empty counts least, so that undrop looks past a second TRUNCATE.
  std::tuple<bool, uint64_t> Rank() const {
    return {!name.empty() || !Uncovered().empty(), metadata.epoch};
  }
};

// A damaged copy counts as a missing replica of its snapshot. If no snapshot lacks that node, all copies are damaged,
// and undrop would leave the table out or take an older snapshot.
bool IsMissedByAGroup(const Copy& damaged, const std::map<data::TableId, SnapshotGroup>& groups) {
  return std::ranges::any_of(groups, [&](const auto& entry) {
    const SnapshotGroup& group = entry.second;
    return group.table().declared_id() == damaged.table &&
           std::ranges::none_of(group.copies,
                                [&](const auto& each) { return each.first.node == damaged.node; });
  });
}

Task<absl::StatusOr<std::map<data::TableId, SnapshotGroup>>> FindGroups(
    Context& context, Peers& peers, Job& job, const RestoreRequest& request) {
  std::map<data::TableId, SnapshotGroup> groups;
  std::vector<Copy> damaged;
  // The nodes' automatic snapshots of one table may have different names.
  const bool automatic = request.id.starts_with("auto-");
  const FindStep step{request.names, automatic ? "" : request.id};
  for (const auto& answer :
       co_await peers.RunOnAll(peers.LiveMembers(), Step::kFind, EncodeRecord(step), job)) {
    if (!answer.ok()) co_return answer.status();
    THOLOS_CO_ASSIGN_OR_RETURN(auto copies,
                               DecodeRecord<std::vector<Copy>>(*answer, "a list of snapshots"));
    for (Copy& copy : copies) {
      if (copy.note.metadata.empty()) {
        damaged.push_back(std::move(copy));
        continue;
      }
      THOLOS_CO_ASSIGN_OR_RETURN(cluster::Metadata noted,
                                 cluster::Metadata::Decode(copy.note.metadata));
      if (noted.schema->tables().size() != 1)
        co_return absl::DataLossError("a snapshot's note is of one table");
      SnapshotGroup& group = groups[copy.table];
      group.Add(std::move(copy), std::move(noted));
    }
  }
  for (const Copy& copy : damaged) {
    if (IsMissedByAGroup(copy, groups) || (automatic && !copy.name.ends_with(request.id))) continue;
    const std::string why = base::StrCat("the snapshot ", copy.name, " of node ",
                                         context.AddressOf(copy.node), " is damaged");
    if (!request.partial)
      co_return absl::DataLossError(
          why + ". Choose another one with --snapshot, or go on without it with --partial");
    job.SayLeftOut(why);
  }
  std::erase_if(groups, [&](const auto& entry) {
    return automatic && std::ranges::none_of(entry.second.copies, [&](const auto& each) {
             return each.first.name == request.id;
           });
  });
  co_return groups;
}

// Of a keyspace, undrop brings back the tables that were dropped, also if they have been created again.
bool IsWanted(const SnapshotGroup& group, const data::Schema& schema, const RestoreRequest& request,
              Job& job) {
  const std::string name = group.table().QualifiedName();
  const auto present = schema.FindTable(group.table().keyspace, group.table().name);
  if (present == nullptr || !request.id.empty() || absl::c_linear_search(request.names, name))
    return true;
  if (group.name.empty() && group.Uncovered().empty()) return false;
  const bool truncated = schema.FindTruncatedTable(group.table().id) != nullptr;
  const bool restored =
      IsRestoredId(present->declared_id()) || group.name.starts_with(kReplacedPrefix);
  const std::string advice =
      base::StrCat(", and stays as it is. `tholos undrop ", name, "` restores its snapshot");
  if (truncated || restored) {
    job.Say(
        base::StrCat("note: ", name, truncated ? " was truncated" : " has been restored", advice));
    return false;
  }
  if (!request.partial || request.mode != RestoreRequest::Mode::kDefault || !request.as.empty())
    return true;
  job.SayLeftOut(name + " exists again" + advice);
  return false;
}

// A directory with a `schema` file is a snapshot. Without one, the files must be of this very table.
Task<absl::Status> CheckImportable(base::FileSystem& fs, std::string directory,
                                   const data::TableSchema& table,
                                   std::map<data::TableId, std::string> written_for) {
  const auto definition = co_await base::ReadFile(fs, directory + "/schema", 64 << 20);
  if (!definition.ok() && !absl::IsNotFound(definition.status())) co_return definition.status();
  std::shared_ptr<const data::TableSchema> defined;
  if (definition.ok()) {
    const auto schema = data::Schema::Decode(*definition);
    if (!schema.ok() || schema->tables().size() != 1)
      co_return absl::DataLossError(directory + "/schema is not the definition of a table");
    defined = schema->tables().front();
    THOLOS_CO_RETURN_IF_ERROR(CheckMergeable(*defined, table));
  }
  for (const auto& [id, name] : written_for) {
    const auto is_of = [&id](const data::TableSchema& each) {
      return id == each.id || data::IsEarlierId(each, id);
    };
    if (is_of(table) || (defined != nullptr && is_of(*defined))) continue;
    co_return absl::FailedPreconditionError(base::StrCat(
        directory, "/", name, " was written for another table than ", table.QualifiedName(),
        ". Put the file `schema` of a snapshot of that table beside it"));
  }
  co_return absl::OkStatus();
}

}  // namespace

Task<absl::StatusOr<Sources>> SourcesOfSnapshots(Context& context, Peers& peers, Job& job,
                                                 const RestoreRequest& request) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto groups, co_await FindGroups(context, peers, job, request));
  std::map<std::string, const SnapshotGroup*> chosen;
  for (const auto& [id, group] : groups) {
    const data::TableSchema& table = group.table();
    if (!IsWanted(group, *context.cluster.metadata()->schema, request, job)) continue;
    const SnapshotGroup*& best = chosen[table.QualifiedName()];
    if (best == nullptr || best->Rank() < group.Rank()) best = &group;
  }
  for (const std::string& name : request.names) {
    if (std::ranges::any_of(
            chosen, [&name](const auto& each) { return Selects({name}, each.second->table()); }))
      continue;
    if (std::ranges::any_of(
            groups, [&name](const auto& each) { return Selects({name}, each.second.table()); }))
      co_return absl::NotFoundError("no dropped table of " + name + " is left to bring back");
    co_return absl::NotFoundError(
        base::StrCat("no node that is up has ",
                     request.id.empty() ? "an automatic snapshot" : "a snapshot " + request.id,
                     " of ", name, "; `tholos snapshots` lists those of a node"));
  }
  Sources sources;
  for (const auto& [name, group] : chosen) {
    if (request.id.empty()) {
      for (const auto& [id, other] : groups) {
        if (&other != group && other.table().QualifiedName() == name && !other.name.empty())
          job.Say(base::StrCat("note: ", name, " also has --snapshot ", other.name, " of ",
                               ShowSecond(other.created_micros)));
      }
      if (!group->table().options.allow_auto_snapshot) {
        const std::string why = name + " had allow_auto_snapshot = false, so it left no snapshot";
        if (absl::c_linear_search(request.names, name))
          co_return absl::FailedPreconditionError(why);
        job.SayLeftOut(why);
        continue;
      }
    }
    if (const TokenSet uncovered = group->Uncovered(); !uncovered.empty()) {
      const std::string problem =
          base::StrCat("too few replicas have a snapshot of ", name, " in ",
                       static_cast<int>(100 * replica::ShareOf(uncovered)),
                       " % of its tokens, so it may lack acknowledged writes");
      if (!request.partial) {
        co_return absl::FailedPreconditionError(
            problem + ". Start any nodes that are down, or restore what there is with --partial");
      }
      job.SayLeftOut(problem);
    }
    const data::KeyspaceSchema& keyspace = *group->metadata.schema->keyspaces().front();
    if (std::ranges::find(sources.keyspaces, keyspace.name, &data::KeyspaceSchema::name) ==
        sources.keyspaces.end())
      sources.keyspaces.push_back(keyspace);
    const std::string what = group->name.empty() ? "its empty state" : "snapshot " + group->name;
    const bool undoes_truncate =
        group->name.starts_with(kTruncatedPrefix) &&
        context.cluster.metadata()->schema->FindTruncatedTable(group->table().id) != nullptr;
    sources.tables.push_back(
        {group->table(), group->Files(),
         undoes_truncate ? RestoreRequest::Mode::kMerge : RestoreRequest::Mode::kDefault,
         base::StrCat(what, " of ", ShowSecond(group->created_micros)), group->Replicas()});
  }
  co_return sources;
}

Task<absl::StatusOr<Sources>> SourcesOfDirectory(Context& context, const RestoreRequest& request) {
  const std::string& name = request.names.front();
  const size_t dot = std::min(name.find('.'), name.size() - 1);
  const auto table =
      context.cluster.metadata()->schema->FindTable(name.substr(0, dot), name.substr(dot + 1));
  if (table == nullptr || !IsBackedUp(*table))
    co_return absl::InvalidArgumentError("there is no table " + name);
  THOLOS_CO_ASSIGN_OR_RETURN(const auto entries, co_await context.fs.List(request.location));
  const auto manifest = co_await storage::ReadManifest(context.fs, request.location);
  if (!manifest.ok() && !absl::IsNotFound(manifest.status())) co_return manifest.status();
  const storage::Manifest listed = manifest.value_or(storage::Manifest());
  std::map<std::string, TokenSet> held;
  for (const base::DirectoryEntry& entry : entries)
    if (!entry.is_directory && entry.name.ends_with(".sst"))
      held[entry.name] = {sstable::TokenInterval::All()};
  // What a manifest does not hold of a file was compacted away, perhaps with the tombstones over it.
  // What the node did not own was waiting for a cleanup, and may be outdated.
  const auto bytes = co_await base::ReadFile(
      context.fs, base::StrCat(request.location, "/", storage::kSnapshotNoteFile), 64 << 20);
  const auto note = DecodeFile<SnapshotNote>(bytes.value_or(""), "");
  for (const storage::LiveTable& live : listed.tables) {
    TokenSet& tokens = held[sstable::FileName(live.generation)] = replica::Normalized(live.held);
    if (note.ok() && !note->metadata.empty()) tokens = replica::Common(tokens, note->owned);
  }
  if (held.empty() && !manifest.ok()) {
    co_return absl::NotFoundError(base::StrCat(request.location,
                                               " has no SSTables of Tholos (*.sst) on node ",
                                               context.AddressOf(context.self)));
  }
  TableSource source{*table, {}, RestoreRequest::Mode::kMerge, "the directory " + request.location};
  std::map<data::TableId, std::string> written_for;
  for (const auto& [file_name, tokens] : held) {
    data::TableId id;
    THOLOS_CO_ASSIGN_OR_RETURN(
        SourceFile file,
        co_await DescribeSSTable(context.fs, request.location + "/" + file_name, &id));
    written_for[id] = file.key = file_name;
    file.tokens = replica::Common(file.contents, tokens);
    source.files.push_back(std::move(file));
  }
  THOLOS_CO_RETURN_IF_ERROR(
      co_await CheckImportable(context.fs, request.location, *table, std::move(written_for)));
  co_return Sources{.tables = {std::move(source)}};
}

}  // namespace tholos::backup
