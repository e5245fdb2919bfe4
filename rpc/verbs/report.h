// A node's share of a view that covers the cluster (node/monitor/report.h).
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

inline constexpr Verb kReportVerb{69};

}  // namespace tholos::rpc
