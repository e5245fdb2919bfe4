// The answer to whether nodes can stop, for `tholos can-stop` and `nodetool drain`.
#pragma once

#include <string>

#include "proto/tholos/v1/admin.pb.h"

namespace tholos::cli {

// Whole lines.
std::string StopCheckText(const v1::StopCheck& check);
// Why nodes that could stop do not get the lease.
std::string ReservationText(const v1::StopCheck& check);

}  // namespace tholos::cli
