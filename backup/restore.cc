#include "backup/restore.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "backup/bulk_load.h"
#include "backup/choice.h"
#include "backup/encrypted_store.h"
#include "backup/restore_room.h"
#include "backup/restore_schema.h"
#include "backup/text.h"
#include "base/status_macros.h"
#include "cluster/disk_notice.h"
#include "coordinator/system_schema.h"
#include "data/counter.h"
#include "data/schema/staging.h"
#include "storage/directories.h"

namespace tholos::backup {
namespace {

using From = RestoreRequest::From;
using Mode = RestoreRequest::Mode;

constexpr size_t kJobBytesOfId = 8;

class Restore {
 public:
  Restore(Context& context, Peers& peers, Job& job, RestoreRequest request)
      : context_(context),
        peers_(peers),
        job_(job),
        request_(std::move(request)),
        replay_directory_("log-" + context.NewName()) {}

  Task<absl::Status> Run() {
    absl::Status status = co_await RunSteps();
    // A node that stops leaves the staging tables for the job's next start.
    if (context_.runner.stopping() && !status.ok())
      co_return absl::UnavailableError("the node is stopping");
    context_.WarnIfFailed("remove work files",
                          co_await storage::RemoveTree(
                              context_.fs, context_.WorkDirectory() + "/" + replay_directory_));
    if (!status.ok() && staged_) co_await Undo();
    for (const Target& target : targets_)
      context_.WarnIfFailed("remove work files",
                            co_await context_.fs.Remove(ProgressDirectory(context_) + "/" +
                                                        target.table.id.ToString()));
    if (merged_ && !status.ok())
      job_.Say(
          "warning: part of the data may have been merged. Once the cause is removed, running the "
          "command again completes it");
    co_return status;
  }

 private:
  struct Target {
    TableSource source;
    data::TableSchema table;  // as it will be; when merging, the table that exists
    bool merge = false;
    bool of_roles = false;  // The staging table is only read.
  };

  Task<absl::Status> RunSteps() {
    job_.phase = "planning";
    THOLOS_CO_RETURN_IF_ERROR(
        co_await Insist([this] { return context_.cluster.log().log().ReadBarrier(Soon()); }));
    if (IsInPlace()) {
      job_.Say(request_.partial ? "The restore has ended" : "The restore is complete");
      co_return absl::OkStatus();
    }
    if (request_.from == From::kBackup) {
      const bool is_recovery = request_.IsRecovery();
      const std::string begun = request_.id.empty() ? BackupOfEarlierStart() : "";
      THOLOS_CO_ASSIGN_OR_RETURN(store_,
                                 context_.OpenStore(request_.location, job_.stop, /*brief=*/true));
      authenticates_ =
          store_->encryption() == Store::Encryption::kOn && !request_.allow_unencrypted;
      THOLOS_CO_ASSIGN_OR_RETURN(store_, context_.OpenStore(Location(), job_.stop, /*brief=*/true));
      if (is_recovery) THOLOS_CO_RETURN_IF_ERROR(co_await Insist([this] { return AimAtLatest(); }));
      if (!begun.empty()) request_.id = begun;
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await Insist([this] { return FindSources(); }));
    THOLOS_CO_RETURN_IF_ERROR(Plan(*context_.cluster.log().metadata()->schema));
    THOLOS_CO_RETURN_IF_ERROR(CheckRoom());
    if (request_.plan_only)
      co_return Staged(*context_.cluster.log().metadata()->schema, context_.NowMicros()).status();
    staged_ = true;
    THOLOS_CO_RETURN_IF_ERROR(co_await Insist([this] { return Change(&Restore::Staged); }));
    THOLOS_CO_RETURN_IF_ERROR(co_await Load());
    if (sources_.roles != nullptr || std::ranges::any_of(targets_, &Target::of_roles)) {
      job_.phase = "restoring the roles";
      merged_ = true;
      const auto report = [this](std::string line) { job_.Say(std::move(line)); };
      THOLOS_CO_RETURN_IF_ERROR(
          co_await Insist([&] { return context_.restore_roles(sources_.roles, report); }));
    }
    job_.phase = "putting the tables in place";
    THOLOS_CO_RETURN_IF_ERROR(co_await Insist([this] { return Change(&Restore::InPlace); }));
    job_.Say(base::StrCat(
        "The ", job_.what,
        job_.partial ? " has ended, and is PARTIAL: see the warnings" : " is complete"));
    co_await context_.RequestBackup();
    co_return absl::OkStatus();
  }

  std::string Location() const {
    return authenticates_ ? AuthenticatedLocation(request_.location) : request_.location;
  }
  base::Deadline Soon() const { return context_.clock.Now() + absl::Seconds(10); }

  Task<absl::Status> Insist(std::function<Task<absl::Status>()> step) {
    Patience patience(context_, job_);
    absl::Status status = absl::CancelledError("stopped");
    while (job_.stop || !(status = co_await step()).ok())
      THOLOS_CO_RETURN_IF_ERROR(co_await patience.After(status));
    co_return status;
  }

  Task<absl::Status> Change(absl::StatusOr<data::Schema> (Restore::*change)(data::Schema, int64_t)
                                const) {
    const auto step = [this, change](const data::Schema& schema, int64_t now) {
      return (this->*change)(schema, now);
    };
    THOLOS_CO_ASSIGN_OR_RETURN(const auto warnings,
                               co_await context_.cluster.schema().Apply(step, Soon()));
    for (const std::string& warning : warnings) job_.Say("warning: " + warning);
    co_return absl::OkStatus();
  }

  // Step 1 -----------------------------------------------------------------------------------------

  // Without shipped logs, the latest state is a backup.
  Task<absl::Status> AimAtLatest() {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool has_logs,
                               co_await NewestBackupHasLogs(*store_, request_));
    if (has_logs) request_.at_micros = RestoreRequest::kLatest;
    co_return absl::OkStatus();
  }

  Task<absl::Status> FindSources() {
    if (request_.from == From::kBackup) {
      const LogWork work{
          replay_directory_, [this](const Sources& sources) {
            absl::Status status;
            for (const TableSource& source : sources.tables)
              status.Update(PlanTable(*context_.cluster.log().metadata()->schema, source).status());
            return status;
          }};
      THOLOS_CO_ASSIGN_OR_RETURN(
          sources_, co_await SourcesOfBackup(context_, peers_, job_, *store_, request_, work));
    } else if (request_.from == From::kSnapshots) {
      THOLOS_CO_ASSIGN_OR_RETURN(sources_,
                                 co_await SourcesOfSnapshots(context_, peers_, job_, request_));
    } else {
      THOLOS_CO_ASSIGN_OR_RETURN(sources_, co_await SourcesOfDirectory(context_, request_));
    }
    co_return absl::OkStatus();
  }

  data::TableId NewId(const data::TableSchema& table) const {
    data::TableId id = base::Uuid::Random(context_.names);
    const std::string staged =
        data::IsStagingName(table.name) ? table.name : data::StagingName(table.name);
    uint64_t hash = base::Checksum64(
        base::StrCat(job_.id.AsBytes(), table.keyspace, ".", data::FinalName(staged)));
    for (size_t i = 0; i < kJobBytesOfId; ++i, hash >>= 8) id.bytes[i] = static_cast<uint8_t>(hash);
    id.bytes[6] = static_cast<uint8_t>((id.bytes[6] & 0x0F) | 0x80);  // UUID version 8
    return AsRestoredId(id);
  }

  bool IsOfThisJob(const data::TableSchema& table) const {
    return table.id.AsBytes().starts_with(NewId(table).AsBytes().substr(0, kJobBytesOfId));
  }

  bool IsInPlace() const {
    return std::ranges::any_of(context_.cluster.log().metadata()->schema->tables(),
                               [this](const auto& table) {
                                 return !data::IsStagingName(table->name) && IsOfThisJob(*table);
                               });
  }

  // A newer backup may have been taken since, of the very state that this job is to replace.
  std::string BackupOfEarlierStart() const {
    for (const auto& table : context_.cluster.log().metadata()->schema->tables())
      if (IsOfThisJob(*table)) return BackupIdOf(table->comment);
    return "";
  }

  std::string KeyspaceFor(const std::string& source) const {
    return request_.as.empty() || source == kRolesKeyspace
               ? source
               : request_.as.substr(0, request_.as.find('.'));
  }

  absl::Status PlanKeyspaces(const data::Schema& schema) {
    for (data::KeyspaceSchema keyspace : sources_.keyspaces) {
      keyspace.name = KeyspaceFor(keyspace.name);
      if (schema.FindKeyspace(keyspace.name) != nullptr) continue;
      THOLOS_ASSIGN_OR_RETURN(const auto fitted,
                              FitReplication(keyspace.replication, *context_.ring.Get()));
      const bool same = std::exchange(keyspace.replication, fitted) == fitted;
      job_.Say(base::StrCat("Keyspace ", keyspace.name, " is created with replication {",
                            absl::StrJoin(fitted, ", ", absl::PairFormatter(": ")), "}",
                            same ? "" : ", which is fitted to this cluster"));
      new_keyspaces_.push_back(std::move(keyspace));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<Target> PlanTable(const data::Schema& schema, TableSource source) const {
    Target target{.table = MovedTable(source.table, KeyspaceFor(source.table.keyspace))};
    const bool of_roles = source.table.keyspace == kRolesKeyspace;
    if (const size_t dot = request_.as.find('.'); dot != std::string::npos && !of_roles)
      target.table.name = request_.as.substr(dot + 1);
    const auto present = schema.FindTable(target.table.keyspace, target.table.name);
    // The tables of roles that earlier releases have are staged and read, and never put in place.
    target.of_roles = of_roles;
    const Mode mode = target.of_roles                   ? Mode::kReplace
                      : request_.mode != Mode::kDefault ? request_.mode
                      : request_.as.empty()             ? source.default_mode
                                                        : Mode::kDefault;
    if (present != nullptr && mode == Mode::kDefault) {
      return absl::FailedPreconditionError(base::StrCat(
          present->QualifiedName(), " exists. Choose --replace, --merge or --as KEYSPACE.TABLE"));
    }
    target.merge = present != nullptr && mode == Mode::kMerge;
    if (target.merge) {
      THOLOS_RETURN_IF_ERROR(CheckMergeable(source.table, *present));
      if (data::IsCounterTable(*present) && request_.from != From::kDirectory) {
        return absl::FailedPreconditionError(
            base::StrCat(present->QualifiedName(),
                         " has counters, whose merged sums would be wrong. Choose --replace or "
                         "--as KEYSPACE.TABLE"));
      }
      target.table = *present;
    } else {
      const auto staged =
          schema.FindTable(target.table.keyspace, data::StagingName(target.table.name));
      const bool resumes =
          staged != nullptr && IsOfThisJob(*staged) && staged->comment == source.origin;
      target.table.generation = 0;
      target.table.id = resumes ? staged->id : NewId(target.table);
      if (present != nullptr) KeepSafeguards(*present, &target.table);
      AvoidIndexNames(schema, &target.table);
      THOLOS_RETURN_IF_ERROR(
          FitViews(schema, target.table.name != source.table.name, &target.table));
    }
    target.source = std::move(source);
    return target;
  }

  absl::Status Announce(const data::Schema& schema, const Target& target) {
    const TableSource& source = target.source;
    std::vector<std::string> renamed;
    for (const data::TableSchema moved = MovedTable(source.table, target.table.keyspace);
         const data::ColumnSchema& column : moved.columns)
      THOLOS_RETURN_IF_ERROR(
          CheckFieldNames(column.type, schema, sources_.of_other_cluster ? nullptr : &renamed));
    for (const std::string& line : renamed) job_.Say("warning: " + line);
    const char* action = target.merge || target.of_roles ? " gets the rows of "
                         : schema.FindTable(target.table.keyspace, target.table.name) != nullptr
                             ? " is replaced by "
                             : " is created from ";
    job_.Say(base::StrCat(
        target.table.QualifiedName(), action, source.table.QualifiedName(), " in ", source.origin,
        " (", ShowBytes(EstimateBytes(source.files, {sstable::TokenInterval::All()})), ")"));
    const auto present = schema.FindTable(target.table.keyspace, target.table.name);
    if (present == nullptr || target.merge || target.of_roles) return absl::OkStatus();
    const std::string subject = "warning: the definition of " + present->QualifiedName();
    for (const std::string& lost : DefinitionsOnlyIn(*present, target.table))
      job_.Say(base::StrCat(subject, " loses: ", lost));
    for (const std::string& gained : DefinitionsOnlyIn(target.table, *present))
      job_.Say(base::StrCat(subject, " gains: ", gained));
    return absl::OkStatus();
  }

  absl::Status Plan(const data::Schema& schema) {
    THOLOS_RETURN_IF_ERROR(PlanKeyspaces(schema));
    for (TableSource& source : sources_.tables) {
      THOLOS_ASSIGN_OR_RETURN(Target target, PlanTable(schema, std::move(source)));
      THOLOS_RETURN_IF_ERROR(Announce(schema, target));
      targets_.push_back(std::move(target));
    }
    if (sources_.roles != nullptr)
      job_.Say(base::StrCat("The cluster gets what it lacks of the backup's ",
                            sources_.roles->roles.size(), " roles"));
    if (sources_.as_of_micros.has_value())
      job_.Say("The data is as of " + ShowTime(*sources_.as_of_micros));
    std::ranges::stable_sort(targets_, {}, &Target::merge);
    return absl::OkStatus();
  }

  // A job that was started again has part of its data on the disks already.
  absl::Status CheckRoom() const {
    cluster::Metadata next = *context_.cluster.log().metadata();
    if (request_.ignore_space ||
        std::ranges::any_of(next.schema->tables(),
                            [this](const auto& table) { return IsOfThisJob(*table); }))
      return absl::OkStatus();
    THOLOS_ASSIGN_OR_RETURN(data::Schema schema, Staged(*next.schema, context_.NowMicros()));
    next.schema = std::make_shared<const data::Schema>(std::move(schema));
    const ring::ClusterState::Ptr state = next.State();
    std::map<ring::NodeId, uint64_t> incoming;
    for (const Target& target : targets_) {
      THOLOS_ASSIGN_OR_RETURN(const auto ranges, state->Ranges(target.table.keyspace));
      AddIncomingBytes(target.source, ranges, &incoming);
    }
    absl::Status room = cluster::CheckRoom(context_.cluster.gossip(), incoming);
    if (room.ok()) return room;
    return absl::FailedPreconditionError(MessageOf(room) + ", or use --ignore-space");
  }

  // Steps 2 to 4 -----------------------------------------------------------------------------------

  absl::StatusOr<data::Schema> Staged(data::Schema schema, int64_t now) const {
    for (const data::KeyspaceSchema& keyspace : new_keyspaces_) {
      if (schema.FindKeyspace(keyspace.name) != nullptr) continue;
      THOLOS_ASSIGN_OR_RETURN(schema, schema.WithKeyspace(keyspace, now));
    }
    for (const data::UserType& type : sources_.types) {
      const data::UserType moved = MovedType(type, KeyspaceFor(type.keyspace));
      if (schema.FindType(moved.keyspace, moved.name) != nullptr) continue;
      THOLOS_ASSIGN_OR_RETURN(schema,
                              WithTypeOf(data::DataType::Udt(moved, /*frozen=*/true), schema, now));
    }
    for (const Target& target : targets_) {
      if (target.merge) continue;
      THOLOS_ASSIGN_OR_RETURN(schema,
                              WithStagedTable(target.table, target.source.origin, schema, now));
    }
    return schema;
  }

  Task<absl::Status> Load() {
    for (const Target& target : targets_)
      job_.total_bytes += EstimateBytes(target.source.files, {sstable::TokenInterval::All()});
    for (Target& target : targets_) {
      job_.phase = "loading " + target.table.QualifiedName();
      merged_ = merged_ || target.merge;
      BulkLoad load{.table = target.table.id,
                    .location = Location(),
                    .files = std::move(target.source.files),
                    .only_here = request_.from == From::kDirectory,
                    .resumable = !target.merge,
                    .skip_damaged = request_.partial,
                    .redundancy = target.source.redundancy};
      THOLOS_CO_RETURN_IF_ERROR(
          base::Annotated(target.table.QualifiedName(),
                          co_await RunBulkLoad(context_, peers_, job_, std::move(load))));
    }
    co_return absl::OkStatus();
  }

  absl::StatusOr<data::Schema> InPlace(data::Schema schema, int64_t now) const {
    for (const Target& target : targets_) {
      if (const auto staged = schema.FindTable(target.table.id);
          target.of_roles && staged != nullptr) {
        THOLOS_ASSIGN_OR_RETURN(schema, schema.WithoutTable(staged->keyspace, staged->name, now));
      }
      if (target.merge || target.of_roles) continue;
      data::TableSchema table = target.table;
      THOLOS_RETURN_IF_ERROR(FitViews(schema, /*renamed=*/false,
                                      &table));  // Views may have been created since the plan.
      THOLOS_ASSIGN_OR_RETURN(schema, WithStagedTableInPlace(table, schema, now));
    }
    return schema;
  }

  absl::StatusOr<data::Schema> Unstaged(data::Schema schema, int64_t now) const {
    for (const Target& target : targets_) {
      const auto staged = schema.FindTable(target.table.id);
      if (staged == nullptr || !data::IsStagingName(staged->name)) continue;
      THOLOS_ASSIGN_OR_RETURN(schema, schema.WithoutTable(staged->keyspace, staged->name, now));
    }
    for (const data::KeyspaceSchema& keyspace : new_keyspaces_) {
      if (schema.FindKeyspace(keyspace.name) == nullptr || !schema.tables(keyspace.name).empty())
        continue;
      THOLOS_ASSIGN_OR_RETURN(schema, schema.WithoutKeyspace(keyspace.name, now));
    }
    return schema;
  }

  // The last schema change may have been made although it reported an error.
  Task<void> Undo() {
    const absl::Status undone = co_await Change(&Restore::Unstaged);
    if (IsInPlace()) {
      job_.Say("warning: the restored tables are in place, but not all nodes have confirmed that");
    } else if (!undone.ok()) {
      job_.Say(
          "warning: the unfinished restore could not be removed; `tholos backup status` shows "
          "it: " +
          MessageOf(undone));
    } else if (std::ranges::any_of(targets_, [](const Target& target) { return !target.merge; })) {
      job_.Say("No table was created or replaced");
    }
  }

  Context& context_;
  Peers& peers_;
  Job& job_;
  RestoreRequest request_;
  const std::string replay_directory_;
  std::unique_ptr<Store> store_;
  Sources sources_;
  std::vector<data::KeyspaceSchema> new_keyspaces_;
  std::vector<Target> targets_;
  bool authenticates_ = false;
  bool staged_ = false;
  bool merged_ = false;
};

absl::Status CheckOtherName(const RestoreRequest& request) {
  const size_t dot = request.as.find('.');
  if (request.names.size() != 1 ||
      (request.names[0].find('.') == std::string::npos) != (dot == std::string::npos))
    return absl::InvalidArgumentError(
        "--as renames one keyspace to KEYSPACE, or one table to KEYSPACE.TABLE");
  const std::string keyspace = request.as.substr(0, dot);
  THOLOS_RETURN_IF_ERROR(data::CheckKeyspaceName(keyspace));
  if (dot != std::string::npos)
    THOLOS_RETURN_IF_ERROR(data::CheckTableName(request.as.substr(dot + 1)));
  const bool of_system = keyspace == "system" || keyspace.starts_with("system_") ||
                         request.names[0].starts_with(kRolesKeyspace);
  if (of_system || coordinator::IsHiddenTable(request.as.substr(dot + 1)))
    return absl::InvalidArgumentError(
        "--as does not go with the names of system keyspaces and tables");
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckRestoreRequest(const RestoreRequest& request) {
  if (std::ranges::any_of(request.names, &std::string::empty))
    return absl::InvalidArgumentError("a keyspace or table needs a name");
  if (request.from != From::kBackup &&
      (request.names.empty() || request.at_micros.has_value() || request.roles))
    return absl::InvalidArgumentError(
        "only a backup can be restored as a whole, to a point in time, or with its roles");
  if (request.from == From::kDirectory &&
      (request.names.size() != 1 || !request.as.empty() || request.location.empty()))
    return absl::InvalidArgumentError("an import takes one table and a directory");
  return request.as.empty() ? absl::OkStatus() : CheckOtherName(request);
}

Task<absl::Status> RunRestore(Context& context, Peers& peers, Job& job, RestoreRequest request) {
  Restore restore(context, peers, job, std::move(request));
  co_return co_await restore.Run();
}

}  // namespace tholos::backup
