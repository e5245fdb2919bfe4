#include "cluster/first_release.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/uuid_coding.h"
#include "cluster/sealed_file.h"
#include "cluster/token_coding.h"

namespace tholos::cluster {
namespace {

// The keys of peers.bin.
enum class Key : uint8_t {
  kTokens = 2,  // a varint count, then 8 bytes little-endian each
  kDatacenter = 3,
  kRack = 4,
  kInternode = 5,  // "host:port"
  kClient = 6,
  kNative = 11,
};

SealedFile PeersFile(const std::string& directory) {
  return {.path = directory + "/peers.bin", .magic = "THOLPEER"};
}
SealedFile SchemaFile(const std::string& directory) {
  return {.path = directory + "/schema.bin", .magic = "THOLSCHM"};
}

absl::Status TakeValue(Key key, std::string_view value, ring::NodeInfo* node) {
  switch (key) {
    case Key::kTokens: {
      base::Reader in(value);
      node->tokens = TakeTokens(&in);
      std::sort(node->tokens.begin(), node->tokens.end());
      return in.status("tokens of peers.bin");
    }
    case Key::kDatacenter:
      node->datacenter = value;
      return absl::OkStatus();
    case Key::kRack:
      node->rack = value;
      return absl::OkStatus();
    case Key::kInternode:
    case Key::kClient:
    case Key::kNative: {
      THOLOS_ASSIGN_OR_RETURN(base::Endpoint endpoint, base::Endpoint::Parse(value));
      (key == Key::kInternode ? node->internode
       : key == Key::kClient  ? node->client
                              : node->native) = endpoint;
      return absl::OkStatus();
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::map<ring::NodeId, Member>> DecodePeers(std::string_view body) {
  base::Reader in(body);
  std::map<ring::NodeId, Member> peers;
  const size_t count = in.Count(base::kUuidBytes + 1);
  for (size_t i = 0; in.ok() && i < count; ++i) {
    Member member;
    member.release = "0.1.0";
    member.node.id = base::TakeUuid(&in);
    const size_t values = in.Count(2);
    for (size_t j = 0; in.ok() && j < values; ++j) {
      const auto key = static_cast<Key>(in.U8());
      THOLOS_RETURN_IF_ERROR(TakeValue(key, in.Bytes(), &member.node));
    }
    // One that had not joined yet is none.
    const ring::NodeId id = member.node.id;
    if (in.ok() && !member.node.tokens.empty()) peers[id] = std::move(member);
  }
  if (!in.AtEnd()) return absl::DataLossError("malformed peers.bin");
  return peers;
}

base::Task<absl::StatusOr<Metadata>> LoadFirstRelease(base::FileSystem& fs, std::string directory) {
  Metadata known;
  THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<std::string> peers,
                             co_await ReadSealed(fs, PeersFile(directory)));
  if (peers.has_value()) {
    THOLOS_CO_ASSIGN_OR_RETURN(known.members, DecodePeers(*peers));
  }
  THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<std::string> body,
                             co_await ReadSealed(fs, SchemaFile(directory)));
  if (!body.has_value()) co_return known;
  auto schema = data::Schema::Decode(*body);
  if (!schema.ok()) {
    co_return absl::DataLossError(
        base::StrCat(SchemaFile(directory).path, ": ", base::ToStd(schema.status().message())));
  }
  known.schema = std::make_shared<const data::Schema>(*std::move(schema));
  co_return known;
}

base::Task<absl::Status> RemoveFirstRelease(base::FileSystem& fs, std::string directory) {
  for (const std::string& path : {PeersFile(directory).path, SchemaFile(directory).path}) {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool exists, co_await fs.Exists(path));
    if (exists) THOLOS_CO_RETURN_IF_ERROR(co_await fs.Remove(path));
  }
  co_return co_await fs.SyncDirectory(directory);
}

}  // namespace tholos::cluster
