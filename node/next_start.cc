#include "node/next_start.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include "backup/s3/key_servers.h"
#include "base/checksum.h"
#include "base/host.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "node/door_options.h"
#include "rpc/grpc_address.h"

namespace tholos::node {

namespace {

absl::Status CheckAccessTo(const std::string& path, int mode, std::string_view what) {
  if (access(path.c_str(), mode) == 0) return absl::OkStatus();
  return absl::ErrnoToStatus(errno, base::StrCat(what, " ", path));
}

absl::Status CheckFiles(const Config& config) {
  std::vector<std::string> files = CertificateFiles(config);
  if (!config.certificates.empty()) files.push_back(config.CertificateFile("node.key"));
  for (const std::string& path : files)
    THOLOS_RETURN_IF_ERROR(CheckAccessTo(path, R_OK, "cannot read"));
  THOLOS_RETURN_IF_ERROR(CheckAccessTo(config.data_directory + "/node.meta", R_OK,
                                       "data_directory: this node's data is not at"));
  if (config.audit_log.empty()) return absl::OkStatus();
  const std::filesystem::path audit =
      std::filesystem::path(config.data_directory) / config.audit_log;
  return CheckAccessTo(audit.parent_path(), W_OK, "audit_log: cannot write to");
}

// The running process has its own ports, also at the other addresses of a wildcard.
absl::Status CheckPorts(const Config& running, const Config& next) {
  const auto endpoints = [](const Config& config) {
    return std::array{config.internode(), config.client(), config.native()};
  };
  const auto is_wildcard = [](const std::string& host) {
    return host == "0.0.0.0" || host == "[::]";
  };
  for (const base::Endpoint& wanted : endpoints(next)) {
    if (std::ranges::any_of(endpoints(running), [&](const base::Endpoint& own) {
          return own.port == wanted.port &&
                 (own.host == wanted.host || is_wildcard(own.host) || is_wildcard(wanted.host) ||
                  !base::IsIpAddress(own.host) || !base::IsIpAddress(wanted.host));
        }))
      continue;
    THOLOS_ASSIGN_OR_RETURN(const rpc::Listening free, rpc::ListenOn(wanted));
    for (const int fd : free.fds) close(fd);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<NextStart> RehearseStart(const Config& running,
                                        const absl::StatusOr<Config>& config) {
  if (!config.ok()) return config.status();
  THOLOS_RETURN_IF_ERROR(CheckFiles(*config));
  THOLOS_RETURN_IF_ERROR(CheckPorts(running, *config));
  NextStart next{.access = config->access(),
                 .permissions_by_default = HasPermissionsByDefault(*config),
                 .cluster_name = config->copy_of.empty() ? config->cluster_name : "",
                 .datacenter = config->datacenter,
                 .rack = config->rack};
  if (config->master_key.empty()) return next;
  encryption::Keyring keyring;
  bool uses_vault = false;
  const absl::Status loaded = backup::LoadKeyFile(config->master_key, &keyring, &uses_vault);
  if (!loaded.ok())
    return absl::FailedPreconditionError(base::StrCat(
        "master_key: ", loaded.message(),
        running.master_key.empty()
            ? ""
            : ". `tholos encryption save-keys` writes the running node's keys to a file"));
  next.master_keys = keyring.listed();
  if (!uses_vault) return next;
  const backup::TokenLife token = backup::RenewVaultToken();
  next.warning = token.warning;
  next.check_again_in = std::min(next.check_again_in, token.renew_in);
  return next;
}

uint64_t HashOfFiles(const std::vector<std::string>& paths) {
  std::string facts;
  for (const std::string& path : paths) {
    struct stat file = {};
    if (stat(path.c_str(), &file) == 0)
      base::StrAppend(&facts, file.st_ino, " ", file.st_size, " ", file.st_ctim.tv_sec, ".",
                      file.st_ctim.tv_nsec);
    facts += ';';
  }
  return base::Checksum64(facts);
}

}  // namespace tholos::node
