// tholos: the command line of a Tholos cluster.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"

#include "base/empty_argument.h"
#include "base/release.h"
#include "cli/backup/import.h"
#include "cli/command_help.h"
#include "cli/doctor/commands.h"
#include "cli/json_output.h"
#include "cli/maintenance/logins.h"
#include "cli/maintenance/privacy.h"
#include "cli/nodetool/nodetool.h"
#include "cli/options.h"
#include "cli/ring/restarts.h"
#include "cli/ring/rolling_restart.h"
#include "cli/watch/watch.h"

namespace {

constexpr int kExitWrongUsage = 2;

// Help that was asked for is no error.
int WrongUsage(const CLI::App& app, const CLI::ParseError& error) {
  if (const std::string unknown = tholos::cli::UnknownCommandText(app); !unknown.empty()) {
    std::cerr << "tholos: " << unknown << "\n";
    return kExitWrongUsage;
  }
  return app.exit(error) == 0 ? 0 : kExitWrongUsage;
}

void ChooseJson(const std::string& command) {
  if (std::set<std::string>{"cql", "metrics", "nodetool", "sstable", "watch"}.contains(command))
    throw CLI::ValidationError("--json", "tholos " + command + " has an output format of its own");
  // These two have their own JSON.
  if (command != "doctor" && command != "bench") tholos::cli::StartJsonOutput();
}

// nodetool takes -h HOST, and a script must not mistake the help for that command's success.
bool TakesHelpForHost(const CLI::App& app, const std::vector<std::string>& words) {
  const auto flag =
      std::ranges::find_if(words, [](const std::string& word) { return word.starts_with("-h"); });
  if (flag == words.end() || *flag != "-h") return flag != words.end();
  return flag + 1 != words.end() && !flag[1].starts_with('-') &&
         app.get_subcommands([&](const CLI::App* each) { return each->get_name() == flag[1]; })
             .empty();
}

absl::Status CheckArguments(int argc, char** argv) {
  return tholos::base::CheckNoEmptyArgument(
      std::vector<std::string>(argv + 1, argv + argc),
      {"-e", "--execute", "--user", "-u", "--username", "-pw", "--password"});
}

// Call it when all options are added: newer versions of CLI11 would refuse an argument with the name of a parent's.
void AcceptOptionsOfParents(CLI::App& command) {
  command.fallthrough();
  for (CLI::App* each : command.get_subcommands(nullptr)) AcceptOptionsOfParents(*each);
}

int RunTool(int argc, char** argv) {
  // Debian's library looks for cycles at every lock of a mutex otherwise.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  CLI::App app{"Queries and manages a Tholos cluster", "tholos"};
  app.set_version_flag("--version", tholos::base::Release());
  app.require_subcommand(1);
  tholos::cli::GlobalOptions global;
  app.add_option("--host", global.host,
                 "HOST[:PORT] of any node (gRPC), or the path of tholos.sock in its data directory")
      ->envname("THOLOS_HOST")
      ->capture_default_str();
  // CLI11 takes an empty variable for a missing one, which would name the local node.
  if (const char* host = std::getenv("THOLOS_HOST"); host != nullptr) global.host = host;
  app.add_option("--request-timeout", global.timeout_seconds, "Timeout of each request, in seconds")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app.add_option("--user", global.user, "The role to log in as")->envname("THOLOS_USER");
  app.add_option_function<std::string>(
         "--password-file",
         [&global](const std::string& path) {
           global.password = tholos::cli::ReadPasswordFile(path);
           global.password_file = path;
         },
         "File with the password, with mode 600; or set THOLOS_PASSWORD")
      ->envname("THOLOS_PASSWORD_FILE");
  if (const char* password = std::getenv("THOLOS_PASSWORD"); password != nullptr)
    global.password = password;
  app.add_option("--ca", global.tls.authority, "CA certificate (PEM); turns TLS on")
      ->envname("THOLOS_CA");
  app.add_option("--certificate", global.tls.certificate, "Client certificate (PEM)")
      ->envname("THOLOS_CERTIFICATE");
  app.add_option("--key", global.tls.key, "Private key of the client certificate (PEM)")
      ->envname("THOLOS_KEY");
  app.add_flag("--json", global.json, "Print one JSON object when the command ends");
  app.parse_complete_callback([&] {
    if (global.json) ChooseJson(app.get_subcommands()[0]->get_name());
    if (const absl::Status given = CheckArguments(argc, argv); !given.ok())
      throw CLI::ValidationError(std::string(given.message()));
  });
  tholos::cli::AddStatus(app, global);
  tholos::cli::AddSettings(app, global);
  tholos::cli::AddRing(app, global);
  tholos::cli::AddDoctor(app, global);
  tholos::cli::AddStatements(app, global);
  tholos::cli::AddRunning(app, global);
  tholos::cli::AddCql(app, global);
  tholos::cli::AddLoad(app, global);
  tholos::cli::AddImport(app, global);
  tholos::cli::AddWatch(app, global);
  tholos::cli::AddBench(app, global);
  tholos::cli::AddMaintenance(app, global);
  tholos::cli::AddPurge(app, global);
  tholos::cli::AddEncryption(app, global);
  tholos::cli::AddMetadata(app, global);
  tholos::cli::AddRestart(app, global);
  tholos::cli::AddCanStop(app, global);
  tholos::cli::AddUpgrade(app, global);
  tholos::cli::AddLogins(app, global);
  tholos::cli::AddSnapshot(app, global);
  tholos::cli::AddBackup(app, global);
  tholos::cli::AddRepair(app, global);
  tholos::cli::AddRingChanges(app, global);
  tholos::cli::AddCertificates(app);
  tholos::cli::AddSSTable(app);
  AcceptOptionsOfParents(app);
  // The binary under the name of Cassandra's tool.
  if (std::filesystem::path(argv[0]).filename() == "nodetool") {
    if (const absl::Status given = CheckArguments(argc, argv); !given.ok()) {
      std::cerr << "nodetool: " << given.message() << "\n";
      return 1;
    }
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
  tholos::cli::AddCommandHelp(app);
  // The scripts in deploy/completion call this.
  if (argc > 1 && std::string(argv[1]) == "--complete") {
    std::cout << tholos::cli::CompletionsOf(app, {argv + 2, argv + argc});
    return 0;
  }
  if (argc == 1) {
    std::cerr << app.help();
    return kExitWrongUsage;
  }
  try {
    app.parse(argc, argv);
  } catch (const CLI::RuntimeError& failed) {
    return failed.get_exit_code();
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0 && TakesHelpForHost(app, {argv + 1, argv + argc})) {
      std::cerr << "tholos: -h prints help. Name a node with --host HOST\n";
      return kExitWrongUsage;
    }
    return WrongUsage(app, error);
  }
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  const int code = RunTool(argc, argv);
  tholos::cli::FinishJsonOutput(code == 0);
  if (code != 0 || (std::cout.flush() && std::fflush(stdout) == 0 && std::ferror(stdout) == 0))
    return code;
  std::cerr << "tholos: cannot write to standard output, so the output is incomplete\n";
  return 1;
}
