// Shows a node's settings, and changes those that need no restart.
#pragma once

#include <atomic>
#include <map>
#include <string>

#include "base/tunable.h"
#include "node/config.h"
#include "node/log.h"
#include "node/node.h"
#include "node/node_options.h"
#include "proto/tholos/v1/admin.pb.h"

namespace tholos::node {

// On shard 0, but for the constructor and Attach.
class RuntimeSettings {
 public:
  // Gives the tunable members of `options` their values, and keeps sharing them.
  RuntimeSettings(const Config& config, NodeOptions options, ProcessLog& log);
  // Get and Set need it.
  void Attach(Node& node) { node_ = &node; }
  const base::Tunable<absl::Duration>& request_timeout() const { return request_timeout_; }

  base::Task<absl::Status> Get(v1::GetSettingsRequest request, v1::Settings* response) const;
  base::Task<absl::Status> Set(v1::SetSettingsRequest request, v1::Settings* response);
  // For NodeOptions::changed_settings.
  std::map<std::string, std::string> Changed() const;

 private:
  Config Current() const;
  void SetTunables() const;

  const Config at_start_;
  Config config_;
  const NodeOptions options_;
  const base::Tunable<absl::Duration> request_timeout_;
  ProcessLog& log_;
  std::atomic<Node*> node_ = nullptr;
};

}  // namespace tholos::node
