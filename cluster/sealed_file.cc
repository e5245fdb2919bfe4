#include "cluster/sealed_file.h"

#include <utility>

#include "base/annotate.h"
#include "base/seal.h"
#include "base/status_macros.h"

namespace tholos::cluster {

base::Task<absl::Status> WriteSealed(base::FileSystem& fs, SealedFile file, std::string body) {
  co_return co_await base::WriteFileAtomically(
      fs, file.path, base::Seal(file.magic, file.version, body), file.bytes_max);
}

base::Task<absl::StatusOr<std::optional<std::string>>> ReadSealed(base::FileSystem& fs,
                                                                  SealedFile file,
                                                                  uint32_t* version) {
  THOLOS_CO_ASSIGN_OR_RETURN(const bool exists, co_await fs.Exists(file.path));
  if (!exists) co_return std::nullopt;
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string bytes,
                             co_await base::ReadFile(fs, file.path, file.bytes_max));
  const auto opened = base::Unseal(bytes, file.magic, file.oldest_version, file.version);
  if (!opened.ok()) co_return base::Annotated(file.path, opened.status());
  if (version != nullptr) *version = opened->version;
  co_return std::optional<std::string>(opened->body);
}

}  // namespace tholos::cluster
