#include "cli/nodetool/nodetool.h"

#include <CLI/Error.hpp>
#include <algorithm>
#include <cstdio>
#include <fstream>
#include <iostream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "cli/nodetool/verbs.h"

namespace tholos::cli::nodetool {
namespace {

constexpr char kJmxPort[] = "7199";
constexpr char kSeeHelp[] = "See 'nodetool help' or 'nodetool help <command>'.\n";

const std::vector<Option>& GlobalOptionsOfNodetool() {
  static const auto* options = new std::vector<Option>{
      {"-h --host", "<host>", "The node; default: THOLOS_HOST, or else 127.0.0.1"},
      {"-p --port", "<port>",
       "The node's gRPC port (client_port); default: 9043. 7199 means the same, because it is "
       "Cassandra's JMX port"},
      {"-pp --print-port", "", "Shows addresses with their ports"},
      {"-u --username", "<name>", "The role to log in as; without it THOLOS_USER"},
      {"-pw --password", "<password>", "Its password; without it THOLOS_PASSWORD"},
      {"-pwf --password-file", "<file>",
       "A file with lines of the form 'NAME PASSWORD', or with the password alone"},
      {"--ssl", "", "Accepted: THOLOS_CA turns TLS on. Without that, no password is sent"},
      {"--help", "", "Shows this, as 'help' does"}};
  return *options;
}

std::string Synopsis(const std::vector<Option>& options) {
  std::string text;
  for (const Option& option : options) {
    if (!option.refused.empty()) continue;
    const std::string first(option.names.substr(0, option.names.find(' ')));
    absl::StrAppend(&text, " [", first, option.value.empty() ? "" : " ", std::string(option.value),
                    "]");
  }
  return text;
}

std::string UsageOf(const Verb& verb) {
  return absl::StrCat("usage: nodetool", Synopsis(GlobalOptionsOfNodetool()), " ",
                      std::string(verb.name), Synopsis(verb.options),
                      verb.arguments.empty() ? "" : " ", std::string(verb.arguments), "\n");
}

void AddOptions(const std::vector<Option>& options, std::string* text) {
  for (const Option& option : options) {
    std::string names(option.names);
    for (size_t at = 0; (at = names.find(' ', at)) != std::string::npos; at += 2)
      names.replace(at, 1, ", ");
    absl::StrAppend(text, "    ", names, option.value.empty() ? "" : " ", std::string(option.value),
                    "\n        ",
                    option.refused.empty() ? std::string(option.help)
                                           : absl::StrCat("Refused: ", std::string(option.refused)),
                    "\n");
  }
}

// Cassandra's nodetool reads a JMX password file, which has a line for each user.
std::string PasswordInFile(const std::string& path, const std::string& user) {
  std::ifstream file(path);
  if (!file) throw Failure(1, absl::StrCat("nodetool: ", CannotOpen("read", path)));
  std::vector<std::string> lines;
  for (std::string line; std::getline(file, line);) {
    absl::StripAsciiWhitespace(&line);
    if (line.empty()) continue;
    const size_t gap = line.find_first_of(" \t");
    if (gap != std::string::npos && line.substr(0, gap) == user) {
      return line.substr(line.find_first_not_of(" \t", gap));
    }
    lines.push_back(line);
  }
  if (lines.size() == 1) return lines[0];
  throw Failure(1, absl::StrCat("nodetool: ", path, " has no password for '", user, "'"));
}

void TakeLogin(const Arguments& arguments, GlobalOptions* global) {
  global->user = arguments.Value("-u").value_or(global->user);
  if (const auto password = arguments.Value("-pw"); password.has_value()) {
    global->password = *password;
  } else if (const auto file = arguments.Value("-pwf"); file.has_value() && !global->user.empty()) {
    global->password = PasswordInFile(*file, global->user);
  }
  if (arguments.Has("--ssl") && global->tls.authority.empty() && !global->user.empty()) {
    throw Failure(1,
                  "nodetool: --ssl with a login needs THOLOS_CA, the file of the cluster's "
                  "certificate authority");
  }
}

void RunVerb(GlobalOptions global, const std::vector<std::string>& words) {
  Arguments shared, own;
  const size_t at = ParseGlobal(GlobalOptionsOfNodetool(), words, &shared);
  if (at == words.size()) {
    std::cout << HelpText("");
    return;
  }
  const std::string& name = words[at];
  if (name == "help") {
    std::cout << HelpText(at + 1 < words.size() ? words[at + 1] : "");
    return;
  }
  const Verb* verb = FindVerb(name);
  if (verb == nullptr) {
    const std::string_view instead = InsteadOf(name);
    if (instead.empty())
      throw UsageError(absl::StrCat("Found unexpected parameters: [", name, "]"));
    throw Failure(1, absl::StrCat("nodetool: Tholos has no '", name, "': ", std::string(instead)));
  }
  try {
    ParseRest(GlobalOptionsOfNodetool(), verb->options, words, at + 1, &shared, &own);
    if (shared.Has("--help")) {
      std::cout << HelpText(name);
      return;
    }
    if (own.positional.size() > verb->arguments_max) {
      throw UsageError(
          absl::StrCat("Found unexpected parameters: [", own.positional[verb->arguments_max], "]"));
    }
    global.host =
        TargetOf(global.host, shared.Value("-h").value_or(""), shared.Value("-p").value_or(""));
    TakeLogin(shared, &global);
    NodeClient node(global, shared.Has("-pp"));
    verb->run(node, own);
  } catch (const UsageError& error) {
    throw UsageError(absl::StrCat(error.what(), "\n", UsageOf(*verb)));
  }
}

}  // namespace

std::string TargetOf(const std::string& given, const std::string& host, const std::string& port) {
  const size_t colon = given.rfind(':');
  const bool has_port = colon != std::string::npos && given.back() != ']';
  std::string target = !host.empty() ? host : has_port ? given.substr(0, colon) : given;
  // An IPv6 address.
  if (std::count(target.begin(), target.end(), ':') > 1 && target[0] != '[')
    target = absl::StrCat("[", target, "]");
  if (!port.empty() && port != kJmxPort) return absl::StrCat(target, ":", port);
  return host.empty() && has_port ? absl::StrCat(target, given.substr(colon)) : target;
}

std::string HelpText(const std::string& name) {
  if (!name.empty()) {
    const Verb* verb = FindVerb(name);
    if (verb == nullptr) {
      const std::string_view instead = InsteadOf(name);
      if (instead.empty()) throw UsageError(absl::StrCat("Unknown command ", name));
      return absl::StrCat("Tholos has no '", name, "': ", std::string(instead), "\n");
    }
    std::string text = absl::StrCat("NAME\n    nodetool ", std::string(verb->name), " - ",
                                    std::string(verb->summary), "\n\n", UsageOf(*verb), "\n");
    if (!verb->old_name.empty())
      absl::StrAppend(&text, "Also called ", std::string(verb->old_name), ".\n\n");
    text += "OPTIONS\n";
    AddOptions(verb->options, &text);
    AddOptions(GlobalOptionsOfNodetool(), &text);
    return text;
  }
  std::string text = absl::StrCat("usage: nodetool", Synopsis(GlobalOptionsOfNodetool()),
                                  " <command> [<args>]\n\n");
  AddOptions(GlobalOptionsOfNodetool(), &text);
  text += "\nThe commands, as Apache Cassandra's nodetool has them:\n";
  for (const Verb& verb : Verbs())
    absl::StrAppendFormat(&text, "    %-23s %s\n", verb.name, verb.summary);
  return text + "\nSee 'nodetool help <command>' for more information on a specific command.\n";
}

int Run(GlobalOptions global, const std::vector<std::string>& words) {
  try {
    RunVerb(std::move(global), words);
    std::cout.flush();
    return 0;
  } catch (const UsageError& error) {
    // On standard output, as Cassandra's does.
    const std::string_view message = error.what();
    std::cout << "nodetool: " << message << (message.ends_with('\n') ? "" : "\n") << kSeeHelp;
    std::cout.flush();
    return 1;
  } catch (const Failure& failure) {
    std::cout.flush();
    std::cerr << failure.what() << "\n";
    return failure.code;
  } catch (const CLI::RuntimeError& failed) {
    return failed.get_exit_code();
  }
}

}  // namespace tholos::cli::nodetool
