#include "encryption/cipher.h"

#include <openssl/evp.h>
#include <openssl/kdf.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <string>

#include "base/check.h"

namespace tholos::encryption {
namespace {

constexpr size_t kAesBlockBytes = 16;
using Iv = std::array<unsigned char, kAesBlockBytes>;

const unsigned char* Unsigned(const char* bytes) {
  return reinterpret_cast<const unsigned char*>(bytes);
}
unsigned char* Unsigned(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }

Iv LittleEndianIv(uint64_t number) {
  Iv iv = {};
  for (size_t i = 0; i < sizeof(number); ++i) iv[i] = static_cast<unsigned char>(number >> (8 * i));
  return iv;
}

// A thread keeps one for each mode, because OpenSSL takes longer to make a context than to encrypt a sector.
class CipherContext {
 public:
  explicit CipherContext(const EVP_CIPHER* cipher) {
    THOLOS_CHECK(EVP_CipherInit_ex(get(), cipher, nullptr, nullptr, nullptr, 1) == 1);
  }
  EVP_CIPHER_CTX* get() const { return context_.get(); }

  void Begin(const DerivedKey& key, Direction direction, const Iv& iv) {
    const bool is_set = has_key_ && direction == direction_ && key == key_;
    THOLOS_CHECK(EVP_CipherInit_ex(get(), nullptr, nullptr, is_set ? nullptr : key.data(),
                                   iv.data(), direction == Direction::kEncrypt ? 1 : 0) == 1);
    if (is_set) return;
    has_key_ = true;
    direction_ = direction;
    key_ = key;
  }
  // Without `out`, the input is associated data.
  void Update(std::string_view in, char* out) const {
    constexpr size_t kStepBytes = size_t{1} << 30;
    for (size_t at = 0; at < in.size(); at += kStepBytes) {
      const std::string_view step = in.substr(at, kStepBytes);
      int written = 0;
      THOLOS_CHECK(EVP_CipherUpdate(get(), out == nullptr ? nullptr : Unsigned(out + at), &written,
                                    Unsigned(&step.front()), static_cast<int>(step.size())) == 1);
    }
  }
  bool Finish() const {
    Iv unused = {};
    int written = 0;
    return EVP_CipherFinal_ex(get(), unused.data(), &written) == 1;
  }

 private:
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> context_{
      EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free};
  bool has_key_ = false;
  Direction direction_ = Direction::kEncrypt;
  DerivedKey key_ = {};
};

CipherContext& BeginChunk(const DerivedKey& key, Direction direction, uint64_t number,
                          std::string_view associated) {
  thread_local CipherContext context(EVP_aes_256_gcm());
  context.Begin(key, direction, LittleEndianIv(number));
  context.Update(associated, nullptr);
  return context;
}

}  // namespace

DerivedKey DeriveKey(std::string_view master_key, std::string_view salt, std::string_view purpose) {
  THOLOS_CHECK(master_key.size() == kKeyBytes && !salt.empty() && !purpose.empty());
  const std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)> context(
      EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr), EVP_PKEY_CTX_free);
  const auto set = [&context](auto setter, std::string_view bytes) {
    return setter(context.get(), Unsigned(&bytes.front()), static_cast<int>(bytes.size())) == 1;
  };
  DerivedKey key = {};
  size_t size = key.size();
  THOLOS_CHECK(context != nullptr && EVP_PKEY_derive_init(context.get()) == 1 &&
               EVP_PKEY_CTX_set_hkdf_md(context.get(), EVP_sha256()) == 1 &&
               set(EVP_PKEY_CTX_set1_hkdf_key, master_key) &&
               set(EVP_PKEY_CTX_set1_hkdf_salt, salt) &&
               set(EVP_PKEY_CTX_add1_hkdf_info, purpose) &&
               EVP_PKEY_derive(context.get(), key.data(), &size) == 1 && size == key.size())
      << "OpenSSL has no HKDF with SHA-256";
  return key;
}

void ApplyKeyStream(const DerivedKey& key, uint64_t offset, std::string_view in, char* out) {
  thread_local CipherContext context(EVP_aes_256_ctr());
  Iv counter = LittleEndianIv(offset / kAesBlockBytes);
  std::ranges::reverse(counter);
  context.Begin(key, Direction::kEncrypt, counter);
  std::array<char, kAesBlockBytes> skipped = {};
  context.Update({skipped.data(), offset % kAesBlockBytes}, skipped.data());
  context.Update(in, out);
}

void ApplyToSectors(const DerivedKey& key, Direction direction, uint64_t first_sector,
                    std::string_view in, char* out) {
  THOLOS_CHECK(in.size() % kCipherSectorBytes == 0);
  static constexpr std::array<char, kCipherSectorBytes> kZeros = {};
  thread_local CipherContext context(EVP_aes_256_xts());
  for (size_t at = 0; at < in.size(); at += kCipherSectorBytes) {
    const std::string_view sector = in.substr(at, kCipherSectorBytes);
    if (sector == std::string_view(kZeros.data(), kZeros.size())) {
      std::memset(out + at, 0, kCipherSectorBytes);
      continue;
    }
    context.Begin(key, direction, LittleEndianIv(first_sector + (at / kCipherSectorBytes)));
    context.Update(sector, out + at);
  }
}

void SealChunk(const DerivedKey& key, uint64_t number, std::string_view associated,
               std::string_view plain, char* out) {
  const CipherContext& context = BeginChunk(key, Direction::kEncrypt, number, associated);
  context.Update(plain, out);
  THOLOS_CHECK(context.Finish() && EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_GET_TAG,
                                                       kTagBytes, out + plain.size()) == 1);
}

bool OpenChunk(const DerivedKey& key, uint64_t number, std::string_view associated,
               std::string_view sealed, char* out) {
  THOLOS_CHECK(sealed.size() >= kTagBytes);
  std::string tag(sealed.substr(sealed.size() - kTagBytes));
  const CipherContext& context = BeginChunk(key, Direction::kDecrypt, number, associated);
  context.Update(sealed.substr(0, sealed.size() - kTagBytes), out);
  THOLOS_CHECK(EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag.data()) ==
               1);
  return context.Finish();
}

}  // namespace tholos::encryption
