#include "node/grpc/privacy_calls.h"

#include "backup/schedule.h"
#include "base/status_macros.h"
#include "cluster/follower.h"
#include "cluster/metadata_log.h"
#include "node/encryption.h"
#include "node/purge/purger.h"

namespace tholos::node {
namespace {

base::Task<absl::Status> PollEncryption(Node& node, Encryption::Work work,
                                        v1::Encryption& response) {
  THOLOS_CO_ASSIGN_OR_RETURN(const EncryptionStatus status, co_await node.encryption().Poll(work));
  response.set_has_master_key(status.has_key);
  if (status.key.has_value()) response.set_key_id(encryption::ShowKeyId(*status.key));
  response.set_working(status.working);
  response.set_rewritten_bytes(status.rewritten_bytes);
  if (status.working) co_return absl::OkStatus();
  response.set_error(std::string(status.error.message()));
  for (const auto& [key, share] : status.survey.by_key) {
    v1::Encryption::Share* message = response.add_shares();
    if (key.has_value()) message->set_key_id(encryption::ShowKeyId(*key));
    message->set_files(share.files);
    message->set_bytes(share.bytes);
    message->set_example(share.example);
  }
  co_return absl::OkStatus();
}

void FillRemains(const std::vector<PurgeReport::Remains>& all, v1::PurgeResponse* response) {
  for (const auto& [sentence, nodes] : all) {
    v1::PurgeResponse::Remains* remains = response->add_remains();
    remains->set_text(sentence);
    for (const std::string& address : nodes) remains->add_nodes(address);
  }
}

}  // namespace

base::Task<absl::Status> FillEncryption(Node& node, const v1::GetEncryptionRequest& request,
                                        v1::Encryption& response) {
  return PollEncryption(
      node, request.count_again() ? Encryption::Work::kSurvey : Encryption::Work::kNone, response);
}

base::Task<absl::Status> RunReencrypt(Node& node, v1::Encryption& response) {
  return PollEncryption(node, Encryption::Work::kRewrite, response);
}

base::Task<absl::Status> RunPurge(Node& node, const v1::PurgeRequest& request,
                                  v1::PurgeResponse& response) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const PurgeStatus status,
      co_await node.purger().Poll(
          {request.id(), {request.names().begin(), request.names().end()}, request.dropped()}));
  response.set_id(status.id);
  response.set_steps_done(static_cast<uint32_t>(status.step));
  response.set_steps(static_cast<uint32_t>(PurgeStep::kCount));
  response.set_nodes(static_cast<uint32_t>(status.nodes));
  response.mutable_doing()->insert(status.doing.begin(), status.doing.end());
  *response.mutable_names() = request.names();
  FillRemains(status.remains, &response);
  co_return absl::OkStatus();
}

base::Task<absl::Status> FillPurges(Node& node, const v1::ListPurgesRequest& request,
                                    v1::ListPurgesResponse& response) {
  constexpr uint32_t kListedPurgesMax = 100;
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto reports,
      co_await node.purger().Reports({request.names().begin(), request.names().end()},
                                     std::min(request.count(), kListedPurgesMax)));
  for (const PurgeReport& report : reports) {
    v1::PurgeResponse* purge = response.add_purges();
    purge->set_id(report.id);
    purge->set_nodes(static_cast<uint32_t>(report.nodes));
    purge->mutable_names()->Add(report.names.begin(), report.names.end());
    FillRemains(report.remains, purge);
  }
  co_return absl::OkStatus();
}

// Whoever can open the socket can read the node's memory too.
base::Task<absl::Status> RunExportKeys(Node& node, bool through_socket,
                                       v1::ExportKeysResponse& response) {
  if (!through_socket)
    co_return absl::FailedPreconditionError(
        "a node gives its keys only through its socket: run the command on its machine, with "
        "--host "
        "DATA_DIRECTORY/tholos.sock");
  for (std::string& key : node.encryption().keyring().All()) response.add_keys(std::move(key));
  co_return response.keys().empty() ? absl::FailedPreconditionError("the node has no master key")
                                    : absl::OkStatus();
}

base::Task<absl::Status> RunAllowPlainNodes(Node& node) {
  const cluster::Metadata::Ptr now = node.metadata().metadata();
  if (const std::string location = backup::Schedule::Of(*now).location;
      !now->master_keys.empty() && !location.empty())
    co_return absl::FailedPreconditionError(
        "nodes without a key would ship rows in clear to " + location +
        ". First run `tholos backup schedule --off`, and afterwards choose a new location");
  const base::Deadline deadline = base::Loop::Current().clock().Now() + absl::Seconds(5);
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t epoch,
                             co_await node.metadata().Propose(cluster::SetMasterKey(), deadline));
  co_await node.follower().TellAll(epoch, deadline);
  co_return absl::OkStatus();
}

}  // namespace tholos::node
