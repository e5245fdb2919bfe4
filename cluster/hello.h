// Hello: what nodes that do not share the metadata log yet say to each other, as question and answer
// alike (verb kHello): a node that starts for the first time finds the cluster by it, or founds one; the
// nodes of a cluster of the first release, which had no log, find each other.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "cluster/metadata.h"

namespace tholos::cluster {

struct Hello {
  // The number is on the wire.
  enum class State : uint8_t {
    kNew = 1,       // knows of no cluster, and founds none as long as it says so
    kFounding = 2,  // begins a cluster just now
    kUpgraded = 3,  // was a member of a cluster without a log
    kMember = 4,    // has the log
  };
  State state = State::kNew;
  std::string cluster_name;
  ring::NodeId id;
  // kMember: which log, how far, and how much there would be to lose.
  base::Uuid log;
  uint64_t epoch = 0;
  uint64_t members = 0;
  bool has_keyspaces = false;  // other than the system's
  bool migrates = false;       // It waits for the floor, and serves nothing (floor.cc).
  // kUpgraded, in answers: itself and its schema.
  std::optional<Member> self;
  std::string schema;
};

std::string Encode(const Hello& hello);
// kDataLoss if malformed.
absl::StatusOr<Hello> DecodeHello(std::string_view bytes);

// Whether the cluster that `mine` founded gives way to that of `other`: both were founded apart, as
// when seeds started for the first time and could not hear each other. Only one without data does.
bool GivesWay(const Hello& mine, const Hello& other);

}  // namespace tholos::cluster
