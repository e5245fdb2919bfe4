// tholosd: a node of a Tholos cluster. Without arguments: a single node on loopback, its data in
// the current directory.
#include <cstdio>

#include "absl/synchronization/mutex.h"
#include "base/empty_argument.h"
#include "base/strings.h"
#include "node/addresses.h"
#include "node/command_line.h"
#include "node/crash_report.h"
#include "node/log.h"
#include "node/migration.h"
#include "node/self_restart.h"
#include "node/serve.h"
#include "node/service_manager.h"
#include "node/signals.h"

namespace tholos::node {

namespace {

int Main(int argc, char** argv) {
  Arguments arguments;
  if (const std::optional<int> code = ParseCommandLine(argc, argv, &arguments)) return *code;
  BlockSignals();
  const absl::Status given =
      base::CheckNoEmptyArgument(std::vector<std::string>(argv + 1, argv + argc), {"--seeds"});
  auto config = given.ok() ? ReadConfig(arguments) : given;
  if (!config.ok()) {
    std::fprintf(stderr, "tholosd: %s\n", std::string(config.status().message()).c_str());
    return ServiceManager().Fail(config.status(), 2);
  }
  if (arguments.shows_settings) {
    std::fputs(ShowConfig(*config).c_str(), stdout);
    return 0;
  }
  const auto log = MakeProcessLog(config->log_level);
  absl::Status status = CompleteAddresses(&*config);
  Restart restart = Restart::kNone;
  if (status.ok()) status = Serve(*config, arguments, *log, &restart);
  if (HasMigrated(status)) status = Serve(*config, arguments, *log, &restart);
  if (status.ok() && restart != Restart::kNone) {
    log->Flush();
    status = ExecuteAgain(restart, argv);
  }
  if (status.ok()) return 0;
  log->Error("node", base::ToStd(status.message()));
  return ServiceManager().Fail(status, 1);
}

}  // namespace
}  // namespace tholos::node

int main(int argc, char** argv) {
  tholos::node::RestoreProcessName(argv[0]);
  tholos::node::ReportCrashes(argv[0]);
  // gRPC would print lines of its own about what is reported as errors here.
  setenv("GRPC_VERBOSITY", "NONE", 0);
  // Debian's library looks for cycles at every lock of a mutex, gRPC's too: a few percent of the
  // time.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  return tholos::node::Main(argc, argv);
}
