// The operator's log of the server program, on standard error.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/log.h"

namespace tholos::node {

// Thread-safe. Which lines are written may be changed while the node runs, for single parts too: those
// that begin the lines.
class ProcessLog : public base::Log {
 public:
  static constexpr std::string_view kRoot = "ROOT";  // all parts that have no level of their own
  // "auth", "storage", ...
  static const std::vector<std::string>& Parts();

  // kInvalidArgument names the part, or the level, that there is not. Levels are debug, info, warn, error
  // and off. Lines have a severity of info, warn or error: debug shows no more than info.
  virtual absl::Status SetLevel(std::string_view part, std::string_view level) = 0;
  // As it was at the start.
  virtual void ResetLevels() = 0;
  // kRoot, and each part with its own.
  virtual std::map<std::string, std::string> Levels() const = 0;

  // These are about a reader that does not keep up (log_writer.h). Flush waits for it for a second at most.
  virtual void Flush() {}
  virtual uint64_t DroppedLines() const { return 0; }
  virtual absl::Duration StalledFor() const { return absl::ZeroDuration(); }
};

// `level`: debug, info, warn or error.
std::unique_ptr<ProcessLog> MakeProcessLog(const std::string& level);

}  // namespace tholos::node
