// Write: a mutation as it travels between nodes and lies in hints. Encoded, checked and searched for
// its timestamp once, where it is accepted; whoever sends, applies or keeps it afterwards takes this.
//
//   mutation      the encoded mutation (data/codec.h), which the replica's log takes as it is
//   fixed64       what the replica's clock follows: the mutation's largest timestamp, but no more than
//                 the coordinator's own clock, so that a client's timestamp moves no clock.
//                 kNoTimestamp in repairs and replays.
//
// The body of kWrite, kRepairWrite, kReplayWrite and kHint, and of a hint's record.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "data/encoded_mutation.h"
#include "data/partition.h"

namespace tholos::replica {

// A value. Several shards may hold one that is const.
struct Write {
  static constexpr size_t kTrailerBytes = 8;
  static_assert(kTrailerBytes <= data::EncodedMutation::kSpareBytes);

  std::string body;
  data::TableId table;
  data::Token token = 0;
  data::Timestamp timestamp = data::kNoTimestamp;  // the trailer; the data may be newer

  // What a client wants written. kInvalid (base/errors.h): it changes nothing, a key is empty or too
  // long, its ranges are not in order, or its encoding has more than `bytes_max`. `clock` is a
  // timestamp that this node has made itself, and bounds the trailer.
  static absl::StatusOr<Write> Of(const data::Mutation& mutation, uint64_t bytes_max,
                                  data::Timestamp clock = data::kNoTimestamp);
  static absl::StatusOr<Write> Of(data::EncodedMutation mutation, uint64_t bytes_max,
                                  data::Timestamp clock);
  // What was accepted before: it is encoded, and not checked again. It moves no clock.
  static Write Again(const data::Mutation& mutation);
  // What another node sent, or a file gave. kDataLoss: it is too short, or its head is malformed;
  // the storage engine checks the rest.
  static absl::StatusOr<Write> Parse(std::string body);

  std::string_view mutation() const {
    return std::string_view(body).substr(0, body.size() - kTrailerBytes);
  }
};

using WritePtr = std::shared_ptr<const Write>;

// kInvalid as of Write::Of, but for the size.
absl::StatusOr<data::EncodedMutation> CheckAndEncode(const data::Mutation& mutation);

// kInvalid: more than `bytes_max`.
absl::Status CheckWriteSize(size_t encoded_bytes, uint64_t bytes_max);

}  // namespace tholos::replica
