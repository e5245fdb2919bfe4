// What a node tells its peers about repair, as the gossip value kRepair.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gossip/endpoint_state.h"

namespace tholos::cluster {

struct RepairNotice {
  bool restoring = false;
  bool holds_ring_change = false;  // It is restoring a keyspace whose ranges move.
  int64_t crash_seconds = 0;       // The latest crash, loss or ring change that it knows of.
  int64_t clock_lead_seconds = 0;  // Its clock has jumped this far ahead, and is not trusted yet.
  bool has_hints = false;
  int64_t trusted_seconds = 0;  // The time that it trusts instead, only while it has a lead.

  // The fields as decimal numbers, with spaces between them.
  std::string Encode() const {
    return absl::StrCat(restoring ? 1 : 0, " ", holds_ring_change ? 1 : 0, " ", crash_seconds, " ",
                        clock_lead_seconds, " ", has_hints ? 1 : 0,
                        trusted_seconds > 0 ? absl::StrCat(" ", trusted_seconds) : "");
  }
  // `state` may be null. A field that is missing or malformed is zero.
  static RepairNotice Of(const gossip::EndpointState* state) {
    if (state == nullptr) return {};
    const std::vector<std::string> fields =
        absl::StrSplit(std::string(state->Get(gossip::StateKey::kRepair)), ' ');
    const auto field = [&fields](size_t i) -> int64_t {
      uint32_t number = 0;
      return i < fields.size() && absl::SimpleAtoi(fields[i], &number) ? number : 0;
    };
    return {field(0) != 0, field(1) != 0, field(2), field(3), field(4) != 0, field(5)};
  }
};

}  // namespace tholos::cluster
