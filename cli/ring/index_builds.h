// What tholos status and tholos tasks say of indexes that a node is building.
#pragma once

#include <string>

#include "proto/tholos/v1/admin.pb.h"

namespace tholos::cli {

class Connection;

// A line for each:
//   index by_state of shop.orders is being built on the node asked: 1.2 GiB of 4.0 GiB (30%), 3m20s left
std::string IndexBuildsText(const v1::GetActivityResponse& activity);

// The same of the node that the connection goes to; nothing if it does not say.
std::string AskForIndexBuilds(Connection& connection);

}  // namespace tholos::cli
