#include "node/log.h"

#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <mutex>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_join.h"
#include "absl/synchronization/mutex.h"
#include "base/real/real_clock.h"
#include "base/strings.h"
#include "node/log_throttle.h"
#include "node/log_writer.h"

namespace tholos::node {
namespace {

using Level = spdlog::level::level_enum;

struct NamedLevel {
  std::string_view name;
  Level level;
};
constexpr NamedLevel kLevels[] = {{"debug", Level::debug},
                                  {"info", Level::info},
                                  {"warn", Level::warn},
                                  {"error", Level::err},
                                  {"off", Level::off}};

class StandardErrorSink final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  LogWriter writer{STDERR_FILENO};
  std::atomic<uint64_t> dropped = 0;

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t lines;
    if (dropped > reported_) {
      const std::string note = base::StrCat("node: ", dropped - reported_,
                                            " lines were dropped, because nobody read the log");
      formatter_->format({message.logger_name, Level::warn, note}, lines);
    }
    formatter_->format(message, lines);
    if (writer.Write({lines.data(), lines.size()})) {
      reported_ = dropped;
    } else {
      ++dropped;
    }
  }
  void flush_() override {}

  uint64_t reported_ = 0;
};

class SpdLog final : public ProcessLog {
 public:
  explicit SpdLog(const std::string& level)
      : logger_("tholosd", sink_), at_start_(spdlog::level::from_str(level)), root_(at_start_) {
    logger_.set_level(Level::trace);
    logger_.set_pattern("%Y-%m-%dT%H:%M:%S.%e%z %l %v");
  }
  ~SpdLog() override { Flush(); }

  void Flush() override { sink_->writer.Flush(absl::Seconds(1)); }
  uint64_t DroppedLines() const override { return sink_->dropped; }
  absl::Duration StalledFor() const override { return sink_->writer.StalledFor(); }

  void Write(base::Severity severity, std::string_view part, std::string_view line) override {
    const Level level = LevelOf(severity);
    if (level < Threshold(part)) return;
    std::string text = base::StrCat(part, ": ", line);
    if (severity != base::Severity::kInfo) {
      absl::MutexLock lock(&mutex_);
      const std::optional<uint64_t> left_out = throttle_.Admit(text, clock_.Now());
      if (!left_out.has_value()) return;
      if (*left_out > 0) base::StrAppend(&text, " (", *left_out, " similar lines were left out)");
    }
    logger_.log(level, spdlog::string_view_t(text.data(), text.size()));
  }

  absl::Status SetLevel(std::string_view part, std::string_view name) override {
    const auto* level = std::find_if(std::begin(kLevels), std::end(kLevels),
                                     [name](const NamedLevel& each) { return each.name == name; });
    if (level == std::end(kLevels)) {
      return absl::InvalidArgumentError(base::StrCat(
          "'", name, "' is no level of the log: debug, info, warn, error and off are"));
    }
    const std::vector<std::string>& parts = Parts();
    if (part != kRoot && std::find(parts.begin(), parts.end(), part) == parts.end()) {
      return absl::InvalidArgumentError(base::StrCat("the log has no part '", part, "': it has ",
                                                     kRoot, ", ", absl::StrJoin(parts, ", ")));
    }
    absl::MutexLock lock(&mutex_);
    if (part == kRoot) {
      root_ = level->level;
    } else {
      own_[std::string(part)] = level->level;
    }
    return absl::OkStatus();
  }

  void ResetLevels() override {
    absl::MutexLock lock(&mutex_);
    root_ = at_start_;
    own_.clear();
  }

  std::map<std::string, std::string> Levels() const override {
    absl::MutexLock lock(&mutex_);
    std::map<std::string, std::string> levels = {{std::string(kRoot), NameOf(root_)}};
    for (const auto& [part, level] : own_) levels[part] = NameOf(level);
    return levels;
  }

 private:
  static Level LevelOf(base::Severity severity) {
    switch (severity) {
      case base::Severity::kInfo:
        return Level::info;
      case base::Severity::kWarning:
        return Level::warn;
      case base::Severity::kError:
        return Level::err;
    }
    return Level::err;
  }
  static std::string NameOf(Level level) {
    for (const NamedLevel& each : kLevels) {
      if (each.level == level) return std::string(each.name);
    }
    return "";
  }
  Level Threshold(std::string_view part) const {
    absl::MutexLock lock(&mutex_);
    const auto own = own_.find(part);
    return own == own_.end() ? root_ : own->second;
  }

  const std::shared_ptr<StandardErrorSink> sink_ = std::make_shared<StandardErrorSink>();
  spdlog::logger logger_;
  const Level at_start_;
  mutable absl::Mutex mutex_;
  const base::RealClock clock_;
  LogThrottle throttle_ ABSL_GUARDED_BY(mutex_);
  Level root_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, Level, std::less<>> own_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

const std::vector<std::string>& ProcessLog::Parts() {
  static const auto* parts = new std::vector<std::string>{
      "auth",   "batchlog", "clock", "cluster", "gossip",  "hints",
      "native", "node",     "rpc",   "slow",    "storage", "timestamps"};
  return *parts;
}

std::unique_ptr<ProcessLog> MakeProcessLog(const std::string& level) {
  return std::make_unique<SpdLog>(level);
}

}  // namespace tholos::node
