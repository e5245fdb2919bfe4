// The stack trace that the server writes to its log, standard error, when a fatal signal ends it.
#pragma once

namespace tholos::node {

// Covers SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP and SIGABRT, which failed checks raise. The process
// still dies of the signal, so supervisors and core dumps see the cause. Call it before any thread
// starts. `program` is argv[0].
void ReportCrashes(const char* program);

}  // namespace tholos::node
