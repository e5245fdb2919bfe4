// The settings of a server (settings.def) as they were given: a YAML file of flat keys, and the command line over it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/endpoint.h"
#include "cluster/access.h"
#include "node/settings.h"

namespace tholos::node {

struct Config : Settings {
  // By DivideMemory: neither memtables nor cache have a figure of their own; nor have requests.
  bool memory_shared = false;
  bool requests_share = false;
  std::map<std::string, std::string>
      sources;  // of the keys that were given: "file" or "command line"

  base::Endpoint internode() const { return {listen, internode_port}; }
  base::Endpoint client() const { return {listen, client_port}; }
  base::Endpoint native() const { return {listen, native_port}; }
  base::Endpoint http() const;
  // "off", "optional" or "required": what was given, else what follows from `certificates`.
  cluster::Access access() const;
  std::string tls_mode(const std::string& given) const;
  // One of `certificates`.
  std::string CertificateFile(std::string_view name) const;
};

// Sets one key from its text, as the file or the command line gives it. kInvalidArgument: "unknown
// key 'sheds' (did you mean 'shards'?)" or "shards: expected a number from 0 to 256, found 'many'".
absl::Status SetConfigKey(std::string_view key, const std::string& value, Config* config);

// Reads `text` over `*config`. Errors name `file` and the line: "tholos.yaml:3: unknown key 'sheds'
// ...".
absl::Status ParseConfig(const std::string& text, const std::string& file, Config* config);

// What single keys cannot see: an open node beyond loopback without `open_network`, equal ports, a
// warning threshold above its limit.
absl::Status ValidateConfig(const Config& config);

// The settings that would keep strangers out and do not, as they would have to be. Empty: closed.
std::vector<std::string> WhatIsOpen(const Config& config);
bool IsLoopback(std::string_view host);

// All settings as a file of them, a line each; those that are not set are left out.
std::string ShowConfig(const Config& config);

// "256MiB", "1GiB", "4096" (bytes); KiB, MiB, GiB.
absl::StatusOr<uint64_t> ParseByteSize(std::string_view text);

}  // namespace tholos::node
