#include "cli/consistency.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "cli/options.h"
#include "coordinator/consistency.h"

namespace tholos::cli {

tholos::v1::Consistency ToProtoConsistency(const std::string& name) {
  const auto level = coordinator::ConsistencyFromName(name);
  if (!level.ok()) Fail(std::string(level.status().message()));
  return static_cast<tholos::v1::Consistency>(static_cast<int>(*level) + 1);
}

std::string AdviceOnConsistency(const std::string& level, const std::string& error) {
  const std::string name = absl::AsciiStrToUpper(level);
  if (name.ends_with("ONE") || !error.starts_with("UNAVAILABLE") || !absl::StrContains(error, name))
    return "";
  return ". If the cluster has fewer nodes than replicas, use --consistency ONE, or CONSISTENCY "
         "ONE in the shell";
}

}  // namespace tholos::cli
