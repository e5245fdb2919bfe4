// A node that leaves the ring, watched through another one: its own process ends.
#pragma once

#include <string>
#include <vector>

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

  // As a later status has it, of any node.
  MoveState Look(const tholos::v1::GetStatusResponse& status, absl::Time now);

 private:
  std::string host_id_;
  bool leaving_ = false;
  absl::Time first_look_ = absl::InfiniteFuture();
};

// Returns the --host through which the tool sees these nodes leave, if it has reached the node of `status` at `host`.
// A socket stays the way in, because the other nodes may ask for a login.
std::string HostToWatch(const std::string& host, const tholos::v1::GetStatusResponse& status,
                        const std::vector<Departure>& departures);

}  // namespace tholos::cli
