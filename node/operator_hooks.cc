#include "node/operator_hooks.h"

#include <utility>

#include "cluster/metadata_log.h"
#include "node/node_options.h"
#include "rpc/verbs/admin.h"

namespace tholos::node {

base::Task<void> AttachOperatorHooks(Node& node, const NodeOptions& options, const NodeDeps& deps,
                                     base::Scope& scope) {
  if (options.run_relayed_call != nullptr) {
    deps.transport.Handle(rpc::kAdminVerb, [&options, &deps](rpc::Incoming request) {
      return base::RunOn(deps.executor.shard(0), options.run_relayed_call(std::move(request.body)));
    });
  }
  if (options.take_stored_settings == nullptr) co_return;
  node.metadata().Observe(
      [&node, &options, &scope, epoch = node.metadata().metadata()->SettingsEpoch()](
          const cluster::Metadata::Ptr& now) mutable {
        if (std::exchange(epoch, now->SettingsEpoch()) != now->SettingsEpoch())
          scope.Spawn(options.take_stored_settings(node));
      });
  co_await options.take_stored_settings(node);
}

}  // namespace tholos::node
