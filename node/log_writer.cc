#include "node/log_writer.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "base/real/real_clock.h"
#include "base/real/threads.h"

namespace tholos::node {
namespace {

// A shard can wait so long for a line, once for each stall of the reader.
constexpr absl::Duration kLinePatience = absl::Milliseconds(10);

// Any other error means that nobody will ever read the lines, and there is nowhere to report that.
void WriteWhole(int fd, std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = write(fd, text.data(), text.size());
    if (written >= 0) {
      text.remove_prefix(static_cast<size_t>(written));
    } else if (pollfd wait{fd, POLLOUT, 0}; errno == EAGAIN) {
      poll(&wait, 1, -1);
    } else if (errno != EINTR) {
      return;
    }
  }
}

}  // namespace

struct LogWriter::Queue {
  bool IsIdle() const ABSL_SHARED_LOCKS_REQUIRED(mutex) { return lines.empty() && !is_writing; }
  bool HasWork() const ABSL_SHARED_LOCKS_REQUIRED(mutex) { return !lines.empty() || is_closed; }

  const base::RealClock clock;
  absl::Mutex mutex;
  std::string lines ABSL_GUARDED_BY(mutex);
  bool is_writing ABSL_GUARDED_BY(mutex) = false;
  base::MonotonicTime writing_since ABSL_GUARDED_BY(mutex);
  bool is_closed ABSL_GUARDED_BY(mutex) = false;
};

LogWriter::LogWriter(int fd) : queue_(std::make_shared<Queue>()) {
  base::StartThread("log", [fd, queue = queue_] { Run(fd, queue); }).detach();
}

LogWriter::~LogWriter() {
  const absl::MutexLock lock(&queue_->mutex);
  queue_->is_closed = true;
}

void LogWriter::Run(int fd, const std::shared_ptr<Queue>& queue) {
  while (true) {
    std::string lines;
    {
      const absl::MutexLock lock(&queue->mutex);
      queue->is_writing = false;
      queue->mutex.Await(absl::Condition(queue.get(), &Queue::HasWork));
      if (queue->lines.empty()) return;
      lines = std::exchange(queue->lines, {});
      queue->is_writing = true;
      queue->writing_since = queue->clock.Now();
    }
    WriteWhole(fd, lines);
  }
}

bool LogWriter::Write(std::string_view line) {
  const absl::MutexLock lock(&queue_->mutex);
  if (queue_->lines.size() + line.size() > kQueueBytesMax) return false;
  const bool keeps_up = queue_->IsIdle();
  queue_->lines += line;
  if (keeps_up)
    queue_->mutex.AwaitWithTimeout(absl::Condition(queue_.get(), &Queue::IsIdle), kLinePatience);
  return true;
}

bool LogWriter::Flush(absl::Duration patience) {
  const absl::MutexLock lock(&queue_->mutex);
  return queue_->mutex.AwaitWithTimeout(absl::Condition(queue_.get(), &Queue::IsIdle), patience);
}

absl::Duration LogWriter::StalledFor() const {
  const absl::MutexLock lock(&queue_->mutex);
  return queue_->is_writing ? queue_->clock.Now() - queue_->writing_since : absl::ZeroDuration();
}

}  // namespace tholos::node
