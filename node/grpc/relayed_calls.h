// The calls of tholos.v1.Admin that the tool sends to every node. A node runs them itself, or passes them on over the internode port.
//
// The node that a client has reached checks the login and writes the audit log. The other one trusts it, as it does with data. No
// call that names a file or changes the ring is among these.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <string>

#include "node/log.h"
#include "node/node.h"
#include "node/process_stats.h"

namespace google::protobuf {
class Descriptor;
class Message;
}  // namespace google::protobuf

namespace tholos::node {

class RuntimeSettings;

// On shard 0, but for the constructor and Attach. It outlives the node.
class RelayedCalls {
 public:
  using Message = google::protobuf::Message;

  RelayedCalls(RuntimeSettings& settings, ProcessLog& log, const ProcessMetrics& metrics);
  // Until then, relayed calls are refused.
  void Attach(Node& node) { node_ = &node; }

  bool Has(const google::protobuf::Descriptor& request) const;
  // With an empty `host_id` it runs here. The messages outlive the task.
  base::Task<absl::Status> Run(std::string host_id, const Message& request, Message& response);
  // For NodeOptions::run_relayed_call.
  base::Task<absl::StatusOr<std::string>> Respond(std::string body);

 private:
  struct Call {
    const Message* request;  // Both are prototypes.
    const Message* response;
    std::function<base::Task<absl::Status>(const Message&, Message&)> run;
  };
  template <typename Request, typename Response, typename Function>
  void Add(Function run);

  std::map<std::string, Call> calls_;  // by the name of the request's type
  std::atomic<Node*> node_ = nullptr;
};

}  // namespace tholos::node
