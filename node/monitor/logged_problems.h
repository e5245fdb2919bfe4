// Passes a node's log on, and keeps its last warnings and errors for the doctor.
#pragma once

#include <algorithm>
#include <deque>
#include <mutex>
#include <string>

#include "base/clock.h"
#include "base/log.h"
#include "cql/text.h"

namespace tholos::node::monitor {

// Thread-safe. The constructor's arguments outlive it.
class LoggedProblems final : public base::Log {
 public:
  struct Line {
    base::Severity severity;
    std::string part;
    std::string text;
    base::MonotonicTime at;
  };

  LoggedProblems(base::Log& log, const base::Clock& clock) : log_(log), clock_(clock) {}

  // A line replaces the one with the same first word, so that a flood does not push the others out.
  void Write(base::Severity severity, std::string_view part, std::string_view text) override {
    log_.Write(severity, part, text);
    if (severity == base::Severity::kInfo) return;
    const std::string_view word = text.substr(0, text.find(' '));
    const std::lock_guard lock(mutex_);
    std::erase_if(lines_, [&](const Line& line) {
      return line.severity == severity && line.part == part && line.text.starts_with(word);
    });
    if (lines_.size() == kLinesMax) lines_.pop_back();
    lines_.push_front({severity, std::string(part), cql::Abbreviate(text, 500), clock_.Now()});
  }

  // The newest comes first.
  std::deque<Line> lines() const {
    const std::lock_guard lock(mutex_);
    return lines_;
  }

 private:
  static constexpr size_t kLinesMax = 64;
  base::Log& log_;
  const base::Clock& clock_;
  mutable std::mutex mutex_;
  std::deque<Line> lines_;
};

}  // namespace tholos::node::monitor
