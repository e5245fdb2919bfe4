// What the commands about backups share: following a job on a node, and times as people write them.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cli/connection.h"

namespace tholos::cli {

// "90s", "15m", "12h", "7d", "2w", "1d12h" or "7 days", in any letter case. kInvalidArgument below a second.
absl::StatusOr<absl::Duration> ParseSpan(std::string text);
// The same for an option; ends the command if it is none.
uint32_t SecondsOf(const std::string& option, const std::string& text);
// For example "3 d 4 h", "12 min" or "5 s".
std::string ShowSpan(int64_t seconds);

// An ISO 8601 time, with 'T' or a space before the hour; or a span and "ago". A time without a zone is UTC,
// as all times are that these commands print.
absl::StatusOr<absl::Time> ParseMoment(std::string text, absl::Time now);
// For example "2026-12-24T18:30:05Z". The microseconds are cut off.
std::string ShowSecond(int64_t micros);

// A relative directory is made absolute. Ends the command if this is no location.
std::string LocationOf(const std::string& text);

// The lines about backups for `tholos status`. Nothing if the cluster has never had one.
std::string BackupStatusText(const v1::GetBackupStatusResponse& status);
std::string AskForBackups(Connection& connection);

// Starts a job, prints its lines as they come, and returns how it has ended. If the node restarts meanwhile,
// the job is started again there, and continues.
using StartJob = std::function<grpc::Status(v1::Admin::Stub&, grpc::ClientContext*,
                                            const std::string& id, v1::BackupJob*)>;
enum class JobLines : uint8_t { kAll, kWarnings };
absl::Status FollowJob(const GlobalOptions& global, const StartJob& start,
                       JobLines lines = JobLines::kAll);

template <typename Request>
using JobMethod = grpc::Status (v1::Admin::Stub::*)(grpc::ClientContext*, const Request&,
                                                    v1::BackupJob*);

template <typename Request>
absl::Status FollowJob(const GlobalOptions& global, JobMethod<Request> method, Request request) {
  return FollowJob(global, [&](v1::Admin::Stub& admin, grpc::ClientContext* context,
                               const std::string& id, v1::BackupJob* job) {
    request.set_job_id(id);
    return (admin.*method)(context, request, job);
  });
}

// The same; ends the command if the job fails.
template <typename Request>
void RunJob(const GlobalOptions& global, JobMethod<Request> method, Request request) {
  const absl::Status status = FollowJob(global, method, std::move(request));
  if (!status.ok()) Fail(std::string(status.message()));
}

}  // namespace tholos::cli
