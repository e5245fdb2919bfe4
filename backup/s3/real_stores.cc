#include "backup/s3/real_stores.h"

#include "backup/directory_store.h"
#include "backup/s3/s3_store.h"
#include "base/real/outside_files.h"
#include "base/status_macros.h"

namespace tholos::backup {
namespace {

class RealStores final : public Stores {
 public:
  explicit RealStores(base::Random& random) : random_(random) {}

  absl::StatusOr<std::unique_ptr<Store>> Open(const std::string& location,
                                              const std::atomic<bool>& stop) override {
    THOLOS_ASSIGN_OR_RETURN(const std::string checked, CheckLocation(location));
    if (checked.starts_with('/'))
      return MakeDirectoryStore(
          base::MakeOutsideFiles({"the directory " + checked, {.stop = &stop}}), checked,
          random_.Stream("backup files"));
    return MakeS3Store(s3_, checked, stop);
  }

 private:
  base::Random& random_;
  S3Client s3_;
};

}  // namespace

std::unique_ptr<Stores> MakeRealStores(base::Random& random) {
  return std::make_unique<RealStores>(random);
}

}  // namespace tholos::backup
