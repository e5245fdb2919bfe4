#include "node/grpc/admin_rights.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_split.h"
#include "proto/tholos/v1/admin.pb.h"

namespace tholos::node {
namespace {

using cql::auth::Duty;
using cql::auth::Needs;
using cql::auth::OfDuty;

// These go by the types of the requests, without "Request".
// GetActivity shows a role only its own tables. GetBackupJob takes a random id that the job's client has chosen.
// A role must be able to wait for its own ALTER KEYSPACE, and system_views.nodes shows every role the ring change too.
constexpr std::string_view kOfEveryRole = "GetSchema GetActivity GetBackupJob GetRingChange";
constexpr std::string_view kOfMonitors =
    "GetStatus GetRing ListSnapshots GetBackupStatus ListRepairNeeds GetRepairStatus "
    "GetMetadataLog "
    "GetStopCheck GetUpgrade GetMetrics GetNode GetGossip GetReplicas GetTableStats "
    "GetSettings GetEncryption GetLogins";
constexpr std::string_view kOfOperators =
    "Flush Compact Cleanup Snapshot RemoveSnapshot SnapshotCluster CancelBackupJobs RepairNeed "
    "RepairRange SetRepair Scrub HoldUpgrade FinalizeUpgrade ChangeRing SetAutoCompaction "
    "SetNativeServer SetTraceProbability SetLogLevel SetSettings Drain Reencrypt "
    "ReserveStop ReleaseStop";
// A restore brings deleted rows back, a purge names rows, and a take-over can undo a REVOKE.
constexpr std::string_view kOfSuperusers =
    "Restore Purge ListPurges TakeOverMetadataLog OpenLogins ExportKeys AllowPlainNodes";

Needs NeedsToImport(const std::string& table) {
  const size_t dot = table.find('.');
  if (dot == std::string::npos) return OfDuty(Duty::kNone);
  return cql::auth::ToWrite(table.substr(0, dot), table.substr(dot + 1));
}

Needs NeedsToRestore(const v1::RestoreTablesRequest& request) {
  if (request.ignore_space())
    return {.superusers_only = "Only superusers may restore or import with --ignore-space"};
  const bool is_import = request.source() == v1::RestoreTablesRequest::DIRECTORY &&
                         !request.upload_id().empty() && request.names_size() == 1 &&
                         request.mode() != v1::RestoreTablesRequest::REPLACE;
  return is_import ? NeedsToImport(request.names(0))
                   : Needs{.superusers_only = "Only superusers may restore data"};
}

Needs NeedsToBackUp(bool to_scheduled_location) {
  if (to_scheduled_location) return OfDuty(Duty::kOperator);
  return {.superusers_only = "Only superusers may choose the location of backups, or end them"};
}

}  // namespace

std::optional<Needs> NeedsOfCall(const google::protobuf::Message& request,
                                 std::string_view backup_location) {
  if (const auto* upload = dynamic_cast<const v1::UploadRequest*>(&request))
    return NeedsToImport(upload->table());
  if (const auto* restore = dynamic_cast<const v1::RestoreTablesRequest*>(&request))
    return NeedsToRestore(*restore);
  if (const auto* backup = dynamic_cast<const v1::CreateBackupRequest*>(&request))
    return NeedsToBackUp(backup->location().empty() || backup->location() == backup_location);
  if (const auto* schedule = dynamic_cast<const v1::BackupSchedule*>(&request))
    return NeedsToBackUp(schedule->location() == backup_location);
  if (dynamic_cast<const v1::StreamLimits*>(&request) != nullptr)
    return OfDuty(request.ByteSizeLong() == 0 ? Duty::kMonitor : Duty::kOperator);
  const auto is_among = [&request](std::string_view names) {
    const std::vector<std::string> all = absl::StrSplit(std::string(names), ' ');
    return std::ranges::any_of(all, [&type = request.GetDescriptor()->name()](const auto& name) {
      return type == name || type == name + "Request";
    });
  };
  if (is_among(kOfEveryRole)) return Needs();
  if (is_among(kOfMonitors)) return OfDuty(Duty::kMonitor);
  if (is_among(kOfOperators)) return OfDuty(Duty::kOperator);
  if (is_among(kOfSuperusers)) return OfDuty(Duty::kNone);
  return std::nullopt;
}

}  // namespace tholos::node
