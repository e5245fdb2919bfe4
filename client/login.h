// Who a program is to the nodes, and they to it: the name and password of a role, which every call of a
// channel says in its metadata, as HTTP does; and certificates.
#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "client/client.h"

namespace tholos::client {

// The id of the cluster that some channels stay with. While it is empty, the first response sets it. Thread-safe.
class ClusterPin {
 public:
  std::string Get() const {
    const std::lock_guard lock(mutex_);
    return cluster_;
  }
  void Set(std::string cluster) {
    const std::lock_guard lock(mutex_);
    cluster_ = std::move(cluster);
  }
  void SetIfEmpty(std::string cluster) {
    const std::lock_guard lock(mutex_);
    if (cluster_.empty()) cluster_ = std::move(cluster);
  }

 private:
  mutable std::mutex mutex_;
  std::string cluster_;
};

struct Login {
  std::string user;  // empty: nobody in particular
  std::string password;
  std::shared_ptr<grpc::ChannelCredentials> credentials = nullptr;  // null: no TLS
  std::string cluster = {};  // Nodes of another cluster refuse the calls. Empty: any.
  std::shared_ptr<ClusterPin> pin = nullptr;  // It takes the place of an empty `cluster`.
  // With `credentials`: their files. A new channel reads them again, and uses `credentials` if that fails.
  Tls tls = {};
  std::function<std::string()> password_source = nullptr;  // It takes the place of `password`.
};

// kInvalidArgument names the file that cannot be read.
absl::StatusOr<Login> MakeLogin(const std::string& user, const std::string& password,
                                const Tls& tls);

// Returns gRPC's message about a failed connection, with advice if TLS is the likely cause.
std::string WithTlsAdvice(const std::string& message);

// Does not connect yet.
std::shared_ptr<grpc::Channel> OpenChannel(const std::string& address,
                                           const grpc::ChannelArguments& arguments,
                                           const Login& login);

}  // namespace tholos::client
