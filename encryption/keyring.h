// Keyring: the master keys that a process knows. Each file and each backup object has a key of its own, which is derived from one of them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "encryption/cipher.h"

namespace tholos::encryption {

// It is derived from the key, so a wrong key is a missing key. It is no secret.
using KeyId = uint64_t;
KeyId IdOfKey(std::string_view master_key);
// 16 hexadecimal digits.
std::string ShowKeyId(KeyId id);
std::optional<KeyId> ParseKeyId(std::string_view text);

// The key that this error of Keyring::Derive lacks, also if the error has been annotated since.
std::optional<KeyId> MissingKeyOf(const absl::Status& error);
inline bool IsMissingKey(const absl::Status& error) { return MissingKeyOf(error).has_value(); }

// Thread-safe.
class Keyring {
 public:
  // Takes the keys of the key file, in its order. Earlier ones stay usable, because files may need them.
  void Set(const std::vector<std::string>& master_keys);

  // The last key of the file. New data is encrypted with it.
  std::optional<KeyId> newest() const;
  // Those that the file has now.
  std::set<KeyId> listed() const;
  // All that it knows. The newest is last.
  std::vector<std::string> All() const;
  std::optional<std::string> Find(KeyId id) const;
  // kFailedPrecondition, and never kDataLoss: good data must not be taken for damaged. `what` is the file or the object.
  absl::StatusOr<DerivedKey> Derive(KeyId id, std::string_view salt, std::string_view purpose,
                                    std::string_view what) const;

 private:
  mutable base::Mutex mutex_;
  std::map<KeyId, std::string> keys_ ABSL_GUARDED_BY(mutex_);
  std::vector<KeyId> listed_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::encryption
