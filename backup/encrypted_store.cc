// An object is a series of chunks of 64 KiB, of which the last may be shorter. Each can be read by itself:
//
//    0   8  magic "THOLCOB1"
//    8   8  id of the master key
//   16  16  salt, which is new for each request
//   32   8  bytes of the whole plain object
//   40   8  XXH3-64 of all before, which tells damage from a missing key
//   48      AES-GCM of the plain bytes, and the tag. It also covers the header, the chunk's number and the object's key.
#include "backup/encrypted_store.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/file_system.h"
#include "base/secure_random.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::backup {
namespace {

constexpr std::string_view kAuthenticatedPrefix = "authenticated:";
constexpr std::string_view kChunkMagic = "THOLCOB1";
constexpr std::string_view kChunkPurpose = "tholos object";
constexpr size_t kChunkHeaderBytes = 48;
constexpr size_t kChunkSaltBytes = 16;
constexpr uint64_t kChunkOverhead = kChunkHeaderBytes + encryption::kTagBytes;
constexpr uint64_t kChunkBytes = kChunkPlainBytes + kChunkOverhead;

uint64_t ChunksOf(uint64_t plain_bytes) {
  return plain_bytes == 0 ? 1 : ((plain_bytes - 1) / kChunkPlainBytes) + 1;
}

uint64_t PlainBytesOf(uint64_t stored) {
  return stored - std::min(stored, (stored + kChunkBytes - 1) / kChunkBytes * kChunkOverhead);
}

bool HoldsData(std::string_view key) {
  return !key.starts_with("pending/") && !key.ends_with("/stream") && !key.ends_with(".pruned");
}

std::string AssociatedData(std::string_view header, uint64_t chunk, std::string_view key) {
  std::string data(header);
  base::PutFixed64(&data, chunk);
  return data.append(key);
}

// The memory is aligned, so that a directory can write it past the page cache.
struct SealedBytes {
  std::unique_ptr<char[]> memory;
  std::string_view bytes;
};

}  // namespace

// The node that coordinates a backup chooses the key of its SSTables. Others may have another newest one during a rotation.
std::optional<encryption::KeyId> KeyInName(std::string_view key) {
  if (!key.ends_with(".sst")) return std::nullopt;
  key.remove_suffix(std::string_view(".sst").size());
  return encryption::ParseKeyId(key.substr(key.rfind('.') + 1));
}

class EncryptedStores::Handle final : public Store {
 public:
  Handle(EncryptedStores& all, std::unique_ptr<Store> inner, bool refuses_plain)
      : all_(all),
        inner_(std::move(inner)),
        refuses_plain_(refuses_plain),
        key_(all.keyring_.newest()),
        encrypts_(key_.has_value()) {}

  Encryption encryption() const override {
    return encrypts_ ? Encryption::kOn : Encryption::kNoKey;
  }

  std::string SSTableSuffix() const override {
    return encrypts_ ? base::StrCat(".", encryption::ShowKeyId(key_.value_or(0)), ".sst") : ".sst";
  }

  Task<absl::Status> Put(std::string key, std::string_view bytes) override {
    if (HoldsData(key)) THOLOS_CO_RETURN_IF_ERROR(CheckMayWrite());
    if (!encrypts_ || !HoldsData(key)) co_return co_await inner_->Put(std::move(key), bytes);
    THOLOS_CO_ASSIGN_OR_RETURN(const SealedBytes sealed,
                               co_await Seal(key, bytes.size(), 0, bytes));
    co_return co_await inner_->Put(Suffixed(key), sealed.bytes);
  }

  // A node with a key seldom reads plain objects, and one without seldom meets others.
  Task<absl::StatusOr<std::string>> Get(std::string key, uint64_t offset,
                                        uint64_t length) override {
    if (!HoldsData(key)) co_return co_await inner_->Get(std::move(key), offset, length);
    const bool expects_encrypted = key_.has_value();
    auto first = co_await GetOneKind(expects_encrypted, key, offset, length);
    if (!absl::IsNotFound(first.status())) co_return first;
    auto second = co_await GetOneKind(!expects_encrypted, key, offset, length);
    co_return absl::IsNotFound(second.status()) ? std::move(first) : std::move(second);
  }

  Task<absl::StatusOr<std::vector<StoredObject>>> List(std::string prefix) override {
    THOLOS_CO_ASSIGN_OR_RETURN(std::vector<StoredObject> objects,
                               co_await inner_->List(std::move(prefix)));
    for (StoredObject& object : objects) {
      if (!object.key.ends_with(kEncryptedSuffix)) continue;
      object.key.resize(object.key.size() - kEncryptedSuffix.size());
      object.bytes = PlainBytesOf(object.bytes);
      object.encrypted = true;
    }
    std::ranges::sort(objects, [](const StoredObject& a, const StoredObject& b) {
      return std::tie(a.key, b.encrypted) < std::tie(b.key, a.encrypted);
    });
    objects.erase(std::ranges::unique(objects, {}, &StoredObject::key).begin(), objects.end());
    co_return objects;
  }

  Task<absl::Status> Remove(std::string key) override {
    THOLOS_CO_RETURN_IF_ERROR(co_await inner_->Remove(key));
    if (!key_.has_value() || !HoldsData(key)) co_return absl::OkStatus();
    co_return co_await inner_->Remove(Suffixed(key));
  }

  Task<absl::StatusOr<std::string>> Erase(std::string key) override {
    THOLOS_CO_ASSIGN_OR_RETURN(const std::string left, co_await inner_->Erase(key));
    if (!key_.has_value() || !HoldsData(key)) co_return left;
    THOLOS_CO_ASSIGN_OR_RETURN(const std::string left_encrypted,
                               co_await inner_->Erase(Suffixed(key)));
    co_return left_encrypted.empty() ? left : left_encrypted;
  }

  Task<absl::StatusOr<MultipartUpload>> BeginParts(std::string key) override {
    return inner_->BeginParts(encrypts_ ? Suffixed(key) : std::move(key));
  }
  Task<absl::StatusOr<std::string>> PutPart(MultipartUpload upload, uint32_t number,
                                            uint64_t offset, std::string_view bytes) override {
    THOLOS_CO_RETURN_IF_ERROR(CheckMayWrite());
    if (!encrypts_) co_return co_await inner_->PutPart(std::move(upload), number, offset, bytes);
    const uint64_t end = offset + bytes.size();
    THOLOS_CHECK(offset % kChunkPlainBytes == 0 &&
                 (end == upload.bytes || (end < upload.bytes && end % kChunkPlainBytes == 0)));
    const uint64_t chunk = offset / kChunkPlainBytes;
    const std::string key = upload.key.substr(0, upload.key.size() - kEncryptedSuffix.size());
    THOLOS_CO_ASSIGN_OR_RETURN(const SealedBytes sealed,
                               co_await Seal(key, upload.bytes, chunk, bytes));
    co_return co_await inner_->PutPart(std::move(upload), number, chunk * kChunkBytes,
                                       sealed.bytes);
  }
  Task<absl::Status> FinishParts(MultipartUpload upload, std::vector<std::string> tags) override {
    return inner_->FinishParts(std::move(upload), std::move(tags));
  }
  Task<absl::Status> AbortParts(MultipartUpload upload) override {
    return inner_->AbortParts(std::move(upload));
  }
  Task<absl::StatusOr<std::vector<MultipartUpload>>> ListParts(std::string prefix) override {
    return inner_->ListParts(std::move(prefix));
  }
  std::string NameOf(std::string_view key) const override { return inner_->NameOf(key); }

 private:
  // What the chunks that one request has written share.
  struct ChunkKey {
    std::string header;
    encryption::DerivedKey key = {};
    uint64_t object_bytes = 0;
  };

  absl::Status CheckMayWrite() const {
    if (encrypts_ || !all_.must_encrypt_()) return absl::OkStatus();
    if (key_.has_value()) return absl::AbortedError("the cluster has just begun to encrypt");
    return absl::FailedPreconditionError(
        "the cluster encrypts its backups and logs, and this node lacks the setting master_key");
  }

  static std::string Suffixed(std::string_view key) { return base::StrCat(key, kEncryptedSuffix); }
  absl::Status Damaged(std::string_view key, std::string_view how) const {
    return absl::DataLossError(base::StrCat(NameOf(Suffixed(key)), " ", how));
  }
  absl::Status Forged(std::string_view key) const {
    return Damaged(key, "fails its authentication: it is damaged, or was changed or swapped");
  }

  Task<absl::StatusOr<SealedBytes>> Seal(std::string key, uint64_t object_bytes,
                                         uint64_t first_chunk, std::string_view plain) {
    const std::string salt = base::SecureBytes(all_.random_, kChunkSaltBytes);
    std::string header(kChunkMagic);
    const encryption::KeyId id = KeyInName(key).value_or(key_.value_or(0));
    base::PutFixed64(&header, id);
    header += salt;
    base::PutFixed64(&header, object_bytes);
    base::PutFixed64(&header, base::Checksum64(header));
    THOLOS_CO_ASSIGN_OR_RETURN(const encryption::DerivedKey derived,
                               all_.keyring_.Derive(id, salt, kChunkPurpose, NameOf(key)));
    const uint64_t chunks = ChunksOf(plain.size());
    const uint64_t bytes = plain.size() + (chunks * kChunkOverhead);
    auto memory = std::make_unique_for_overwrite<char[]>(bytes + base::File::kBlockBytes);
    char* const begin =
        memory.get() + (-reinterpret_cast<uintptr_t>(memory.get()) % base::File::kBlockBytes);
    for (uint64_t i = 0; i < chunks; ++i) {
      char* const chunk = begin + (i * kChunkBytes);
      header.copy(chunk, header.size());
      encryption::SealChunk(derived, first_chunk + i, AssociatedData(header, first_chunk + i, key),
                            plain.substr(i * kChunkPlainBytes, kChunkPlainBytes),
                            chunk + header.size());
      co_await base::YieldIfDue();
    }
    co_return SealedBytes{std::move(memory), {begin, bytes}};
  }

  Task<absl::StatusOr<std::string>> GetOneKind(bool encrypted, std::string key, uint64_t offset,
                                               uint64_t length) {
    if (encrypted) co_return co_await GetEncrypted(std::move(key), offset, length);
    auto plain = co_await inner_->Get(key, offset, length);
    if (!plain.ok() || !refuses_plain_) co_return plain;
    co_return absl::DataLossError(
        NameOf(key) +
        " is not encrypted. If it was written without a master key, add --allow-unencrypted");
  }

  // It asks for one byte more, to see whether something follows the last chunk.
  Task<absl::StatusOr<std::string>> GetEncrypted(std::string key, uint64_t offset,
                                                 uint64_t length) {
    const uint64_t first = offset / kChunkPlainBytes;
    const uint64_t skipped = offset % kChunkPlainBytes;
    const uint64_t end = first + ChunksOf(skipped + length);
    THOLOS_CO_ASSIGN_OR_RETURN(const std::string stored,
                               co_await inner_->Get(Suffixed(key), first * kChunkBytes,
                                                    ((end - first) * kChunkBytes) + 1));
    std::string plain;
    plain.reserve(stored.size());
    ChunkKey current;
    std::string_view rest = stored;
    for (uint64_t chunk = first; chunk < end; ++chunk) {
      THOLOS_CO_RETURN_IF_ERROR(TakeChunk(key, chunk, &current, &rest, &plain));
      if (chunk + 1 == ChunksOf(current.object_bytes)) {
        if (!rest.empty()) co_return Forged(key);
        break;
      }
      co_await base::YieldIfDue();
    }
    plain.erase(0, skipped);
    plain.resize(std::min<uint64_t>(plain.size(), length));
    co_return plain;
  }

  absl::Status TakeChunk(const std::string& key, uint64_t chunk, ChunkKey* current,
                         std::string_view* rest, std::string* plain) {
    if (rest->size() < kChunkOverhead) return Damaged(key, "is cut short");
    const std::string_view header = rest->substr(0, kChunkHeaderBytes);
    if (header != current->header) {
      THOLOS_ASSIGN_OR_RETURN(ChunkKey next, KeyOf(key, std::string(header)));
      if (!current->header.empty() && next.object_bytes != current->object_bytes)
        return Forged(key);
      *current = std::move(next);
    }
    if (chunk >= ChunksOf(current->object_bytes)) return Forged(key);
    const uint64_t bytes =
        std::min(kChunkPlainBytes, current->object_bytes - (chunk * kChunkPlainBytes));
    if (rest->size() < bytes + kChunkOverhead) return Damaged(key, "is cut short");
    plain->resize(plain->size() + bytes);
    if (!encryption::OpenChunk(current->key, chunk, AssociatedData(header, chunk, key),
                               rest->substr(kChunkHeaderBytes, bytes + encryption::kTagBytes),
                               &(*plain)[plain->size() - bytes]))
      return Forged(key);
    rest->remove_prefix(bytes + kChunkOverhead);
    return absl::OkStatus();
  }

  absl::StatusOr<ChunkKey> KeyOf(const std::string& key, std::string header) {
    if (base::LoadFixed64(&header[40]) != base::Checksum64(std::string_view(header).substr(0, 40)))
      return Forged(key);
    if (!header.starts_with(kChunkMagic))
      return absl::FailedPreconditionError(NameOf(Suffixed(key)) +
                                           " was encrypted by a later release");
    const encryption::KeyId id = base::LoadFixed64(&header[8]);
    THOLOS_ASSIGN_OR_RETURN(const encryption::DerivedKey derived,
                            all_.keyring_.Derive(id, header.substr(16, kChunkSaltBytes),
                                                 kChunkPurpose, NameOf(Suffixed(key))));
    const uint64_t object_bytes = base::LoadFixed64(&header[32]);
    const base::MutexLock lock(&all_.mutex_);
    all_.keys_read_.insert(id);
    return ChunkKey{std::move(header), derived, object_bytes};
  }

  EncryptedStores& all_;
  const std::unique_ptr<Store> inner_;
  const bool refuses_plain_;
  const std::optional<encryption::KeyId> key_;
  const bool encrypts_;
};

std::string AuthenticatedLocation(std::string_view location) {
  return base::StrCat(kAuthenticatedPrefix, location);
}

absl::StatusOr<std::unique_ptr<Store>> EncryptedStores::Open(const std::string& location,
                                                             const std::atomic<bool>& stop) {
  const bool refuses_plain = location.starts_with(kAuthenticatedPrefix);
  THOLOS_ASSIGN_OR_RETURN(
      std::unique_ptr<Store> inner,
      stores_.Open(location.substr(refuses_plain ? kAuthenticatedPrefix.size() : 0), stop));
  return std::make_unique<Handle>(*this, std::move(inner), refuses_plain);
}

std::set<encryption::KeyId> EncryptedStores::keys_read() const {
  const base::MutexLock lock(&mutex_);
  return keys_read_;
}

}  // namespace tholos::backup
