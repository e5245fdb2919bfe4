#include "node/next_start.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "backup/s3/key_servers.h"
#include "base/annotate.h"
#include "base/checksum.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "node/door_options.h"

namespace tholos::node {

absl::StatusOr<NextStart> RehearseStart(const absl::StatusOr<Config>& config) {
  THOLOS_RETURN_IF_ERROR(config.status());
  std::vector<std::string> files = CertificateFiles(*config);
  if (!config->certificates.empty()) files.push_back(config->CertificateFile("node.key"));
  for (const std::string& path : files)
    if (access(path.c_str(), R_OK) != 0) return absl::ErrnoToStatus(errno, "cannot read " + path);
  NextStart next{.access = config->access()};
  if (config->master_key.empty()) return next;
  encryption::Keyring keyring;
  bool uses_vault = false;
  THOLOS_RETURN_IF_ERROR(base::Annotated(
      "master_key", backup::LoadKeyFile(config->master_key, &keyring, &uses_vault)));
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
