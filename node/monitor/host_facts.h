// What only the server program knows about a node's machine and settings.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"

namespace tholos::node {

struct HostFacts {
  uint64_t disk_bytes = 0;  // 0: not known
  uint64_t disk_free_bytes = 0;
  std::map<std::string, int64_t> certificate_expiry_seconds;  // by file; 0: unreadable
  std::vector<std::string> open;  // WhatIsOpen (config.h), unless the node listens on loopback
  std::vector<std::string> certificate_hosts;  // of node.crt
  absl::Duration log_stalled_for;
  bool native_port_closed = false;
  bool loopback = false;
  bool asks_for_passwords = false;
  std::string config_file = "/etc/tholos/tholos.yaml";
};

}  // namespace tholos::node
