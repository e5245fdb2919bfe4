// What the service manager that started the process is told: systemd's sd_notify, which others
// speak, too. Without one nothing is.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace tholos::node {

// Thread-safe.
class ServiceManager {
 public:
  // Takes the address from NOTIFY_SOCKET.
  ServiceManager();
  ~ServiceManager();
  ServiceManager(const ServiceManager&) = delete;

  // "READY=1", "STOPPING=1", "WATCHDOG=1", "STATUS=a line for people"; several with line breaks
  // between them.
  void Tell(std::string_view state) const;
  // Tells the error that ends the process, and returns `exit_status`, or EX_CONFIG if a manager would restart it in vain.
  int Fail(const absl::Status& error, int exit_status) const;

 private:
  int socket_ = -1;
  std::string address_;  // as the kernel takes it
};

}  // namespace tholos::node
