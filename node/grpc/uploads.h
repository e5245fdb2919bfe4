// Uploads: bounds the memory of requests that are still arriving.
//
// gRPC buffers a whole message before it shows its size. So this measures what the kernel has received on the connections
// whose requests take long, and refuses the newest of those requests while the sum exceeds the budget. A small request
// never waits, and the oldest one always goes on.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/async/task.h"
#include "base/executor.h"

namespace tholos::node {

// Thread-safe.
class Uploads : public std::enable_shared_from_this<Uploads> {
 public:
  class Call {
   public:
    virtual ~Call() = default;
    virtual void Refuse(const absl::Status& why) = 0;
  };

  Uploads(base::Loop& loop, int64_t bytes_max, absl::Duration stall_timeout)
      : loop_(loop), bytes_max_(bytes_max), stall_timeout_(stall_timeout) {}

  // Names an accepted TCP connection. It may be closed at any time.
  void AddSocket(int socket);
  // Whether any of them is still open.
  bool HasOpenSocket();
  bool HasOpenSocket(uint32_t peer_port);
  // `peer` is as gRPC names it. Returns a number for End.
  uint64_t Begin(Call* call, std::string_view peer);
  // False if the call is refused, or is about to be.
  bool End(uint64_t number);

 private:
  struct Upload {
    Call* call = nullptr;
    uint32_t port = 0;
    int64_t bytes = 0;
    int idle_periods = 0;
  };
  base::Task<void> Supervise(std::shared_ptr<Uploads> self);
  void Measure();
  std::vector<std::pair<Call*, absl::Status>> TakeRefused();

  base::Loop& loop_;
  const int64_t bytes_max_;
  const absl::Duration stall_timeout_;
  std::mutex mutex_;
  std::map<uint64_t, Upload> uploads_;
  uint64_t last_number_ = 0;
  uint64_t measured_number_ = 0;  // Later uploads have begun since the last measurement.
  bool supervising_ = false;
  // By the port of the peer. Peers that share one only raise the estimate.
  std::multimap<uint32_t, int> sockets_;
  std::map<uint32_t, int64_t> received_;
};

}  // namespace tholos::node
