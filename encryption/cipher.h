// The ciphers of stored data, all from OpenSSL. docs/internals/format-encryption.md says how they are used. Thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace tholos::encryption {

inline constexpr size_t kKeyBytes = 32;
inline constexpr size_t kCipherSectorBytes = 512;
inline constexpr size_t kTagBytes = 16;

// XTS takes all of it, and the other modes the first half.
using DerivedKey = std::array<unsigned char, 2 * kKeyBytes>;

// HKDF with SHA-256.
DerivedKey DeriveKey(std::string_view master_key, std::string_view salt, std::string_view purpose);

// AES-256-CTR, for bytes at `offset` of a stream. It encrypts and decrypts. `out` may be the input.
void ApplyKeyStream(const DerivedKey& key, uint64_t offset, std::string_view in, char* out);

// AES-256-XTS of whole sectors. A sector of zeros stays as it is in both directions. `out` may be the input.
enum class Direction : uint8_t { kDecrypt, kEncrypt };
void ApplyToSectors(const DerivedKey& key, Direction direction, uint64_t first_sector,
                    std::string_view in, char* out);

// AES-256-GCM. `out` gets the ciphertext and then the tag. REQUIRES: the key is used once with this number.
void SealChunk(const DerivedKey& key, uint64_t number, std::string_view associated,
               std::string_view plain, char* out);
// Returns false if the chunk or its associated data have been changed. `out` gets kTagBytes fewer than `sealed` has.
[[nodiscard]] bool OpenChunk(const DerivedKey& key, uint64_t number, std::string_view associated,
                             std::string_view sealed, char* out);

}  // namespace tholos::encryption
