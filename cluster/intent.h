// The parts of the metadata that record what the operator wants, and what became of it. All need format level 13.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace tholos::cluster {

// A reset is kept too, because it also ends the temporary values of single nodes.
struct StoredSetting {
  std::optional<std::string> value;  // as in the settings file; nothing: it was reset
  uint64_t epoch = 0;                // of the entry that set it
  friend bool operator==(const StoredSetting&, const StoredSetting&) = default;
};
using StoredSettings = std::map<std::string, StoredSetting>;

// Weights are in thousandths, so that every machine applies an entry alike.
struct NodeWeight {
  static constexpr uint32_t kOne = 1000;
  static constexpr uint32_t kMin = kOne / 100;
  static constexpr uint32_t kMax = kOne * 100;

  uint32_t thousandths = kOne;
  // The last value of the node's own setting, or 0. Only a new value counts, so a restart does not undo a command.
  uint32_t configured = 0;
  friend bool operator==(const NodeWeight&, const NodeWeight&) = default;
};

// What became of a ring change, or of a part of it.
struct RingOutcome {
  // The numbers are in snapshots.
  enum class Kind : uint8_t {
    kDone = 1,
    kCancelled = 2,
    kPostponed = 3,  // A later change does it.
  };
  static constexpr size_t kKeptMax = 32;

  uint64_t id = 0;  // of the change; for a node that only waited for its turn, the same as `epoch`
  uint64_t epoch = 0;  // of the entry that ended it
  Kind kind = Kind::kDone;
  std::string what;
  std::string reason;  // empty: it is done, or an operator has cancelled it
  friend bool operator==(const RingOutcome&, const RingOutcome&) = default;
};

}  // namespace tholos::cluster
