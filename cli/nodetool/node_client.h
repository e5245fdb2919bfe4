// What a verb of nodetool asks the node with.
#pragma once

#include <stdexcept>
#include <string>

#include "cli/connection.h"

namespace tholos::cli::nodetool {

namespace pb = ::tholos::v1;

// The command ends with `code` after the message, on standard error.
class Failure : public std::runtime_error {
 public:
  Failure(int code, const std::string& message) : std::runtime_error(message), code(code) {}
  const int code;
};

class NodeClient {
 public:
  // `print_port`: addresses are shown with their ports, as -pp asks.
  NodeClient(const GlobalOptions& options, bool print_port)
      : options_(options), connection_(options), print_port_(print_port) {}

  const GlobalOptions& options() const { return options_; }

  // One call of the node's Admin service. Throws Failure: 1 if there is no node, 2 for its refusals.
  template <typename Request, typename Response>
  Response Call(grpc::Status (pb::Admin::Stub::*method)(grpc::ClientContext*, const Request&,
                                                        Response*),
                const Request& request = {}) {
    grpc::ClientContext context;
    connection_.SetDeadline(&context);
    return CallWith(context, method, request);
  }
  // This call has no deadline, because it takes as long as there is data.
  template <typename Request, typename Response>
  Response CallLong(grpc::Status (pb::Admin::Stub::*method)(grpc::ClientContext*, const Request&,
                                                            Response*),
                    const Request& request = {}) {
    grpc::ClientContext context;
    return CallWith(context, method, request);
  }

  bool shows_ports() const { return print_port_; }
  // "10.0.0.1:7000" as it is shown.
  std::string Shown(const std::string& address) const;

 private:
  template <typename Request, typename Response>
  Response CallWith(grpc::ClientContext& context,
                    grpc::Status (pb::Admin::Stub::*method)(grpc::ClientContext*, const Request&,
                                                            Response*),
                    const Request& request) {
    Response response;
    const grpc::Status status = (connection_.admin().*method)(&context, request, &response);
    if (!status.ok()) Fail(status);
    return response;
  }
  [[noreturn]] void Fail(const grpc::Status& status) const;

  const GlobalOptions options_;
  Connection connection_;
  const bool print_port_;
};

}  // namespace tholos::cli::nodetool
