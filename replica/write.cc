#include "replica/write.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/codec.h"
#include "data/range_tombstones.h"
#include "replica/timestamp_source.h"

namespace tholos::replica {
namespace {

absl::Status CheckKeySize(std::string_view what, size_t bytes) {
  if (bytes <= data::kKeyBytesMax) return absl::OkStatus();
  return base::InvalidRequest(
      base::StrCat(what, " of ", bytes, " bytes is longer than the limit of ", data::kKeyBytesMax));
}

absl::Status Check(const data::Partition& update) {
  if (update.IsEmpty()) return base::InvalidRequest("the mutation changes nothing");
  if (update.key.key.empty()) return base::InvalidRequest("the partition key is empty");
  THOLOS_RETURN_IF_ERROR(CheckKeySize("partition key", update.key.key.size()));
  for (const data::Row& row : update.rows) {
    THOLOS_RETURN_IF_ERROR(CheckKeySize("clustering key", row.clustering.size()));
  }
  for (const data::RangeTombstone& each : update.range_tombstones) {
    const size_t bytes = std::max(each.range.lower.size(), each.range.upper.size());
    if (bytes > data::kBoundBytesMax) return CheckKeySize("bound of a clustering key", bytes);
  }
  if (!data::InOrder(update.range_tombstones)) {
    return base::InvalidRequest("the ranges to delete overlap, or one is empty");
  }
  return absl::OkStatus();
}

Write EncodeWrite(const data::Mutation& mutation, data::Timestamp trailer) {
  Write write{.body = data::EncodeMutation(mutation, Write::kTrailerBytes),
              .table = mutation.table,
              .token = mutation.update.key.token,
              .timestamp = trailer};
  base::PutFixed64(&write.body, static_cast<uint64_t>(trailer));
  return write;
}

}  // namespace

absl::Status CheckWriteSize(size_t encoded_bytes, uint64_t bytes_max) {
  if (encoded_bytes <= bytes_max) return absl::OkStatus();
  return base::InvalidRequest(base::StrCat("mutation of ", encoded_bytes,
                                           " bytes is larger than the limit of ", bytes_max));
}

absl::StatusOr<Write> Write::Of(const data::Mutation& mutation, uint64_t bytes_max,
                                data::Timestamp clock) {
  THOLOS_RETURN_IF_ERROR(Check(mutation.update));
  Write write = EncodeWrite(mutation, std::min(LargestTimestamp(mutation.update), clock));
  THOLOS_RETURN_IF_ERROR(CheckWriteSize(write.mutation().size(), bytes_max));
  return write;
}

Write Write::Again(const data::Mutation& mutation) {
  return EncodeWrite(mutation, data::kNoTimestamp);
}

absl::StatusOr<Write> Write::Parse(std::string body) {
  if (body.size() <= kTrailerBytes) return absl::DataLossError("malformed write: too short");
  Write write{.body = std::move(body)};
  THOLOS_ASSIGN_OR_RETURN(const data::MutationHeader head, data::PeekMutation(write.mutation()));
  write.table = head.table;
  write.token = head.token;
  write.timestamp = static_cast<data::Timestamp>(
      base::LoadFixed64(write.body.data() + write.body.size() - kTrailerBytes));
  return write;
}

}  // namespace tholos::replica
