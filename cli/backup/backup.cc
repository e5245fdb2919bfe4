// tholos backup create, list, verify, restore, prune, schedule, status, cancel; tholos undrop.
#include <CLI/CLI.hpp>
#include <iostream>
#include <limits>
#include <memory>

#include "absl/strings/match.h"
#include "absl/time/clock.h"
#include "cli/backup/backup_job.h"
#include "cli/backup/backup_offline.h"
#include "cli/json_output.h"
#include "cli/maintenance/privacy.h"
#include "cli/options.h"
#include "cli/table.h"

namespace tholos::cli {
namespace {

struct BackupArguments {
  std::string location;
  std::vector<std::string> names;
  std::vector<std::string> ids;
  std::string id;
  std::string at;
  std::string as;
  std::string every = "1d";
  std::string keep;
  std::string ship_logs;
  std::string master_key;
  bool allow_unencrypted = false;
  bool all = false;
  bool merge = false;
  bool replace = false;
  bool roles = false;
  bool partial = false;
  bool ignore_space = false;
  bool full = false;
  bool plan = false;
  bool off = false;
};
using BackupArgumentsPtr = std::shared_ptr<BackupArguments>;

template <typename Request, typename Response>
Response CallAdmin(const GlobalOptions& global,
                   grpc::Status (v1::Admin::Stub::*method)(grpc::ClientContext*, const Request&,
                                                           Response*),
                   const Request& request = {}) {
  // A change of the schedule tries the location, and then waits for all nodes.
  constexpr absl::Duration kExtraTime = absl::Seconds(30);
  Connection connection(global);
  grpc::ClientContext context;
  context.set_deadline(absl::ToChronoTime(absl::Now() + global.timeout() + kExtraTime));
  Response response;
  const grpc::Status status = (connection.admin().*method)(&context, request, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  return response;
}

std::string LocationOrScheduled(const GlobalOptions& global, const BackupArguments& arguments) {
  if (!arguments.location.empty()) return LocationOf(arguments.location);
  std::string location = CallAdmin(global, &v1::Admin::Stub::GetBackupStatus).schedule().location();
  if (location.empty()) Fail("the cluster has no backup schedule, so the command needs --location");
  return location;
}

// Names are taken as they are stored, so CQL's quotes mean nothing.
std::string Unquoted(std::string name) {
  std::erase(name, '"');
  return name;
}

// An unset shell variable must not turn `--as "$copy"` into the replacement of the live table.
void RefuseEmptyValues(CLI::App& command) {
  for (CLI::Option* option : command.get_options()) {
    if (option->get_items_expected_max() > 0)
      option->check([](const std::string& value) { return value.empty() ? "it is empty" : ""; });
  }
  for (CLI::App* each : command.get_subcommands({})) RefuseEmptyValues(*each);
}

void CreateBackup(const GlobalOptions& global, const BackupArguments& arguments) {
  v1::CreateBackupRequest request;
  request.set_location(LocationOf(arguments.location));
  for (const std::string& name : arguments.names) request.add_names(Unquoted(name));
  request.set_partial(arguments.partial);
  request.set_full(arguments.full);
  RunJob(global, &v1::Admin::Stub::CreateBackup, request);
}

void RestoreTables(const GlobalOptions& global, const BackupArguments& arguments,
                   v1::RestoreTablesRequest::Source source) {
  using Request = v1::RestoreTablesRequest;
  if (arguments.names.empty() && !arguments.all && !arguments.roles)
    Fail("name the keyspaces or tables to restore, or give --all");
  Request request;
  request.set_source(source);
  request.set_location(LocationOf(arguments.location));
  request.set_id(arguments.id);
  if (absl::EqualsIgnoreCase(arguments.at, "latest")) {
    request.set_at_micros(std::numeric_limits<int64_t>::max());
  } else if (!arguments.at.empty()) {
    const auto at = ParseMoment(arguments.at, absl::Now());
    if (!at.ok()) Fail("--at: " + std::string(at.status().message()));
    request.set_at_micros(absl::ToUnixMicros(*at));
  }
  for (const std::string& name : arguments.names) request.add_names(Unquoted(name));
  if (arguments.names.empty() && !arguments.all) request.add_names("system_auth");
  request.set_new_name(Unquoted(arguments.as));
  request.set_mode(arguments.merge     ? Request::MERGE
                   : arguments.replace ? Request::REPLACE
                                       : Request::DEFAULT);
  request.set_roles(arguments.roles);
  request.set_partial(arguments.partial);
  request.set_plan_only(arguments.plan);
  request.set_ignore_space(arguments.ignore_space);
  request.set_allow_unencrypted(arguments.allow_unencrypted);
  RunJob(global, &v1::Admin::Stub::RestoreTables, request);
  if (arguments.plan) std::cout << "This was only the plan: nothing has been changed\n";
}

void PrintSchedule(const v1::BackupSchedule& schedule) {
  ReportJson("schedule", schedule);
  if (schedule.location().empty()) {
    std::cout << "No backups are scheduled\n";
    return;
  }
  std::cout << "Backups go to " << schedule.location() << " every "
            << ShowSpan(schedule.every_seconds()) << ", and are kept for "
            << ShowSpan(schedule.keep_seconds()) << "\n";
  if (schedule.ship_logs_every_seconds() != 0)
    std::cout << "Commit logs are shipped every " << ShowSpan(schedule.ship_logs_every_seconds())
              << "\n";
}

// What is not given stays as it is.
void SetSchedule(const GlobalOptions& global, const BackupArguments& arguments,
                 const CLI::App& command) {
  v1::BackupSchedule schedule = CallAdmin(global, &v1::Admin::Stub::GetBackupStatus).schedule();
  if (command.count_all() <= 1) return PrintSchedule(schedule);
  const bool is_new = schedule.location().empty();
  if (!arguments.location.empty()) schedule.set_location(LocationOf(arguments.location));
  if (schedule.location().empty() && !arguments.off) Fail("a new schedule needs --location");
  if (is_new || command.count("--every") > 0)
    schedule.set_every_seconds(SecondsOf("--every", arguments.every));
  if (is_new || !arguments.keep.empty())
    schedule.set_keep_seconds(SecondsOf("--keep", arguments.keep.empty() ? "7d" : arguments.keep));
  if (!arguments.ship_logs.empty())
    schedule.set_ship_logs_every_seconds(
        arguments.ship_logs == "off" ? 0 : SecondsOf("--ship-logs", arguments.ship_logs));
  schedule.set_same_location(arguments.location.empty());
  if (arguments.off) schedule.Clear();
  PrintSchedule(CallAdmin(global, &v1::Admin::Stub::SetBackupSchedule, schedule));
}

void PrintBackupStatus(const GlobalOptions& global) {
  const v1::GetBackupStatusResponse status = CallAdmin(global, &v1::Admin::Stub::GetBackupStatus);
  PrintSchedule(status.schedule());
  std::cout << BackupStatusText(status);
  for (int i = 0; i < status.jobs_size(); ++i) {
    const v1::BackupJob& job = status.jobs(i);
    if (!job.done()) {
      std::cout << "This node runs a " << job.what() << ": " << job.phase() << ", "
                << FormatBytes(static_cast<double>(job.done_bytes())) << " of "
                << FormatBytes(static_cast<double>(job.total_bytes())) << "\n";
    } else if (!job.error().empty() && i + 1 == status.jobs_size()) {
      std::cout << "This node's last " << job.what() << " has failed: " << job.error() << "\n";
    }
  }
}

CLI::App* AddWithLocation(CLI::App& backup, const char* name, const char* what,
                          BackupArguments& arguments) {
  CLI::App* command = backup.add_subcommand(name, what);
  command->add_option("--location", arguments.location,
                      "An existing directory that all nodes share, or s3://BUCKET/PREFIX; default: "
                      "that of the schedule");
  return command;
}

void AddRestoreOptions(CLI::App& command, BackupArguments& arguments) {
  command.add_option("--as", arguments.as,
                     "Another name: KEYSPACE for a keyspace, KEYSPACE.TABLE for a table");
  CLI::Option* merge =
      command.add_flag("--merge", arguments.merge,
                       "Adds the rows to a table that exists; newer writes and deletions win");
  command.add_flag("--replace", arguments.replace, "Replaces a table that exists, in one step")
      ->excludes(merge);
  command.add_flag("--partial", arguments.partial,
                   "Restores as much as possible, even if files, logs or replicas are missing");
  command.add_flag("--ignore-space", arguments.ignore_space,
                   "Begins even if a node seems to lack disk space");
  command.add_flag("--plan", arguments.plan, "Shows the plan, and changes nothing");
}

void AddJobCommands(CLI::App& backup, GlobalOptions& global, const BackupArgumentsPtr& arguments) {
  CLI::App* create =
      AddWithLocation(backup, "create", "Backs up the cluster, keyspaces or tables", *arguments);
  create->add_option("names", arguments->names,
                     "KEYSPACE or KEYSPACE.TABLE; default: all, with the roles");
  create->add_flag("--partial", arguments->partial,
                   "Continues even if some ranges lack a quorum of live replicas");
  create->add_flag("--full", arguments->full,
                   "Uploads all files, including those that the location already has");
  create->callback([&global, arguments] { CreateBackup(global, *arguments); });

  CLI::App* restore = AddWithLocation(backup, "restore",
                                      "Restores keyspaces or tables into the running cluster; "
                                      "a table that exists needs --replace or --merge",
                                      *arguments);
  CLI::Option* names = restore->add_option("names", arguments->names, "KEYSPACE or KEYSPACE.TABLE");
  restore->add_flag("--all", arguments->all, "All keyspaces of the backup")->excludes(names);
  restore->add_option("--backup", arguments->id,
                      "The backup's id; default: the latest state, with the shipped logs; with "
                      "--as, the newest backup");
  restore->add_option(
      "--at", arguments->at,
      "A point in time, such as 2026-12-24T18:30:05Z, '10m ago' or latest; UTC if it has no zone");
  restore->add_flag("--roles", arguments->roles, "Also brings back missing roles and permissions");
  restore->add_flag("--allow-unencrypted", arguments->allow_unencrypted,
                    "With a master key, also restores objects that were written without one");
  AddRestoreOptions(*restore, *arguments);
  restore->callback([&global, arguments] {
    RestoreTables(global, *arguments, v1::RestoreTablesRequest::BACKUP);
  });

  CLI::App* schedule =
      AddWithLocation(backup, "schedule", "Sets or shows the backup schedule", *arguments);
  schedule->add_option("--every", arguments->every,
                       "Time between backups; default for a new schedule: 1d");
  schedule->add_option("--keep", arguments->keep,
                       "How far back the cluster can be restored; default for a new schedule: 7d");
  schedule->add_option(
      "--ship-logs", arguments->ship_logs,
      "Ships the commit logs at this interval, such as 30s, for restore --at; or off");
  schedule->add_flag("--off", arguments->off, "Removes the schedule; the backups stay");
  schedule->callback(
      [&global, arguments, schedule] { SetSchedule(global, *arguments, *schedule); });

  backup.add_subcommand("status", "Shows the schedule, the last backup and the node's jobs")
      ->callback([&global] { PrintBackupStatus(global); });
  backup.add_subcommand("cancel", "Ends all running backups, restores and imports")
      ->callback([&global] {
        CallAdmin(global, &v1::Admin::Stub::CancelBackupJobs);
        std::cout << "All jobs are stopping, and unfinished restores are removed\n";
      });
}

void AddOfflineCommands(CLI::App& backup, GlobalOptions& global,
                        const BackupArgumentsPtr& arguments) {
  const auto at = [&global, arguments] {
    return OfflineLocation{LocationOrScheduled(global, *arguments), arguments->master_key};
  };
  CLI::App* list = AddWithLocation(
      backup, "list", "Lists the backups, and the times that can be restored", *arguments);
  list->callback([at] { PrintBackups(at()); });

  CLI::App* verify = AddWithLocation(
      backup, "verify", "Checks every object's checksum, and that no log is missing", *arguments);
  verify->add_option("ids", arguments->ids, "Backups; default: all, and the shipped logs");
  verify->add_flag("--allow-unencrypted", arguments->allow_unencrypted,
                   "With a master key, also accepts objects that were written without one");
  verify->callback(
      [at, arguments] { VerifyLocation(at(), arguments->ids, arguments->allow_unencrypted); });

  CLI::App* prune = AddWithLocation(
      backup, "prune", "Removes backups, and the objects that no other backup needs", *arguments);
  prune->add_option("ids", arguments->ids, "Backups to remove, whatever their age");
  prune->add_option("--keep", arguments->keep,
                    "Removes those older than this, such as 30d, except those that a point-in-time "
                    "restore needs, and the last backup of each table");
  prune->add_flag("--plan", arguments->plan, "Shows what would be removed, and changes nothing");
  for (CLI::App* command : {list, verify, prune})
    AddMasterKeyOption(*command, arguments->master_key);
  prune->callback([at, arguments] {
    const uint32_t keep_seconds =
        arguments->keep.empty() ? 0 : SecondsOf("--keep", arguments->keep);
    PruneLocation(at(), keep_seconds, arguments->ids, arguments->plan);
  });
}

}  // namespace

void AddBackup(CLI::App& app, GlobalOptions& global) {
  const auto arguments = std::make_shared<BackupArguments>();
  CLI::App* backup = app.add_subcommand(
      "backup", "Creates, schedules and restores backups, in a directory or in S3");
  backup->require_subcommand(1);
  AddJobCommands(*backup, global, arguments);
  AddOfflineCommands(*backup, global, arguments);

  CLI::App* undrop = app.add_subcommand("undrop",
                                        "Undoes a DROP or TRUNCATE; with --replace, undoes a "
                                        "restore or returns to a cluster snapshot");
  undrop
      ->add_option(
          "names", arguments->names,
          "KEYSPACE.TABLE, or KEYSPACE for its dropped tables, or for all that --snapshot has")
      ->required();
  undrop->add_option("--snapshot", arguments->id,
                     "The snapshot's name; default: the newest automatic one");
  AddRestoreOptions(*undrop, *arguments);
  undrop->callback([&global, arguments] {
    RestoreTables(global, *arguments, v1::RestoreTablesRequest::SNAPSHOTS);
  });
  RefuseEmptyValues(*backup);
  RefuseEmptyValues(*undrop);
}

}  // namespace tholos::cli
