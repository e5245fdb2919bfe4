// tholos encryption and tholos purge, and the master keys of the commands that read files themselves.
#pragma once

#include <memory>
#include <string>

#include "cli/options.h"
#include "encryption/keyring.h"

namespace tholos::cli {

void AddEncryption(CLI::App& app, GlobalOptions& global);
void AddPurge(CLI::App& app, GlobalOptions& global);

// Adds --master-key to a command. `path` outlives the parsing.
void AddMasterKeyOption(CLI::App& command, std::string& path);
// It is empty if the path is. Ends the command if the keys cannot be loaded.
std::unique_ptr<encryption::Keyring> LoadKeyring(const std::string& path);

}  // namespace tholos::cli
