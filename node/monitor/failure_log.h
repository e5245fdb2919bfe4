// Counts the errors that a node sends to its clients, by kind and table.
#pragma once

#include <array>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/clock.h"
#include "base/metrics.h"
#include "node/monitor/report.h"

namespace tholos::node::monitor {

// Thread-safe. The constructor's arguments outlive it.
class FailureLog {
 public:
  // Further failures are counted without their table.
  static constexpr size_t kEntriesMax = 1024;

  FailureLog(const base::Clock& clock, base::Metrics& metrics);

  // It ignores success, and what every client handles by itself: an unprepared statement, or a node that is stopping.
  void Note(const absl::Status& status) {
    if (!status.ok()) Count(status);
  }
  // An entry ends after an hour without a failure. `last_minute` covers 60 to 70 seconds.
  std::vector<Failures> Read();
  // A port has closed a client's new connection at once, because it has too many.
  void NoteRefusedConnection() { refused_connections_.Add(); }
  uint64_t refused_connections() const { return refused_connections_.value(); }
  uint64_t total() const { return failed_.value() + rejected_.value(); }

 private:
  struct Entry {
    Failures failures;
    int64_t step = 0;                  // of the last failure
    std::array<uint64_t, 7> by_age{};  // in steps before that one
  };
  void Count(const absl::Status& status);
  // Returns the present step of 10 seconds, and removes the entries that have ended.
  int64_t Advance();

  const base::Clock& clock_;
  base::Counter& failed_;
  base::Counter& rejected_;
  base::Counter& refused_connections_;
  std::mutex mutex_;
  int64_t step_ = 0;
  std::map<std::pair<std::string, std::string>, Entry> entries_;  // by kind and qualified table
};

}  // namespace tholos::node::monitor
