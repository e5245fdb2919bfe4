// The console's server side: its files, and one route that executes CQL. The pages get all their data through that
// route, so logins, permissions and the audit log are those of the gRPC port. /console/metrics has the metrics for a role that monitors.
#pragma once

#include <memory>

#include "absl/synchronization/mutex.h"
#include "base/async/semaphore.h"
#include "cql/auth/roles.h"
#include "cql/query_processor.h"
#include "node/cluster_member.h"
#include "node/http/console_access.h"

namespace tholos::node {
struct Config;
class Logins;
class ProcessMetrics;
}  // namespace tholos::node

namespace tholos::node::monitor {
class FailureLog;
}  // namespace tholos::node::monitor

namespace tholos::node::http {

// Thread-safe. It outlives the server that has its route.
class Console {
 public:
  // An error names the certificate file that is wrong.
  static absl::StatusOr<std::unique_ptr<Console>> Open(const Config& config,
                                                       base::Loop& first_shard);

  ConsoleRoute route();
  // Statements are served between these two calls. Detach waits for those that are running.
  void Attach(const ClusterMember& node, cql::QueryProcessor& queries, cql::auth::Roles& roles,
              Logins& logins, const ProcessMetrics& metrics, monitor::FailureLog& failures);
  void Detach();

 private:
  struct Backend {
    const ClusterMember* node = nullptr;
    cql::QueryProcessor* queries = nullptr;
    cql::auth::Roles* roles = nullptr;
    Logins* logins = nullptr;
    const ProcessMetrics* metrics = nullptr;
    monitor::FailureLog* failures = nullptr;
  };
  explicit Console(base::Loop& shard) : shard_(shard) {}
  void Handle(Request request, Peer peer, const ConsoleRoute::Reply& reply);
  base::Task<void> ReplyWith(base::Task<Page> page, ConsoleRoute::Reply reply);
  base::Task<Page> Execute(Backend backend, Request request, Peer peer);
  bool IsIdle() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return running_ == 0; }

  base::Loop& shard_;
  base::Semaphore statements_{base::Semaphore::ByOwner{32}};  // confined to shard_
  ConsoleAccess access_;
  std::unique_ptr<rpc::TlsContext> tls_;
  absl::Mutex mutex_;
  Backend backend_ ABSL_GUARDED_BY(mutex_);
  int running_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace tholos::node::http
