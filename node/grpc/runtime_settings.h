// Shows a node's settings, and changes those that need no restart.
//
// A value comes from the last of these that has one: the default, the file, the command line, the cluster's metadata, and a
// temporary change on this node. A new value in the metadata ends a temporary one.
#pragma once

#include <map>
#include <string>

#include "cluster/intent.h"
#include "node/config.h"
#include "node/log.h"
#include "node/node.h"
#include "proto/tholos/v1/admin.pb.h"

namespace tholos::node {

// On shard 0, but for the constructor.
class RuntimeSettings {
 public:
  // `running` shares its tunable members with the options of the node and its servers.
  RuntimeSettings(const Config& running, ProcessLog& log);

  // For NodeOptions::take_stored_settings, which comes before Get and Set. A value that this node cannot use is logged and ignored.
  base::Task<void> TakeStored(Node& node);
  base::Task<absl::Status> Get(v1::GetSettingsRequest request, v1::Settings* response) const;
  base::Task<absl::Status> Set(v1::SetSettingsRequest request, v1::Settings* response);
  // For NodeOptions::changed_settings.
  std::map<std::string, std::string> Changed() const;

 private:
  using Values = std::map<std::string, std::string>;

  Config Current() const;
  // REQUIRES: the settings are changeable, and each value is valid by itself.
  base::Task<void> PutIntoForce(Values values);
  base::Task<absl::Status> Store(v1::SetSettingsRequest request, Values values);

  const Settings running_;
  const Config at_start_;
  cluster::StoredSettings stored_;
  Config lasting_;  // at_start_ with the stored values
  Config config_;
  uint64_t changes_ = 0;  // of config_
  ProcessLog& log_;
  Node* node_ = nullptr;
};

}  // namespace tholos::node
