// tholos cql: the query shell. A script ends with 0, 1 if a statement failed, 2 if the node cannot
// be reached, 130 after Ctrl-C.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <iostream>

#include "cli/interrupt.h"
#include "cli/options.h"
#include "cli/shell/shell.h"

namespace tholos::cli {
namespace {

struct CqlOptions {
  Shell::Options shell;
  std::vector<std::string> statements;
  std::vector<std::string> files;
};

void Cql(const GlobalOptions& global, CqlOptions options) {
  const bool script = !options.statements.empty() || !options.files.empty();
  const bool terminal = isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1;
  options.shell.interactive = !script && terminal;
  CatchInterrupts();
  Shell shell(global, options.shell);
  bool ok = true;
  for (const std::string& file : options.files)
    if (ok || shell.GoesOn()) ok &= shell.RunFile(file);
  for (const std::string& statement : options.statements)
    if (ok || shell.GoesOn()) ok &= shell.RunScript(statement, "");
  if (!script && terminal) shell.Interact();
  if (!script && !terminal) ok = shell.RunStream(std::cin, "");
  std::cout << std::flush;
  if (!ok) throw CLI::RuntimeError(Interrupted() ? kExitInterrupted : shell.exit_code());
}

}  // namespace

void AddCql(CLI::App& app, GlobalOptions& global) {
  auto options = std::make_shared<CqlOptions>();
  CLI::App* command =
      app.add_subcommand("cql", "Starts the CQL shell, or runs statements from -e, -f or a pipe");
  command->add_option("-e,--execute", options->statements, "Runs these statements");
  command->add_option("-f,--file", options->files, "Runs the statements of a file");
  command->add_option(
      "--encoding", options->shell.encoding,
      "Encoding of scripts, such as windows-1252; default: UTF-8, or what a byte order mark says");
  command->add_flag("--continue", options->shell.continues,
                    "Goes on after a statement that fails, and then ends with exit code 1");
  command->add_option("-k,--keyspace", options->shell.keyspace, "The keyspace to start in");
  command->add_option("--consistency", options->shell.consistency, "Consistency level")
      ->capture_default_str();
  command->callback([&global, options] { Cql(global, *options); });
}

}  // namespace tholos::cli
