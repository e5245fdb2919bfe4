// What all commands of `tholos` share.
#pragma once

#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "base/endpoint.h"
#include "client/client.h"

namespace CLI {
class App;
}

namespace tholos::cli {

struct GlobalOptions {
  std::string host = "127.0.0.1:9043";  // HOST[:PORT] of any node, or the path of its socket file
  double timeout_seconds = 10;          // of one request
  std::string user = {};                // a role, where nodes ask who one is
  std::string password = {};
  client::Tls tls = {};  // of all ports
  std::string password_file = {};
  bool json = false;

  absl::Duration timeout() const { return absl::Seconds(timeout_seconds); }
};

// Each adds its subcommand; its callback does the work and throws CLI::RuntimeError(exit code) on
// failure. `global` outlives the parsing.
void AddStatus(CLI::App& app, GlobalOptions& global);
void AddRing(CLI::App& app, GlobalOptions& global);
void AddSettings(CLI::App& app, GlobalOptions& global);
void AddCql(CLI::App& app, GlobalOptions& global);
void AddLoad(CLI::App& app, GlobalOptions& global);
void AddBench(CLI::App& app, GlobalOptions& global);
void AddMetadata(CLI::App& app, GlobalOptions& global);
void AddMaintenance(CLI::App& app, GlobalOptions& global);  // flush, compact, metrics

void AddSnapshot(CLI::App& app, GlobalOptions& global);     // snapshot, snapshots, restore
void AddBackup(CLI::App& app, GlobalOptions& global);       // backup, undrop
void AddRepair(CLI::App& app, GlobalOptions& global);       // repair
void AddRingChanges(CLI::App& app, GlobalOptions& global);  // decommission, remove, tasks, cancel
void AddCertificates(CLI::App& app);                        // offline, as the next
void AddSSTable(CLI::App& app);

// Prints "tholos: <message>" to standard error and ends the command with exit code 1.
[[noreturn]] void Fail(const std::string& message);

// The first line of a file that only its owner can read; ends the command otherwise.
std::string ReadPasswordFile(const std::string& path);

// "cannot read orders.csv: No such file or directory", right after opening it failed (errno).
std::string CannotOpen(std::string_view verb, std::string_view path);

}  // namespace tholos::cli
