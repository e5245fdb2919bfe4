// How `tholos` presents its commands: groups, examples, suggestions and shell completion.
#pragma once

#include <string>
#include <vector>

#include "cli/options.h"

namespace tholos::cli {

// Call it after all commands are added. Each of them needs an entry in the table of command_help.cc.
void AddCommandHelp(CLI::App& app);

// After a failed parse: names the word that is no command, with a suggestion. It is empty if the error has another cause.
std::string UnknownCommandText(const CLI::App& app);

// The commands or options that begin with the last word, one on each line.
std::string CompletionsOf(const CLI::App& app, const std::vector<std::string>& words);

}  // namespace tholos::cli
