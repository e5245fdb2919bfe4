// The gRPC metadata by which a client binds a Session to one shard of a node, asks for notices, and keeps its login (docs/reference/grpc-api.md).
#pragma once

#include <charconv>
#include <optional>
#include <system_error>

namespace tholos {

// In a request, the shard that the client wants. In a response, the shard that runs the session.
inline constexpr char kShardHeader[] = "tholos-shard";
// In a response, the node's number of shards.
inline constexpr char kShardCountHeader[] = "tholos-shard-count";
// In a response, the ignored bits of a token (base/sharding.h). Absent: 0.
inline constexpr char kShardingBitsHeader[] = "tholos-sharding-ignore-msb";
// In a request, it asks for the message Notice.
inline constexpr char kNoticesHeader[] = "tholos-notices";
// In a request, a secret by which a Session takes over the login of an earlier one on its connection.
inline constexpr char kLoginKeyHeader[] = "tholos-login-key";

// The header's value, if it is present and a number from 0 to `max`. `metadata` is a multimap of gRPC.
template <typename Metadata>
std::optional<int> NumberInMetadata(const Metadata& metadata, const char* header, int max) {
  const auto found = metadata.find(header);
  if (found == metadata.end()) return std::nullopt;
  int number = 0;
  const auto [end, error] = std::from_chars(found->second.begin(), found->second.end(), number);
  if (error != std::errc() || end != found->second.end() || number < 0 || number > max)
    return std::nullopt;
  return number;
}

}  // namespace tholos
