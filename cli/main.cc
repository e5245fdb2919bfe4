// tholos: the command line of a Tholos cluster.
#include <CLI/CLI.hpp>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"

#include "cli/import.h"
#include "cli/nodetool/nodetool.h"
#include "cli/options.h"

namespace {

constexpr int kExitWrongUsage = 2;

// Help that was asked for is no error.
int WrongUsage(const CLI::App& app, const CLI::ParseError& error) {
  return app.exit(error) == 0 ? 0 : kExitWrongUsage;
}

}  // namespace

int main(int argc, char** argv) {
  // Debian's library looks for cycles at every lock of a mutex otherwise.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  CLI::App app{"The command line of a Tholos cluster"};
  app.set_version_flag("--version", THOLOS_VERSION);
  app.require_subcommand(1);
  app.fallthrough();
  tholos::cli::GlobalOptions global;
  app.add_option("--host", global.host,
                 "HOST[:PORT] of any node (gRPC), or the path of tholos.sock in its data directory")
      ->envname("THOLOS_HOST")
      ->capture_default_str();
  app.add_option("--request-timeout", global.timeout_seconds, "Seconds that one request may take")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app.add_option("--user", global.user, "A role, where nodes ask who one is")
      ->envname("THOLOS_USER");
  app.add_option_function<std::string>(
         "--password-file",
         [&global](const std::string& path) {
           global.password = tholos::cli::ReadPasswordFile(path);
         },
         "File of its password, which nobody else can read; or the variable THOLOS_PASSWORD")
      ->envname("THOLOS_PASSWORD_FILE");
  if (const char* password = std::getenv("THOLOS_PASSWORD"); password != nullptr)
    global.password = password;
  app.add_option("--ca", global.tls.authority,
                 "PEM file of who signed the nodes' certificates: with TLS")
      ->envname("THOLOS_CA");
  app.add_option("--certificate", global.tls.certificate, "PEM file: a certificate of your own")
      ->envname("THOLOS_CERTIFICATE");
  app.add_option("--key", global.tls.key, "PEM file: its key")->envname("THOLOS_KEY");
  tholos::cli::AddStatus(app, global);
  tholos::cli::AddRing(app, global);
  tholos::cli::AddCql(app, global);
  tholos::cli::AddLoad(app, global);
  tholos::cli::AddImport(app, global);
  tholos::cli::AddBench(app, global);
  tholos::cli::AddMaintenance(app, global);
  tholos::cli::AddMetadata(app, global);
  tholos::cli::AddSnapshot(app, global);
  tholos::cli::AddBackup(app, global);
  tholos::cli::AddRepair(app, global);
  tholos::cli::AddRingChanges(app, global);
  tholos::cli::AddCertificates(app);
  tholos::cli::AddSSTable(app);
  // The binary under the name of Cassandra's tool.
  if (std::filesystem::path(argv[0]).filename() == "nodetool") {
    for (const auto& [variable, option] :
         {std::pair("THOLOS_HOST", &global.host), std::pair("THOLOS_USER", &global.user),
          std::pair("THOLOS_CA", &global.tls.authority),
          std::pair("THOLOS_CERTIFICATE", &global.tls.certificate),
          std::pair("THOLOS_KEY", &global.tls.key)}) {
      if (const char* value = std::getenv(variable); value != nullptr) *option = value;
    }
    return tholos::cli::nodetool::Run(global, {argv + 1, argv + argc});
  }
  CLI::App* nodetool = app.add_subcommand(
      "nodetool", "The commands of Apache Cassandra's nodetool; 'tholos nodetool help' lists them");
  // All that follows is for it alone.
  nodetool->fallthrough(false)->prefix_command()->set_help_flag();
  nodetool->callback([&] {
    const int code = tholos::cli::nodetool::Run(global, nodetool->remaining());
    if (code != 0) throw CLI::RuntimeError(code);
  });
  try {
    app.parse(argc, argv);
  } catch (const CLI::RuntimeError& failed) {
    return failed.get_exit_code();
  } catch (const CLI::RequiredError& error) {
    const std::vector<std::string> unknown = app.remaining();
    if (unknown.empty()) return WrongUsage(app, error);
    std::cerr << "tholos: there is no command '" << unknown[0] << "'; --help shows all\n";
    return kExitWrongUsage;
  } catch (const CLI::ParseError& error) {
    return WrongUsage(app, error);
  }
  return 0;
}
