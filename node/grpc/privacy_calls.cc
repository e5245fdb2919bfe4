#include "node/grpc/privacy_calls.h"

#include "base/status_macros.h"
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
  for (const auto& [sentence, nodes] : status.remains) {
    v1::PurgeResponse::Remains* remains = response.add_remains();
    remains->set_text(sentence);
    for (const std::string& address : nodes) remains->add_nodes(address);
  }
  co_return absl::OkStatus();
}

}  // namespace tholos::node
