// A node that leaves the ring, watched through another one: its own process ends.
#pragma once

#include <string>

#include "absl/time/time.h"
#include "cli/ring/ring_change_text.h"
#include "proto/tholos/v1/admin.pb.h"

namespace tholos::cli {

class Departure {
 public:
  // `name`: a host id, or an address for other nodes; empty: the node that told the status. The nodes
  // say themselves what is wrong with a name that none of them has.
  Departure(const tholos::v1::GetStatusResponse& status, const std::string& name);

  const std::string& host_id() const { return host_id_; }  // empty: there is no such node
  // Where to ask on: another node's address for clients if the one that was asked leaves; else empty.
  const std::string& watched_from() const { return watched_from_; }

  // As a later status has it, of any node.
  MoveState Look(const tholos::v1::GetStatusResponse& status, absl::Time now);

 private:
  std::string host_id_;
  std::string watched_from_;
  bool leaving_ = false;
  absl::Time first_look_ = absl::InfiniteFuture();
};

}  // namespace tholos::cli
