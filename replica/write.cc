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

Write WithTrailer(data::EncodedMutation mutation, data::Timestamp trailer) {
  base::PutFixed64(&mutation.bytes, static_cast<uint64_t>(trailer));
  return {std::move(mutation.bytes), mutation.table, mutation.key.token, trailer};
}

data::EncodedMutation Encoded(const data::Mutation& mutation, data::Timestamp newest) {
  return {data::EncodeMutation(mutation, Write::kTrailerBytes), mutation.table, mutation.update.key,
          newest};
}

}  // namespace

absl::Status CheckWriteSize(size_t encoded_bytes, uint64_t bytes_max) {
  if (encoded_bytes <= bytes_max) return absl::OkStatus();
  return base::InvalidRequest(base::StrCat("mutation of ", encoded_bytes,
                                           " bytes is larger than the limit of ", bytes_max));
}

absl::StatusOr<data::EncodedMutation> CheckAndEncode(const data::Mutation& mutation) {
  THOLOS_RETURN_IF_ERROR(Check(mutation.update));
  return Encoded(mutation, LargestTimestamp(mutation.update));
}

absl::StatusOr<Write> Write::Of(const data::Mutation& mutation, uint64_t bytes_max,
                                data::Timestamp clock) {
  THOLOS_ASSIGN_OR_RETURN(data::EncodedMutation encoded, CheckAndEncode(mutation));
  return Of(std::move(encoded), bytes_max, clock);
}

absl::StatusOr<Write> Write::Of(data::EncodedMutation mutation, uint64_t bytes_max,
                                data::Timestamp clock) {
  THOLOS_RETURN_IF_ERROR(CheckWriteSize(mutation.bytes.size(), bytes_max));
  const data::Timestamp trailer = std::min(mutation.newest, clock);
  return WithTrailer(std::move(mutation), trailer);
}

Write Write::Again(const data::Mutation& mutation) {
  return WithTrailer(Encoded(mutation, data::kNoTimestamp), data::kNoTimestamp);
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
