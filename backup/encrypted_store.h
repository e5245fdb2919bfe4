// Stores whose manifests, SSTables and shipped logs are encrypted and authenticated (docs/internals/format-encryption.md).
//
// Such an object is stored under its key and kEncryptedSuffix, so one location can also hold the plain objects of earlier backups, and a
// listing tells them apart. Callers see neither the suffix nor the larger size. Markers hold no data, and stay plain.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "backup/store.h"
#include "base/random.h"
#include "encryption/keyring.h"

namespace tholos::backup {

// It has no dot. Earlier releases then take such a manifest for a damaged one, and prune nothing.
inline constexpr std::string_view kEncryptedSuffix = "-enc";
// All parts of an encrypted upload but the last have a multiple of this size.
inline constexpr uint64_t kChunkPlainBytes = (64 << 10) - 64;

// A store that is opened with the result takes plain objects for damaged, because anybody could have written them.
std::string AuthenticatedLocation(std::string_view location);

// The master key that the name of an SSTable's object has.
std::optional<encryption::KeyId> KeyInName(std::string_view key);

class EncryptedStores final : public Stores {
 public:
  // The references outlive it. Without keys it writes plain objects, and refuses to read encrypted ones. `must_encrypt` is asked from
  // any thread, before each plain object with data.
  EncryptedStores(
      Stores& stores, base::Random& random, const encryption::Keyring& keyring,
      std::function<bool()> must_encrypt = [] { return false; })
      : stores_(stores),
        random_(random),
        keyring_(keyring),
        must_encrypt_(std::move(must_encrypt)) {}

  absl::StatusOr<std::unique_ptr<Store>> Open(const std::string& location,
                                              const std::atomic<bool>& stop) override;
  // The master keys of the objects that have been read.
  std::set<encryption::KeyId> keys_read() const;

 private:
  class Handle;

  Stores& stores_;
  base::Random& random_;
  const encryption::Keyring& keyring_;
  const std::function<bool()> must_encrypt_;
  mutable base::Mutex mutex_;
  std::set<encryption::KeyId> keys_read_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::backup
