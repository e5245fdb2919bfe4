// The operator's commands about encryption and purges.
#include "base/status_macros.h"
#include "node/grpc/privacy_calls.h"
#include "tests/sim/year/admin.h"

namespace tholos::sim::year {
namespace {

Task<absl::Status> BeginCount(node::Node& node) {
  v1::GetEncryptionRequest request;
  request.set_count_again(true);
  v1::Encryption response;
  co_return co_await node::FillEncryption(node, request, response);
}

Task<absl::Status> BeginRewrite(node::Node& node) {
  v1::Encryption response;
  co_return co_await node::RunReencrypt(node, response);
}

Task<absl::Status> PollPurge(std::shared_ptr<int64_t> id, node::Node& node) {
  v1::PurgeRequest request;
  request.set_id(*id);
  request.add_names("y");
  v1::PurgeResponse response;
  THOLOS_CO_RETURN_IF_ERROR(co_await node::RunPurge(node, request, response));
  *id = response.steps_done() < response.steps() ? response.id() : 0;
  co_return absl::OkStatus();
}

}  // namespace

Task<absl::Status> Admin::CountEncryptedFiles(int n) { return Run(n, "GetEncryption", BeginCount); }

Task<absl::Status> Admin::Reencrypt(int n) { return Run(n, "Reencrypt", BeginRewrite); }

Task<absl::Status> Admin::Purge(int n, std::shared_ptr<int64_t> id) {
  return Run(n, "Purge", std::bind_front(PollPurge, std::move(id)));
}

}  // namespace tholos::sim::year
