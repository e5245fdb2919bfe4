#include "node/crash_report.h"

#include <execinfo.h>

#include <algorithm>
#include <csignal>

#include "absl/debugging/failure_signal_handler.h"
#include "absl/debugging/stacktrace.h"
#include "absl/debugging/symbolize.h"

namespace tholos::node {
namespace {

// Abseil follows frame pointers, and loses the stack inside the C library, where abort() and most
// faulty copies are. The C library's own unwinder reads the unwind tables instead.
int UnwindByTables(void** frames, int* sizes, int depth_max, int skipped, const void* /*context*/,
                   int* dropped) {
  const int found = backtrace(frames, depth_max);
  const int first = std::min(found, skipped + 1);
  std::copy(frames + first, frames + found, frames);
  if (sizes != nullptr) std::fill_n(sizes, found - first, 0);
  if (dropped != nullptr) *dropped = 0;
  return found - first;
}

}  // namespace

void ReportCrashes(const char* program) {
  // The first call loads the unwinder, which allocates. That must not happen in a signal handler.
  void* frame = nullptr;
  backtrace(&frame, 1);
  absl::InitializeSymbolizer(program);
  absl::SetStackUnwinder(UnwindByTables);
  absl::InstallFailureSignalHandler({});
  // Abseil counts SIGTERM as a failure. For a node it is the request to stop.
  std::signal(SIGTERM, SIG_DFL);
}

}  // namespace tholos::node
