// What a node sends to the proposer of a popular partition, and what it gets back (docs/internals/format-internode.md).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cql/effects.h"
#include "cql/query_processor.h"
#include "data/partition.h"

namespace tholos::cql {

struct ForwardedStatement {
  PreparedId id = {};  // Empty: it is not prepared.
  std::string keyspace = {};
  std::string text = {};
  std::vector<BoundValue> values = {};  // by marker, as BindValues leaves them
};

struct ForwardMessage {
  uint64_t schema_digest = 0;  // With another schema, the text may mean something else.
  std::optional<BatchType> batch = std::nullopt;  // Without it there is one statement.
  std::vector<ForwardedStatement> statements = {};
  // These are as in Request.
  auth::Identity who = {};
  coordinator::ConsistencyLevel consistency = coordinator::ConsistencyLevel::kQuorum;
  coordinator::ConsistencyLevel serial = coordinator::ConsistencyLevel::kSerial;
  std::optional<int64_t> timestamp = std::nullopt;
  std::optional<int64_t> now_seconds = std::nullopt;
  std::optional<base::Uuid> id = std::nullopt;
  std::optional<base::Uuid> connection_note = std::nullopt;
  uint32_t attempt = 0;
  // These are as in coordinator::Forwarding. A message to another shard cannot be lost, and has no note.
  std::optional<base::Uuid> note = std::nullopt;
  bool returns_writes = false;
};

struct ForwardReply {
  bool is_final = false;  // Otherwise the sender runs the statement by itself.
  bool has_waited = false;
  bool has_effect = false;  // Effects::possible
  absl::Status status = {};
  std::optional<RowsResult> rows = std::nullopt;  // Null columns stand for those of the plan.
  std::vector<std::string> warnings = {};
  std::vector<data::Mutation> writes = {};
};

std::string Encode(const ForwardMessage& message);
std::string Encode(const ForwardReply& reply);
// kDataLoss if malformed.
absl::StatusOr<ForwardMessage> DecodeForwardMessage(std::string_view bytes);
absl::StatusOr<ForwardReply> DecodeForwardReply(std::string_view bytes);

}  // namespace tholos::cql
