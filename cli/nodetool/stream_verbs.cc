// The limits of streaming. As in Cassandra, the unit is megabits per second, or MiB per second with -m.
#include <cmath>
#include <iostream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "cli/nodetool/verbs.h"

namespace tholos::cli::nodetool {
namespace {

double UnitBytes(const Arguments& arguments) { return arguments.Has("-m") ? 1 << 20 : 125'000; }

uint64_t ThroughputIn(const Arguments& arguments) {
  if (arguments.positional.empty()) throw UsageError("Required parameters are missing: throughput");
  double value = 0;
  if (!absl::SimpleAtod(arguments.positional[0], &value) || std::isnan(value) || value < 0 ||
      value > 1e9)
    throw UsageError(absl::StrCat("throughput: \"", arguments.positional[0],
                                  "\" is no number from 0 to 1000000000"));
  return static_cast<uint64_t>(std::ceil(value * UnitBytes(arguments)));
}

std::string ThroughputText(uint64_t bytes_per_second, const Arguments& arguments) {
  if (bytes_per_second == 0) return "unlimited";
  return absl::StrCat(static_cast<double>(bytes_per_second) / UnitBytes(arguments),
                      arguments.Has("-m") ? " MiB/s" : " Mb/s");
}

}  // namespace

void SetStreamThroughput(NodeClient& node, const Arguments& arguments) {
  pb::StreamLimits request;
  request.set_all(ThroughputIn(arguments));
  node.Call(&pb::Admin::Stub::SetStreamLimits, request);
}

void GetStreamThroughput(NodeClient& node, const Arguments& arguments) {
  const uint64_t limit = node.Call(&pb::Admin::Stub::SetStreamLimits).all();
  std::cout << "Current stream throughput: " << ThroughputText(limit, arguments) << "\n";
}

void SetInterDcStreamThroughput(NodeClient& node, const Arguments& arguments) {
  pb::StreamLimits request;
  request.set_between_datacenters(ThroughputIn(arguments));
  node.Call(&pb::Admin::Stub::SetStreamLimits, request);
}

void GetInterDcStreamThroughput(NodeClient& node, const Arguments& arguments) {
  const uint64_t limit = node.Call(&pb::Admin::Stub::SetStreamLimits).between_datacenters();
  std::cout << "Current inter-datacenter stream throughput: " << ThroughputText(limit, arguments)
            << "\n";
}

}  // namespace tholos::cli::nodetool
