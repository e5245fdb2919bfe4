// The page of a result on which all replicas that count agree. It needs no resolution.
#pragma once

#include "coordinator/coordinator.h"
#include "data/encoded_result.h"

namespace tholos::coordinator {

// False if the result is only a step of the read: it ends before its first live row, a row did not fit, or it has a static row
// that may or may not stand alone.
inline bool IsPage(const data::EncodedResult& result) {
  return !result.omitted && !result.has_static_row_alone &&
         (result.partitions.live_rows > 0 || !result.more);
}

// REQUIRES: the replicas applied all limits of `command`, and either IsPage or the read is not resumed. `encoded`: the rows may stay
// encoded.
ReadPage PageOfAgreed(const data::ReadCommand& command, data::EncodedResult&& result, bool encoded);

}  // namespace tholos::coordinator
