#include "node/command_line.h"

#include <sys/stat.h>

#include <CLI/CLI.hpp>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <sstream>

#include "base/needs_operator.h"
#include "base/release.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "node/config_keys.h"
#include "node/memory.h"
#include "node/service_manager.h"

namespace tholos::node {
namespace {

// Whoever opens a file that is missing reports that.
absl::Status CheckSecret(const std::string& path, std::string_view what) {
  struct stat file = {};
  if (stat(path.c_str(), &file) != 0 || (file.st_mode & S_IROTH) == 0) return absl::OkStatus();
  return base::ForOperator(absl::FailedPreconditionError(
      base::StrCat("all users can read ", what, " in ", path, ". Run: chmod o-r ", path)));
}

std::string WithoutMarkdown(std::string_view help) {
  std::string text(help);
  for (size_t at = 0; (at = text.find("](")) != std::string::npos;) {
    text.erase(at, text.find(')', at) + 1 - at);
    text.erase(text.rfind('[', at), 1);
  }
  std::erase(text, '`');
  return text;
}

}  // namespace

std::optional<int> ParseCommandLine(int argc, char** argv, Arguments* arguments) {
  CLI::App app{
      "A node of a Tholos cluster. Without arguments: a single node on 127.0.0.1, its data in the "
      "current directory."};
  app.set_version_flag("--version", base::Release());
  app.footer("Example:\n  tholosd --data node2 --listen 127.0.0.2 --seeds 127.0.0.1");
  app.add_option("--config", arguments->config_file,
                 "YAML file of settings (docs/reference/settings.md)");
  for (const ConfigKey& key : ConfigKeys()) {
    if (key.flag.empty()) continue;
    CLI::Option* const option = app.add_option(
        std::string(key.flag), arguments->keys[std::string(key.name)], WithoutMarkdown(key.help));
    if (key.name == "seeds") option->join(',');
  }
  app.add_option("--set", arguments->settings, "KEY=VALUE: any setting of the file");
  app.add_flag("--settings", arguments->shows_settings, "Prints the effective settings, and exits");
  const CLI::Option* const describe = app.add_flag("--describe-settings")->group("");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    const int code = app.exit(error);
    return code == 0 ? 0 : ServiceManager().Fail(absl::InvalidArgumentError(error.what()), code);
  }
  if (describe->empty()) return std::nullopt;
  std::fputs(DescribeSettings().c_str(), stdout);
  return 0;
}

absl::StatusOr<Config> ReadConfig(const Arguments& arguments) {
  Config config;
  if (!arguments.config_file.empty()) {
    std::ifstream in(arguments.config_file);
    std::ostringstream text;
    text << in.rdbuf();
    if (!in.is_open() || in.bad()) {
      return absl::NotFoundError(
          base::StrCat("cannot read ", arguments.config_file, ": ", strerror(errno)));
    }
    THOLOS_RETURN_IF_ERROR(ParseConfig(text.str(), arguments.config_file, &config));
    if (!config.superuser_password.empty())
      THOLOS_RETURN_IF_ERROR(CheckSecret(arguments.config_file, "the superuser's password"));
  }
  for (const auto& [key, value] : arguments.keys) {
    if (value.empty()) continue;
    THOLOS_RETURN_IF_ERROR(SetConfigKey(key, value, &config));
  }
  for (const std::string& setting : arguments.settings) {
    const size_t equals = setting.find('=');
    if (equals == std::string::npos) {
      return absl::InvalidArgumentError(base::StrCat("--set ", setting, ": expected KEY=VALUE"));
    }
    THOLOS_RETURN_IF_ERROR(
        SetConfigKey(setting.substr(0, equals), setting.substr(equals + 1), &config));
  }
  THOLOS_RETURN_IF_ERROR(ValidateConfig(config));
  if (!config.certificates.empty())
    THOLOS_RETURN_IF_ERROR(
        CheckSecret(config.CertificateFile("node.key"), "the node's private key"));
  DivideMemory(ReadMemoryLimits(), &config);
  return config;
}

}  // namespace tholos::node
