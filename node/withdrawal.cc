#include "node/withdrawal.h"

#include "base/real/threads.h"
#include "base/strings.h"

namespace tholos::node {

Withdrawal::Withdrawal(Deps deps)
    : deps_(deps), thread_(base::StartThread("withdrawal", [this] { Run(); })) {}

Withdrawal::~Withdrawal() {
  stopping_.Notify();
  thread_.join();
}

void Withdrawal::Run() {
  bool is_closed = false;
  bool had_withdrawn = false;
  while (!stopping_.WaitForNotificationWithTimeout(absl::Milliseconds(250))) {
    const bool has_withdrawn = deps_.node.liveness().has_withdrawn();
    if (std::exchange(had_withdrawn, has_withdrawn) != has_withdrawn)
      deps_.server.ReportHealthy(!has_withdrawn);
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
