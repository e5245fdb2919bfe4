#include "node/withdrawal.h"

#include "base/real/threads.h"
#include "base/strings.h"
#include "node/health/readiness.h"

namespace tholos::node {

Withdrawal::Withdrawal(Deps deps)
    : deps_(deps), thread_(base::StartThread("withdrawal", [this] { Run(); })) {}

Withdrawal::~Withdrawal() {
  stopping_.Notify();
  thread_.join();
}

void Withdrawal::Run() {
  bool is_closed = false;
  bool was_healthy = true;
  while (!stopping_.WaitForNotificationWithTimeout(absl::Milliseconds(100))) {
    const bool has_withdrawn = deps_.node.liveness().has_withdrawn();
    const bool is_healthy = deps_.readiness.CanCoordinate();
    if (std::exchange(was_healthy, is_healthy) != is_healthy)
      deps_.server.ReportHealthy(is_healthy);
    if (has_withdrawn == is_closed) continue;
    if (has_withdrawn) {
      deps_.drivers.Suspend();
    } else if (const absl::Status opened = deps_.drivers.Resume(); !opened.ok()) {
      deps_.log.Error("node",
                      base::StrCat("the drivers' port is not open again yet: ", opened.message()));
      continue;
    }
    is_closed = has_withdrawn;
  }
}

}  // namespace tholos::node
