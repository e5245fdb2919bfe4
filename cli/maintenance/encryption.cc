// tholos encryption: makes and rotates the key file, and shows and rewrites the files of all nodes.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <iostream>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "backup/s3/key_servers.h"
#include "base/real/real_random.h"
#include "base/secure_random.h"
#include "base/words.h"
#include "cli/json_output.h"
#include "cli/maintenance/privacy.h"
#include "cli/maintenance/repairer.h"
#include "cli/table.h"

namespace tholos::cli {
namespace {

struct KeyArguments {
  std::string path;
  std::string vault;
  std::string kms;
  bool plain = false;
  bool rewrap_only = false;

  std::string SourceOr(std::string otherwise) const {
    if (!vault.empty()) return "vault:" + vault;
    if (!kms.empty()) return "kms:" + kms;
    return plain ? encryption::kPlainSource : std::move(otherwise);
  }
};

template <typename T>
T OrFail(absl::StatusOr<T> result) {
  if (!result.ok()) Fail(std::string(result.status().message()));
  return *std::move(result);
}

// A key that could not be unwrapped again must not reach the file.
encryption::KeyLine CheckedLine(const std::string& source, const std::string& key) {
  const encryption::KeyLine line = OrFail(backup::WrapKey(source, key));
  if (source != encryption::kPlainSource && OrFail(backup::UnwrapKey(line)) != key)
    Fail("the key server has returned another key than it was given");
  return line;
}

// The file appears whole. It keeps the owner and the mode of the one that it replaces, because a node must still be able to read it.
void WriteKeyFile(const std::string& path, const std::vector<encryption::KeyLine>& lines,
                  const std::string& old_text) {
  const bool replaces = !old_text.empty();
  std::string text = encryption::FormatKeyFile(lines);
  // A comment can be a key that was put aside.
  for (const absl::string_view line :
       absl::StrSplit(absl::StripPrefix(old_text, "\xEF\xBB\xBF"), '\n')) {
    const std::string comment = absl::StrCat(absl::StripAsciiWhitespace(line), "\n");
    if (comment.starts_with('#') && !absl::StrContains(text, comment)) text += comment;
  }
  struct stat before = {};
  if (replaces && stat(path.c_str(), &before) != 0) Fail(CannotOpen("read", path));
  const mode_t others = lines.back().source == encryption::kPlainSource ? 0 : S_IROTH;
  std::string temporary = path + ".XXXXXX";
  const int file = mkostemp(temporary.data(), O_CLOEXEC);
  if (file < 0) Fail(CannotOpen("write", path));
  const bool written =
      write(file, text.data(), text.size()) == std::ssize(text) &&
      (!replaces || (fchown(file, before.st_uid, before.st_gid) == 0 &&
                     fchmod(file, before.st_mode & (S_IRWXU | S_IRWXG | others)) == 0)) &&
      fsync(file) == 0 &&
      (replaces ? rename(temporary.c_str(), path.c_str())
                : link(temporary.c_str(), path.c_str())) == 0;
  const std::string error = CannotOpen("write", path);
  close(file);
  unlink(temporary.c_str());
  if (!written) Fail(error);
  const int directory =
      open(std::filesystem::absolute(path).parent_path().c_str(), O_RDONLY | O_CLOEXEC);
  if (directory < 0 || fsync(directory) != 0) Fail(CannotOpen("sync the directory of", path));
  close(directory);
}

std::string NewMasterKey() {
  base::RealRandom random;
  return base::SecureBytes(random, encryption::kKeyBytes);
}

void CreateKey(const KeyArguments& arguments) {
  if (std::error_code error; std::filesystem::exists(arguments.path, error))
    Fail(arguments.path +
         " exists, and data may need its keys. `tholos encryption rotate-key` adds a key to it");
  const encryption::KeyLine line =
      CheckedLine(arguments.SourceOr(encryption::kPlainSource), NewMasterKey());
  WriteKeyFile(arguments.path, {line}, /*old_text=*/"");
  ReportJson("key_id", JsonText(encryption::ShowKeyId(line.id)));
  std::cout << "Wrote the master key " << encryption::ShowKeyId(line.id) << " to " << arguments.path
            << ". Give every node this file as its setting master_key.\n"
            << "Keep a copy in another place: without it, neither data nor backups can be read.\n";
}

void RotateKey(const KeyArguments& arguments) {
  const std::string text = OrFail(encryption::ReadKeyFile(arguments.path));
  std::vector<encryption::KeyLine> lines = OrFail(encryption::ParseKeyFile(text, arguments.path));
  const auto keyring = LoadKeyring(arguments.path);
  const std::string source = arguments.SourceOr(lines.back().source);
  for (encryption::KeyLine& line : lines) {
    const std::optional<std::string> key = keyring->Find(line.id);
    if (!key.has_value()) Fail(arguments.path + " has changed meanwhile");
    line = CheckedLine(source, key.value_or(""));
  }
  if (!arguments.rewrap_only) lines.push_back(CheckedLine(source, NewMasterKey()));
  if (OrFail(encryption::ReadKeyFile(arguments.path)) != text)
    Fail(arguments.path + " has changed meanwhile");
  WriteKeyFile(std::filesystem::canonical(arguments.path), lines, text);
  const std::string id = encryption::ShowKeyId(lines.back().id);
  ReportJson("key_id", JsonText(id));
  if (arguments.rewrap_only) {
    std::cout << "The source of all keys in " << arguments.path << " is now " << source << ".\n";
    return;
  }
  std::cout << "Added the master key " << id << " to " << arguments.path
            << ". Update your copy, and give every node the new file. They need no restart.\n"
            << "`tholos encryption rewrite` then moves existing files to the new key.\n";
}

// The intact lines of a file that exists stay as they are, and its last one stays the newest.
void SaveKeys(const GlobalOptions& global, const KeyArguments& arguments) {
  Connection connection(global);
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  v1::ExportKeysResponse response;
  const grpc::Status status = connection.admin().ExportKeys(&context, {}, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  const auto or_give_up = []<typename T>(absl::StatusOr<T> result) {
    if (!result.ok())
      Fail(absl::StrCat(result.status().message(),
                        "\nNo key was saved. Move that file away, and run the command again"));
    return *std::move(result);
  };
  std::error_code error;
  const bool exists = std::filesystem::exists(arguments.path, error);
  const std::string text = exists ? or_give_up(encryption::ReadKeyFile(arguments.path)) : "";
  std::vector<encryption::KeyLine> lines;
  if (exists) lines = or_give_up(encryption::ParseKeyFile(text, arguments.path));
  const std::string source =
      arguments.SourceOr(exists ? lines.back().source : encryption::kPlainSource);
  size_t added = 0;
  auto front = ptrdiff_t{0};
  for (const std::string& key : response.keys()) {
    const auto line = std::ranges::find(lines, encryption::IdOfKey(key), &encryption::KeyLine::id);
    const bool is_intact =
        line != lines.end() && (line->source == encryption::kPlainSource
                                    ? line->data == encryption::KeyLine::Plain(key).data
                                    : backup::UnwrapKey(*line).value_or("") == key);
    if (is_intact) continue;
    ++added;
    const encryption::KeyLine saved = CheckedLine(source, key);
    line == lines.end() ? void(lines.insert(lines.begin() + front++, saved)) : void(*line = saved);
  }
  if (added > 0)
    WriteKeyFile(exists ? std::filesystem::canonical(arguments.path).string() : arguments.path,
                 lines, text);
  LoadKeyring(arguments.path);
  ReportJson("added", std::to_string(added));
  std::cout
      << "Added " << base::Counted(added, "key") << " to " << arguments.path
      << ", which now has all that the node knows. The node's user must be able to read it.\n";
}

void AllowPlainNodes(const GlobalOptions& global) {
  Connection connection(global);
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  v1::AllowPlainNodesResponse response;
  const grpc::Status status = connection.admin().AllowPlainNodes(&context, {}, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  std::cout << "Nodes without a key may join, and write backups in clear, until a node starts with "
               "a key or gets a new one. Give the schedule a new location.\n";
}

uint64_t BytesUnder(const v1::Encryption& node,
                    const std::function<bool(const std::string&)>& selects) {
  uint64_t bytes = 0;
  for (const v1::Encryption::Share& share : node.shares())
    bytes += selects(share.key_id()) ? share.bytes() : 0;
  return bytes;
}

std::vector<std::string> RowOfNode(const std::string& address, const v1::Encryption& node) {
  if (!node.has_master_key()) return {address, "none", "-", "-", "all", ""};
  std::vector<std::string> old_keys;
  const auto is_old = [&node](const std::string& key) {
    return !key.empty() && key != node.key_id();
  };
  for (const v1::Encryption::Share& share : node.shares())
    if (is_old(share.key_id())) old_keys.push_back(share.key_id());
  const auto shown = [&node](const auto& selects) {
    return FormatBytes(static_cast<double>(BytesUnder(node, selects)));
  };
  return {address,
          node.key_id().empty() ? "none until the upgrade is final" : node.key_id(),
          shown([&node](const std::string& key) { return !key.empty() && key == node.key_id(); }),
          shown(is_old),
          shown([](const std::string& key) { return key.empty(); }),
          absl::StrJoin(old_keys, ", ")};
}

// A node works in the background, and each call waits up to two seconds for it.
std::map<std::string, v1::Encryption> AwaitNodes(const GlobalOptions& global, bool rewrites,
                                                 bool* all_answered) {
  std::map<std::string, v1::Encryption> results;
  std::map<std::string, RepairNode> working = RepairNodes(global);
  for (bool first = true; !working.empty(); first = false) {
    std::map<std::string, RepairNode> still;
    const auto call = [&](Connection& connection, grpc::ClientContext* context,
                          const RepairNode& node) {
      v1::GetEncryptionRequest request;
      request.set_count_again(first);
      v1::Encryption response;
      grpc::Status status = first && rewrites
                                ? connection.admin().Reencrypt(context, {}, &response)
                                : connection.admin().GetEncryption(context, request, &response);
      if (status.ok() && response.working()) {
        still.emplace(node.address, node);
        if (rewrites && isatty(STDERR_FILENO) != 0)
          std::cerr << "\r" << node.address << ": "
                    << FormatBytes(static_cast<double>(response.rewritten_bytes()))
                    << " rewritten\033[K\r";
      } else if (status.ok()) {
        results[node.address] = response;
      }
      return status;
    };
    *all_answered &= OnEveryNode(global, working, call).all();
    working = std::move(still);
  }
  return results;
}

void ShowEncryption(const GlobalOptions& global, bool rewrites) {
  bool all_answered = true;
  const std::map<std::string, v1::Encryption> nodes = AwaitNodes(global, rewrites, &all_answered);
  std::vector<std::vector<std::string>> rows;
  std::vector<std::string> problems;
  rows.reserve(nodes.size());
  for (const auto& [address, node] : nodes) {
    ReportJsonOf("nodes", address, node);
    rows.push_back(RowOfNode(address, node));
    const auto left = std::ranges::find_if(
        node.shares(), [&](const auto& share) { return share.key_id() != node.key_id(); });
    if (!node.error().empty()) {
      problems.push_back(address + ": " + node.error());
    } else if (node.has_master_key() && node.shares().empty()) {
      problems.push_back(address + " has restarted meanwhile");
    } else if (rewrites && left != node.shares().end()) {
      problems.push_back(address + ": " + left->example() + " is not rewritten yet");
    }
    if (rewrites && node.key_id() != nodes.begin()->second.key_id())
      problems.push_back(address + " has another key file than " + nodes.begin()->first);
  }
  if (!rows.empty())
    std::cout << RenderListing({{"Node"},
                                {"Key"},
                                {"Encrypted", true},
                                {"Under old keys", true},
                                {"Plain", true},
                                {"Old keys"}},
                               rows);
  if (!all_answered) problems.emplace_back("not all nodes have taken part");
  if (!problems.empty()) Fail(absl::StrJoin(problems, "\n"));
}

CLI::App* AddKeyCommand(CLI::App& parent, const char* name, const char* help,
                        KeyArguments& arguments) {
  CLI::App* command = parent.add_subcommand(name, help);
  command->add_option("file", arguments.path, "The key file")->required();
  CLI::Option* vault = command->add_option(
      "--vault", arguments.vault,
      "MOUNT/NAME of a key of Vault's transit engine, which then encrypts the file's keys");
  command
      ->add_option("--kms", arguments.kms,
                   "The same with a key of AWS KMS: its id, its ARN, or alias/NAME")
      ->excludes(vault);
  return command;
}

}  // namespace

void AddMasterKeyOption(CLI::App& command, std::string& path) {
  command.add_option("--master-key", path, "The key file of encrypted data")
      ->envname("THOLOS_MASTER_KEY");
}

std::unique_ptr<encryption::Keyring> LoadKeyring(const std::string& path) {
  auto keyring = std::make_unique<encryption::Keyring>();
  const absl::Status loaded =
      path.empty() ? absl::OkStatus() : backup::LoadKeyFile(path, keyring.get());
  if (!loaded.ok()) Fail(std::string(loaded.message()));
  return keyring;
}

void AddEncryption(CLI::App& app, GlobalOptions& global) {
  const auto arguments = std::make_shared<KeyArguments>();
  CLI::App* parent = app.add_subcommand(
      "encryption", "Manages the master keys, and the encryption of the nodes' files");
  parent->require_subcommand(1);
  AddKeyCommand(*parent, "create-key", "Writes a new key file with one master key", *arguments)
      ->callback([arguments] { CreateKey(*arguments); });
  CLI::App* rotate =
      AddKeyCommand(*parent, "rotate-key",
                    "Adds a master key to the key file, and keeps the old ones", *arguments);
  rotate
      ->add_flag("--plain", arguments->plain,
                 "Stores the keys in clear, so that they need no key server")
      ->excludes("--vault", "--kms");
  rotate->add_flag("--rewrap-only", arguments->rewrap_only,
                   "Adds no key, and only has the key server encrypt the keys anew");
  rotate->callback([arguments] { RotateKey(*arguments); });
  AddKeyCommand(*parent, "save-keys",
                "Adds the keys in a running node's memory to a key file; --host is its socket",
                *arguments)
      ->callback([&global, arguments] { SaveKeys(global, *arguments); });
  parent
      ->add_subcommand("allow-plain-nodes",
                       "Lets nodes without a key join, and store their rows and backups in clear")
      ->callback([&global] { AllowPlainNodes(global); });
  parent
      ->add_subcommand("status",
                       "Shows each node's key, and the bytes that are plain or under an old key")
      ->callback([&global] { ShowEncryption(global, /*rewrites=*/false); });
  parent->add_subcommand("rewrite", "Encrypts those bytes with the newest key, on all nodes")
      ->callback([&global] { ShowEncryption(global, /*rewrites=*/true); });
}

}  // namespace tholos::cli
