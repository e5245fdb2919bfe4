// Finds credentials where the AWS tools do: in variables, in the credentials file, by web identity, or from the agent of
// a container platform. It never asks an instance metadata service. Errors never contain credentials.
#pragma once

#include <atomic>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/mutex.h"

namespace tholos::backup {

struct Credentials {
  std::string key_id;
  std::string secret;
  std::string token;
  absl::Time expires = absl::InfiniteFuture();
};

// Thread-safe. Its calls block.
class CredentialSource {
 public:
  // Variables and files are read each time. Temporary credentials are renewed before they expire.
  absl::StatusOr<Credentials> Get(void* curl, const std::atomic<bool>& stop);
  // The server has called the credentials expired.
  void Forget();

 private:
  base::Mutex mutex_;
  Credentials temporary_ ABSL_GUARDED_BY(mutex_) = {.expires = absl::InfinitePast()};
  absl::Time renew_at_ ABSL_GUARDED_BY(mutex_) = absl::InfinitePast();
};

}  // namespace tholos::backup
