// The options that `tholos can-stop` and `tholos restart` share: which nodes, and what must keep working.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

#include "proto/tholos/v1/admin.pb.h"

namespace tholos::cli {

struct StopOptions {
  static constexpr double kLeaseSecondsMax = 7 * 24 * 3600;

  std::vector<std::string> nodes;
  std::string rack;
  std::string datacenter;
  std::vector<std::string> levels;
  std::vector<std::string> ignored;

  // This object outlives the parsing.
  void AddTo(CLI::App& command) {
    command.add_option("nodes", nodes, "Addresses or host ids; default: the node of --host");
    command.add_option("--rack", rack, "All nodes of this rack");
    command.add_option("--datacenter", datacenter,
                       "The rack's datacenter, or without --rack all of its nodes");
    command
        .add_option(
            "--level", levels,
            "Consistency levels that must keep working; default: ONE,QUORUM,LOCAL_ONE,LOCAL_QUORUM")
        ->delimiter(',')
        ->allow_extra_args(false);
    command.add_option("--ignore", ignored, "Keyspaces that may become unavailable")
        ->delimiter(',')
        ->allow_extra_args(false);
  }

  v1::GetStopCheckRequest Request() const {
    v1::GetStopCheckRequest request;
    request.mutable_nodes()->Assign(nodes.begin(), nodes.end());
    request.set_rack(rack);
    request.set_datacenter(datacenter);
    request.mutable_levels()->Assign(levels.begin(), levels.end());
    request.mutable_ignored_keyspaces()->Assign(ignored.begin(), ignored.end());
    return request;
  }
};

}  // namespace tholos::cli
