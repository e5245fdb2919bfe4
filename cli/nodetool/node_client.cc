#include "cli/nodetool/node_client.h"

#include "absl/strings/str_cat.h"

namespace tholos::cli::nodetool {

std::string NodeClient::Shown(const std::string& address) const {
  return print_port_ ? address : address.substr(0, address.rfind(':'));
}

void NodeClient::Fail(const grpc::Status& status) const {
  if (status.error_code() == grpc::StatusCode::UNAVAILABLE && status.error_details().empty()) {
    throw Failure(1, absl::StrCat("nodetool: Failed to connect to '", connection_.target(), "' - ",
                                  client::WithTlsAdvice(status.error_message())));
  }
  throw Failure(2, absl::StrCat("error: ", connection_.Explain(status)));
}

}  // namespace tholos::cli::nodetool
