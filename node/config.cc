#include "node/config.h"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <limits>
#include <tuple>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/host.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/words.h"
#include "node/cassandra_keys.h"
#include "node/config_keys.h"

namespace tholos::node {
namespace {

// After a missing space, the key includes the value, which may be a password.
absl::Status UnknownKey(std::string_view key) {
  if (const size_t end = key.find_first_of(":= \t"); end != std::string::npos) {
    return absl::InvalidArgumentError(base::StrCat("expected a colon and a space after '",
                                                   key.substr(0, end), "', as in 'key: value'"));
  }
  if (const std::string advice = AdviceOnCassandraKey(key); !advice.empty()) {
    return absl::InvalidArgumentError(base::StrCat("unknown key '", key, "' (", advice, ")"));
  }
  std::string_view nearest;
  size_t distance = std::numeric_limits<size_t>::max();
  for (const ConfigKey& known : ConfigKeys()) {
    const size_t d = base::EditDistance(key.substr(0, 64), known.name);
    if (d < distance) {
      distance = d;
      nearest = known.name;
    }
  }
  std::string message = base::StrCat("unknown key '", key, "'");
  if (distance <= 3) base::StrAppend(&message, " (did you mean '", nearest, "'?)");
  return absl::InvalidArgumentError(message);
}

absl::Status AtLine(const std::string& file, const YAML::Mark& mark, std::string_view message) {
  return absl::InvalidArgumentError(base::StrCat(file, ":", mark.line + 1, ": ", message));
}

// A scalar's text, or the texts of a sequence joined by commas.
absl::StatusOr<std::string> NodeText(const YAML::Node& node) {
  if (node.IsScalar()) return node.Scalar();
  if (!node.IsSequence()) return absl::InvalidArgumentError("expected a value or a list of values");
  std::string joined;
  for (const auto& element : node) {
    if (!element.IsScalar()) return absl::InvalidArgumentError("expected a list of plain values");
    base::StrAppend(&joined, joined.empty() ? "" : ",", element.Scalar());
  }
  return joined;
}

absl::Status ValidateTls(const Config& config) {
  const bool own = !config.native_tls_certificate.empty() && !config.native_tls_key.empty();
  if (config.tls_mode(config.native_tls) != "off" && config.certificates.empty() && !own) {
    return absl::InvalidArgumentError(
        "native_tls needs certificates, or native_tls_certificate and native_tls_key");
  }
  for (const auto& [name, given] : {std::pair("internode_tls", &config.internode_tls),
                                    std::pair("client_tls", &config.client_tls)}) {
    if (config.tls_mode(*given) != "off" && config.certificates.empty())
      return absl::InvalidArgumentError(base::StrCat(name, " needs certificates"));
  }
  if (config.certificate_roles && config.authenticator != "password") {
    return absl::InvalidArgumentError(
        "certificate_roles needs authenticator: password, which keeps the roles");
  }
  return absl::OkStatus();
}

}  // namespace

bool IsLoopback(std::string_view host) {
  return host == "localhost" || host == "[::1]" ||
         (host.starts_with("127.") && base::IsIpAddress(host));
}

std::string Config::tls_mode(const std::string& given) const {
  if (!given.empty()) return given;
  return certificates.empty() ? "off" : "required";
}

std::string Config::CertificateFile(std::string_view name) const {
  return certificates.empty() ? "" : base::StrCat(certificates, "/", name);
}

cluster::Access Config::access() const {
  if (authenticator != "password") return cluster::Access::kOpen;
  return authorizer == "allow_all" ? cluster::Access::kPasswords : cluster::Access::kPermissions;
}

std::vector<std::string> WhatIsOpen(const Config& config) {
  std::vector<std::string> open;
  if (config.authenticator != "password") open.emplace_back("authenticator: password");
  if (config.authorizer == "allow_all") open.emplace_back("authorizer: roles");
  if (config.certificates.empty()) open.emplace_back("certificates");
  for (const auto& [name, given] :
       {std::pair("internode_tls", &config.internode_tls),
        std::pair("client_tls", &config.client_tls), std::pair("native_tls", &config.native_tls)}) {
    if (!config.certificates.empty() && config.tls_mode(*given) != "required")
      open.push_back(base::StrCat(name, ": required"));
  }
  return open;
}

base::Endpoint Config::http() const {
  std::string host = http_listen;
  if (host.empty()) host = IsLoopback(listen) ? listen : "127.0.0.1";
  return {std::move(host), http_port};
}

std::string ShowConfig(const Config& config) {
  std::string text;
  for (const ConfigKey& key : ConfigKeys()) {
    const std::string value = key.show(config);
    if (!value.empty()) base::StrAppend(&text, key.name, ": ", value, "\n");
  }
  return text;
}

absl::StatusOr<const ConfigKey*> FindConfigKey(std::string_view name) {
  const auto key = std::ranges::find(ConfigKeys(), name, &ConfigKey::name);
  if (key == ConfigKeys().end()) return UnknownKey(name);
  return &*key;
}

absl::Status SetConfigKey(std::string_view key, const std::string& value, Config* config) {
  THOLOS_ASSIGN_OR_RETURN(const ConfigKey* known, FindConfigKey(key));
  const absl::Status status = known->set(value, config);
  if (!status.ok()) return absl::InvalidArgumentError(base::StrCat(key, ": ", status.message()));
  config->sources[std::string(key)] = "command line";
  return status;
}

absl::Status ParseConfig(const std::string& text, const std::string& file, Config* config) {
  YAML::Node root;
  try {
    root = YAML::Load(text);
  } catch (const YAML::Exception& e) {
    return AtLine(file, e.mark, e.msg);
  }
  if (root.IsNull()) return absl::OkStatus();
  if (!root.IsMap()) return AtLine(file, root.Mark(), "expected lines of the form 'key: value'");
  std::vector<std::string> seen;
  for (const auto& entry : root) {
    if (!entry.first.IsScalar()) return AtLine(file, entry.first.Mark(), "expected a key");
    const std::string& key = entry.first.Scalar();
    if (std::find(seen.begin(), seen.end(), key) != seen.end()) {
      return AtLine(file, entry.first.Mark(), base::StrCat("key '", key, "' is given twice"));
    }
    seen.push_back(key);
    if (std::ranges::count(ConfigKeys(), key, &ConfigKey::name) == 0) {
      return AtLine(file, entry.first.Mark(), base::ToStd(UnknownKey(key).message()));
    }
    const auto value = NodeText(entry.second);
    const absl::Status status =
        value.ok() ? SetConfigKey(key, *value, config)
                   : absl::InvalidArgumentError(base::StrCat(key, ": ", value.status().message()));
    if (!status.ok()) return AtLine(file, entry.first.Mark(), base::ToStd(status.message()));
    config->sources[key] = "file";
  }
  return absl::OkStatus();
}

absl::Status ValidateConfig(const Config& config) {
  if (!config.console_hosts.empty() && !config.open_network && !WhatIsOpen(config).empty()) {
    return absl::InvalidArgumentError(
        base::StrCat("console_hosts opens the console to other machines: set ",
                     absl::StrJoin(WhatIsOpen(config), ", "), ", or else open_network: true"));
  }
  for (const absl::string_view host :
       absl::StrSplit(config.console_hosts, absl::ByAnyChar(", "), absl::SkipEmpty())) {
    if (host.find_first_of(host.back() == ']' ? "/*" : "/*:") != std::string::npos)
      return absl::InvalidArgumentError(base::StrCat(
          "console_hosts: expected a name or an address without scheme, port or wildcard, found '",
          host, "'"));
  }
  const cql::QueryLimits& limits = config.limits;
  const std::tuple<std::string_view, size_t, size_t> thresholds[] = {
      {"collection_elements", limits.collection_elements_warn, limits.collection_elements_max},
      {"batch_bytes", limits.batch_bytes_warn, limits.batch_bytes_max}};
  for (const auto& [name, warn, max] : thresholds) {
    if (warn <= max) continue;
    return absl::InvalidArgumentError(
        base::StrCat(name, "_warn, ", warn, ", is above ", name, "_max, ", max));
  }
  const std::vector<std::string> open = WhatIsOpen(config);
  if (!IsLoopback(config.listen) && !config.open_network && !open.empty()) {
    return absl::InvalidArgumentError(base::StrCat(
        "listen: ", config.listen,
        " is not a loopback address (127.x.y.z, [::1], localhost), and the node is open to whoever "
        "reaches it; set ",
        absl::StrJoin(open, ", "), "; or open_network: true if the network is trusted"));
  }
  if (!IsLoopback(config.http().host) && !config.open_network && !open.empty()) {
    return absl::InvalidArgumentError(
        base::StrCat("http_listen: ", config.http_listen,
                     " is not a loopback address; set open_network: true if the network is "
                     "trusted, or secure the node with ",
                     absl::StrJoin(open, ", ")));
  }
  if (config.authorizer == "roles" && config.authenticator != "password") {
    return absl::InvalidArgumentError(
        "authorizer: roles needs authenticator: password, because clients have no role without a "
        "login");
  }
  THOLOS_RETURN_IF_ERROR(ValidateTls(config));
  std::vector<std::pair<std::string_view, uint16_t>> ports = {
      {"internode_port", config.internode_port},
      {"client_port", config.client_port},
      {"native_port", config.native_port}};
  if (config.sources.contains("http_port") && config.http().host == config.listen) {
    ports.emplace_back("http_port", config.http_port);
  }
  for (const auto& [name, port] : ports) {
    for (const auto& [other, same] : ports) {
      if (name < other && port == same) {
        return absl::InvalidArgumentError(base::StrCat(name, " and ", other, " are both ", port));
      }
    }
  }
  return absl::OkStatus();
}

}  // namespace tholos::node
