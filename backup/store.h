// Store: where backups are kept, as objects under keys such as "data/7f3a.../12.sst".
//
// An object appears whole or not at all, is durable when its write returns OK, and is then seen by every
// read and listing. All calls are usable from every loop, and may be repeated.
//
// Errors name the object. kUnavailable may pass; kNotFound, kPermissionDenied and the others do not.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/clock.h"

namespace tholos::backup {

using base::Task;

struct StoredObject {
  std::string key;
  uint64_t bytes = 0;
  // An archived object is listed, but cannot be read. For some storage classes only a read can tell.
  enum class Archived : uint8_t { kNo, kYes, kPerhaps };
  Archived archived = Archived::kNo;
  bool encrypted = false;
};

// An object that is written in parts.
struct MultipartUpload {
  std::string key;
  std::string id;
  uint64_t bytes = 0;  // of the whole object. The caller sets it before the first part.
};

class Store {
 public:
  // S3's limits: a part has at least 5 MiB unless it is the last, and there are at most 10,000.
  static constexpr uint64_t kPartBytesMin = 5 << 20;
  static constexpr uint64_t kPartsMax = 10'000;

  virtual ~Store() = default;

  // The caller keeps the bytes until the task has ended.
  virtual Task<absl::Status> Put(std::string key, std::string_view bytes) = 0;
  // Returns fewer bytes only at the end of the object.
  virtual Task<absl::StatusOr<std::string>> Get(std::string key, uint64_t offset,
                                                uint64_t length) = 0;
  // All objects below a prefix that ends in '/', by key.
  virtual Task<absl::StatusOr<std::vector<StoredObject>>> List(std::string prefix) = 0;
  // OK if there is no such object.
  virtual Task<absl::Status> Remove(std::string key) = 0;
  // Also removes the versions that a bucket keeps of a removed object. Returns why some stay, or nothing.
  virtual Task<absl::StatusOr<std::string>> Erase(std::string key);

  virtual Task<absl::StatusOr<MultipartUpload>> BeginParts(std::string key) = 0;
  // Parts are numbered from 1. Returns the part's tag for FinishParts.
  virtual Task<absl::StatusOr<std::string>> PutPart(MultipartUpload upload, uint32_t number,
                                                    uint64_t offset, std::string_view bytes) = 0;
  virtual Task<absl::Status> FinishParts(MultipartUpload upload, std::vector<std::string> tags) = 0;
  virtual Task<absl::Status> AbortParts(MultipartUpload upload) = 0;
  // The unfinished uploads below a prefix, as far as they take space that List does not show.
  virtual Task<absl::StatusOr<std::vector<MultipartUpload>>> ListParts(std::string prefix) = 0;

  // The object's full name, for people.
  virtual std::string NameOf(std::string_view key) const = 0;

  // Whether the objects that it writes are encrypted (encrypted_store.h).
  enum class Encryption : uint8_t { kNoKey, kOn };
  virtual Encryption encryption() const { return Encryption::kNoKey; }
  // How the key of an SSTable's object ends. It names the master key, so that a backup reuses no object that needs an earlier one.
  virtual std::string SSTableSuffix() const { return ".sst"; }
};

// Opens the store at a location. Thread-safe.
class Stores {
 public:
  virtual ~Stores() = default;
  // Calls end soon with kCancelled once `stop` is set. It outlives the store.
  virtual absl::StatusOr<std::unique_ptr<Store>> Open(const std::string& location,
                                                      const std::atomic<bool>& stop) = 0;
};

// A location is an absolute directory or "s3://BUCKET[/PREFIX]". Returns it without trailing slashes. The
// error does not repeat the text, which may hold credentials.
absl::StatusOr<std::string> CheckLocation(std::string_view location);

// Opens a store that repeats each call after kUnavailable, with growing pauses, for up to `patience`.
absl::StatusOr<std::unique_ptr<Store>> OpenPatiently(Stores& stores, const std::string& location,
                                                     const std::atomic<bool>& stop,
                                                     absl::Duration patience);

// The object is missing or damaged, and trying again will not help.
bool IsDamage(const absl::Status& status);
// The object needs a master key that the store lacks, although it has others. That concerns only the backups with this key.
bool LacksItsKey(const Store& store, const absl::Status& status);

// A store from OpenPatiently refuses to Put more than GetWhole reads. It is S3's limit for one request.
inline constexpr uint64_t kWholeObjectBytesMax = uint64_t{5} << 30;
// Reads a whole object, in requests of `step_bytes`.
Task<absl::StatusOr<std::string>> GetWhole(Store& store, std::string key,
                                           uint64_t step_bytes = 256 << 20);

}  // namespace tholos::backup
