// RingProgress: how far a node is with what it fetches while the ring changes. It tells the others by
// gossip.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"

namespace tholos::cluster {

struct RingProgress {
  uint64_t began = 0;  // the change's epoch; 0: nothing is to be fetched
  uint64_t bytes = 0;
  uint64_t bytes_expected = 0;  // estimated
  uint64_t seconds = 0;
  std::string waits_for;  // why it does not go on; empty: it does
  uint64_t rows = 0;      // in the files that have come whole
  friend bool operator==(const RingProgress&, const RingProgress&) = default;

  std::string Encode() const {
    std::string out;
    base::PutVarint(&out, began);
    base::PutVarint(&out, bytes);
    base::PutVarint(&out, bytes_expected);
    base::PutVarint(&out, seconds);
    base::PutBytes(&out, waits_for.substr(0, 500));
    base::PutVarint(&out, rows);
    return out;
  }
  // What is malformed stands for nothing.
  static RingProgress Decode(std::string_view bytes) {
    base::Reader in(bytes);
    RingProgress progress{in.Varint(), in.Varint(), in.Varint(), in.Varint(),
                          std::string(in.Bytes())};
    if (in.ok() && !in.AtEnd()) progress.rows = in.Varint();
    return in.ok() ? progress : RingProgress();
  }
};

}  // namespace tholos::cluster
