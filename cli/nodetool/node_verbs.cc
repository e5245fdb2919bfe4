// Verbs that change what the node does until it stops, and tell of it.
#include <iostream>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "cli/nodetool/verbs.h"
#include "cli/ring/stop_text.h"

namespace tholos::cli::nodetool {
namespace {

void SetNative(NodeClient& node, bool running) {
  pb::SetNativeServerRequest request;
  request.set_running(running);
  // Requests in work are answered first.
  node.CallLong(&pb::Admin::Stub::SetNativeServer, request);
}

// Loggers of Cassandra that scripts name, and who does their work here.
struct Logger {
  std::string_view name;
  std::string_view part;
};
constexpr Logger kLoggers[] = {{"org.apache.cassandra", "ROOT"},
                               {"org.apache.cassandra.auth", "auth"},
                               {"org.apache.cassandra.batchlog", "batchlog"},
                               {"org.apache.cassandra.db", "storage"},
                               {"org.apache.cassandra.gms", "gossip"},
                               {"org.apache.cassandra.hints", "hints"},
                               {"org.apache.cassandra.io", "storage"},
                               {"org.apache.cassandra.net", "rpc"},
                               {"org.apache.cassandra.schema", "cluster"},
                               {"org.apache.cassandra.service", "node"},
                               {"org.apache.cassandra.tcm", "cluster"},
                               {"org.apache.cassandra.transport", "native"},
                               {"bootstrap", "cluster"},
                               {"compaction", "storage"},
                               {"ring", "cluster"},
                               {"streaming", "cluster"},
                               {"cql", "native"},
                               {"org.apache.cassandra.cql3", "native"},
                               {"org.apache.cassandra.repair", "repair"},
                               {"org.apache.cassandra.streaming", "cluster"}};

// A class belongs to the part of the nearest known package above it, not counting the package that
// is above all of them. Any other name is taken for the name of a part.
std::string PartOf(const std::string& logger) {
  if (logger == kLoggers[0].name) return std::string(kLoggers[0].part);
  std::string package = logger;
  while (true) {
    for (const Logger& known : kLoggers) {
      if (known.name == package && known.part != kLoggers[0].part) return std::string(known.part);
    }
    const size_t dot = package.rfind('.');
    if (dot == std::string::npos) return logger;
    package.resize(dot);
  }
}

std::string LevelOf(const std::string& level) {
  const std::string upper = absl::AsciiStrToUpper(level);
  return upper == "TRACE" || upper == "ALL" ? "DEBUG" : upper;
}

}  // namespace

void Drain(NodeClient& node, const Arguments&) {
  if (!node.Call(&pb::Admin::Stub::GetNode).mode().starts_with("DRAIN")) {
    try {
      const pb::StopCheck check = node.CallLong(&pb::Admin::Stub::GetStopCheck);
      if (!check.nodes().empty() && !check.can_stop())
        std::cerr << "Warning: " << StopCheckText(check);
    } catch (const Failure& failure) {
      std::cerr << "Warning: it is unknown whether the node can stop: " << failure.what() << "\n";
    }
  }
  node.CallLong(&pb::Admin::Stub::Drain);
}
void EnableBinary(NodeClient& node, const Arguments&) { SetNative(node, true); }
void DisableBinary(NodeClient& node, const Arguments&) { SetNative(node, false); }

void StatusBinary(NodeClient& node, const Arguments&) {
  const bool running = node.Call(&pb::Admin::Stub::GetNode).native_running();
  std::cout << (running ? "running\n" : "not running\n");
}

void StatusGossip(NodeClient& node, const Arguments&) {
  const std::string mode = node.Call(&pb::Admin::Stub::GetNode).mode();
  std::cout << (mode == "DRAINING" || mode == "DRAINED" ? "not running\n" : "running\n");
}

void SetTraceProbability(NodeClient& node, const Arguments& arguments) {
  if (arguments.positional.empty())
    throw UsageError("Required parameters are missing: trace_probability");
  pb::SetTraceProbabilityRequest request;
  double probability = 0;
  if (!absl::SimpleAtod(arguments.positional[0], &probability)) {
    throw UsageError(absl::StrCat("trace_probability: can not convert \"", arguments.positional[0],
                                  "\" to a Double"));
  }
  if (!(probability >= 0 && probability <= 1))
    throw UsageError("Trace probability must be between 0 and 1");
  request.set_probability(probability);
  node.Call(&pb::Admin::Stub::SetTraceProbability, request);
}

void GetTraceProbability(NodeClient& node, const Arguments&) {
  const double probability = node.Call(&pb::Admin::Stub::GetNode).trace_probability();
  std::string text = absl::StrCat(probability);
  if (text.find_first_of(".e") == std::string::npos) text += ".0";
  std::cout << "Current trace probability: " << text << "\n";
}

void SetLoggingLevel(NodeClient& node, const Arguments& arguments) {
  if (arguments.positional.size() == 1)
    throw UsageError("setlogginglevel takes a part of the log and a level, or neither");
  pb::SetLogLevelRequest request;
  if (!arguments.positional.empty()) {
    request.set_part(PartOf(arguments.positional[0]));
    request.set_level(LevelOf(arguments.positional[1]));
  }
  node.Call(&pb::Admin::Stub::SetLogLevel, request);
}

void GetLoggingLevels(NodeClient& node, const Arguments&) {
  std::cout << absl::StrFormat("\n%-48s%12s\n", "Logger Name", "Log Level");
  for (const auto answer = node.Call(&pb::Admin::Stub::GetNode);
       const pb::LogLevel& each : answer.log_levels())
    std::cout << absl::StrFormat("%-48s%12s\n", each.part(), each.level());
}

}  // namespace tholos::cli::nodetool
