// LogWriter: writes the lines of the log to a descriptor whose reader may stop reading, as a container's log driver does.
//
// A thread of its own does the writes. While the reader keeps up, Write returns when the line is out, so a crash loses none. Otherwise the
// lines queue up to a bound, and further ones are dropped and counted.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "absl/time/time.h"

namespace tholos::node {

// Thread-safe. No call waits for the reader for more than a moment, nor does the destructor.
class LogWriter {
 public:
  static constexpr size_t kQueueBytesMax = 1 << 20;

  // `fd` stays open until the process ends, or until Flush has returned true.
  explicit LogWriter(int fd);
  LogWriter(const LogWriter&) = delete;
  LogWriter& operator=(const LogWriter&) = delete;
  ~LogWriter();

  // Returns false if the line is dropped.
  bool Write(std::string_view line);
  // Returns whether all lines were written in time.
  bool Flush(absl::Duration patience);
  // For how long the present write has waited for the reader.
  absl::Duration StalledFor() const;

 private:
  struct Queue;
  static void Run(int fd, const std::shared_ptr<Queue>& queue);

  const std::shared_ptr<Queue> queue_;
};

}  // namespace tholos::node
