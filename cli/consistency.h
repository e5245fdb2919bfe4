// Consistency levels on the command line.
#pragma once

#include <string>

#include "proto/tholos/v1/tholos.pb.h"

namespace tholos::cli {

// "quorum", "LOCAL_ONE", ...; ends the command if there is no such level.
tholos::v1::Consistency ToProtoConsistency(const std::string& name);

// The text to append if `error` says that `level` needs more replicas than are up. Or nothing.
std::string AdviceOnConsistency(const std::string& level, const std::string& error);

}  // namespace tholos::cli
