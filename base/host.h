// The host of an endpoint as people write it, and as nodes compare it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/endpoint.h"

namespace tholos::base {

// Parses HOST or HOST:PORT. An IPv6 address needs its brackets only before a port. The result has it
// in brackets and in its shortest form, so that equal addresses are equal texts.
absl::StatusOr<Endpoint> ParseHostAndPort(std::string_view text, uint16_t default_port);

// These take the host of an Endpoint.
bool IsIpAddress(std::string_view host);
inline bool IsIpv6(std::string_view host) { return host.starts_with('['); }
inline bool IsWildcard(std::string_view host) { return host == "0.0.0.0" || host == "[::]"; }
inline std::string WithoutBrackets(std::string_view host) {
  const bool has_brackets = host.starts_with('[') && host.ends_with(']');
  return std::string(has_brackets ? host.substr(1, host.size() - 2) : host);
}

}  // namespace tholos::base
