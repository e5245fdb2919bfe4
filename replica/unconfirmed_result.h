// The mark of a response whose replica awaits a peer that could know of a rollback.
//
// Such a replica may have rows that the peer has deleted and purged, so a read repair asks it before it writes its values
// (Replica::CheckRepairSource). The mark is a bit in the flags of the result. It exists only on the wire, so no digest covers it.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "data/encoded_result.h"

namespace tholos::replica {

inline constexpr uint8_t kUnconfirmedFlag = 0x80;

inline void MarkUnconfirmed(std::string* result) {
  result->at(1) = static_cast<char>(result->at(1) | kUnconfirmedFlag);
}

// EncodedResult::Parse for a response that may have the mark.
inline absl::StatusOr<data::EncodedResult> ParseResponse(std::string bytes,
                                                         const data::ReadCommand& command) {
  const bool marked = bytes.size() > 1 && (bytes[1] & kUnconfirmedFlag) != 0;
  if (marked) bytes[1] = static_cast<char>(bytes[1] & ~kUnconfirmedFlag);
  absl::StatusOr<data::EncodedResult> result =
      data::EncodedResult::Parse(std::move(bytes), command);
  if (result.ok()) result->unconfirmed = marked;
  return result;
}

}  // namespace tholos::replica
