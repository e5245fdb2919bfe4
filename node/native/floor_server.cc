// The floor: a server that looks at a frame's header only and answers with a constant. What a
// request costs here is what sockets, the loop and the client's frames cost whatever is behind
// them; `tholos bench --protocol cql` against it and against a node shows what a node adds.
//
//   native_floor [PORT [SHARDS [LOG]]]        127.0.0.1, 9142, 1; until it is killed
//
// With the path of a LOG it is the floor of durable writes: what has come is on the disk before it is answered.
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <vector>

#include "base/check.h"
#include "base/coding.h"
#include "base/real/block_on.h"
#include "base/real/fd_watch.h"
#include "base/real/real_clock.h"
#include "base/real/real_executor.h"
#include "cql/protocol/frame.h"
#include "cql/protocol/response.h"
#include "cql/protocol/result.h"

namespace tholos::node::native {
namespace {

using cql::protocol::FrameHeader;
using cql::protocol::Opcode;

constexpr size_t kInputBytes = 64 << 10;

// A row of 100 bytes without its metadata, as the bench reads it.
std::string ReadAnswer() {
  cql::RowsResult rows;
  rows.columns = std::make_shared<const std::vector<cql::ResultColumn>>(
      1, cql::ResultColumn{"tholos_bench", "rows", "value", data::DataType()});
  rows.row_count = 1;
  base::PutBigEndian32(&rows.rows, 100);
  rows.rows.append(100, 'x');
  std::string body;
  cql::protocol::PutRows(rows, cql::protocol::EncodeColumnSpecs(4, *rows.columns),
                         cql::protocol::MetadataForm::kNone, &body);
  return body;
}

std::string Prepared() {
  std::string body;
  cql::protocol::PutPrepared(4, {.id = "0123456789abcdef"}, &body);
  return body;
}

// The least that a durable write can do: one write past the cache, over blocks that were written before.
class FloorLog {
 public:
  explicit FloorLog(const char* path)
      : fd_(open(path, O_CREAT | O_WRONLY | O_DIRECT | O_DSYNC, 0600)) {
    THOLOS_CHECK(fd_ >= 0) << "cannot open " << path;
    const std::string zeros(sizeof(blocks_), '\0');
    while (end_ < kFileBytes) Append(zeros);
  }

  void Append(std::string_view bytes) {
    std::ranges::copy(bytes, blocks_);
    const size_t size = (bytes.size() + kBlockBytes - 1) / kBlockBytes * kBlockBytes;
    if (end_ >= kFileBytes) end_ = 0;
    THOLOS_CHECK(pwrite(fd_, blocks_, size, static_cast<off_t>(end_)) ==
                 static_cast<ssize_t>(size));
    end_ += size;
  }

 private:
  static constexpr size_t kBlockBytes = 4096;
  static constexpr size_t kFileBytes = 32 << 20;

  const int fd_;
  size_t end_ = 0;
  alignas(kBlockBytes) char blocks_[kInputBytes];
};

class FloorConnection final : public base::FdHandler {
 public:
  FloorConnection(int fd, FloorLog* log)
      : fd_(fd), log_(log), watch_(*base::RealLoop::CurrentOrNull(), fd, *this) {
    cql::protocol::PutVoid(&void_);
  }

  void OnFdReady(base::FdReadiness) override {
    while (true) {
      const ssize_t n = recv(fd_, input_ + have_, sizeof(input_) - have_, 0);
      if (n <= 0) return;
      have_ += static_cast<size_t>(n);
      size_t at = 0;
      while (have_ - at >= cql::protocol::kFrameHeaderBytes) {
        const FrameHeader header = cql::protocol::DecodeFrameHeader({input_ + at, have_ - at});
        const size_t bytes = cql::protocol::kFrameHeaderBytes + header.length;
        if (have_ - at < bytes) break;
        Answer(header);
        at += bytes;
      }
      if (log_ != nullptr) log_->Append({input_, at});
      std::copy(input_ + at, input_ + have_, input_);
      have_ -= at;
      const ssize_t sent = send(fd_, out_.data(), out_.size(), MSG_NOSIGNAL);
      if (sent < 0 || static_cast<size_t>(sent) != out_.size()) return;
      out_.clear();
    }
  }

 private:
  void Answer(FrameHeader header) {
    const std::string* body = &void_;
    Opcode opcode = Opcode::kResult;
    if (header.opcode == Opcode::kStartup) {
      body = &nothing_;
      opcode = Opcode::kReady;
    } else if (header.opcode == Opcode::kPrepare) {
      body = &prepared_;
    } else if (header.opcode == Opcode::kExecute && header.length < 100) {
      body = &read_;
    }
    header.opcode = opcode;
    header.response = true;
    header.flags = 0;
    header.length = static_cast<uint32_t>(body->size());
    char bytes[cql::protocol::kFrameHeaderBytes];
    cql::protocol::EncodeFrameHeader(header, bytes);
    out_.append(bytes, sizeof(bytes));
    out_.append(*body);
  }

  const int fd_;
  FloorLog* const log_;  // may be null
  base::FdWatch watch_;
  std::string void_;
  const std::string nothing_;
  const std::string prepared_ = Prepared();
  const std::string read_ = ReadAnswer();
  char input_[kInputBytes];
  size_t have_ = 0;
  std::string out_;
};

class FloorListener final : public base::FdHandler {
 public:
  FloorListener(int fd, FloorLog* log)
      : fd_(fd), log_(log), watch_(*base::RealLoop::CurrentOrNull(), fd, *this) {}
  void OnFdReady(base::FdReadiness) override {
    for (int fd = accept4(fd_, nullptr, nullptr, SOCK_NONBLOCK); fd >= 0;
         fd = accept4(fd_, nullptr, nullptr, SOCK_NONBLOCK)) {
      const int on = 1;
      setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
      connections_.push_back(std::make_unique<FloorConnection>(fd, log_));
    }
  }

 private:
  const int fd_;
  FloorLog* const log_;  // may be null
  base::FdWatch watch_;
  std::vector<std::unique_ptr<FloorConnection>> connections_;
};

base::Task<void> Listen(int fd, const char* log) {
  // Until the process ends.
  new FloorListener(fd, log == nullptr ? nullptr : new FloorLog(log));
  co_return;
}

int Main(int argc, char** argv) {
  const int port = argc > 1 ? std::atoi(argv[1]) : 9142;
  const int shards = argc > 2 ? std::atoi(argv[2]) : 1;
  base::RealClock clock;
  auto executor = base::RealExecutor::Start({.shards = shards, .background = 1}, clock);
  for (int i = 0; i < shards; ++i) {
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    const int on = 1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on));
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<uint16_t>(port));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    if (bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof(address)) != 0 ||
        listen(fd, 1024) != 0) {
      std::perror("native_floor");
      return 1;
    }
    base::BlockOn(executor->shard(i), Listen(fd, argc > 3 ? argv[3] : nullptr));
  }
  pause();
  return 0;
}

}  // namespace
}  // namespace tholos::node::native

int main(int argc, char** argv) { return tholos::node::native::Main(argc, argv); }
