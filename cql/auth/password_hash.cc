#include "cql/auth/password_hash.h"

#include <crypt.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <memory>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/check.h"
#include "base/hex.h"
#include "base/strings.h"

namespace tholos::cql::auth {
namespace {

constexpr size_t kHashBytes = 32;
constexpr size_t kSaltBytesMax = 64;
constexpr uint64_t kMemoryMax = 80u << 20;  // scrypt's 128 * N * r and a little more

struct ScryptParameters {
  int log_n = 14;
  int r = 8;
  int p = 1;
};

bool Acceptable(const ScryptParameters& parameters) {
  return parameters.log_n >= 1 && parameters.log_n <= 16 && parameters.r >= 1 &&
         parameters.r <= 8 && parameters.p >= 1 && parameters.p <= 4;
}

std::string Scrypt(std::string_view password, std::string_view salt,
                   const ScryptParameters& parameters) {
  std::string hash(kHashBytes, '\0');
  const int done = EVP_PBE_scrypt(
      password.data(), password.size(), reinterpret_cast<const unsigned char*>(salt.data()),
      salt.size(), uint64_t{1} << parameters.log_n, static_cast<uint64_t>(parameters.r),
      static_cast<uint64_t>(parameters.p), kMemoryMax,
      reinterpret_cast<unsigned char*>(hash.data()), hash.size());
  THOLOS_CHECK(done == 1) << "scrypt";
  return hash;
}

struct StoredHash {
  ScryptParameters parameters;
  std::string salt;
  std::string hash;
};

bool IsHex(std::string_view text) {
  return text.size() % 2 == 0 && std::ranges::all_of(text, absl::ascii_isxdigit);
}

absl::StatusOr<StoredHash> ParseScrypt(std::string_view stored) {
  const std::vector<std::string> parts = absl::StrSplit(base::ToAbsl(stored), '$');
  ScryptParameters parameters;
  if (parts.size() != 6 || parts[0] != "scrypt" || !absl::SimpleAtoi(parts[1], &parameters.log_n) ||
      !absl::SimpleAtoi(parts[2], &parameters.r) || !absl::SimpleAtoi(parts[3], &parameters.p) ||
      !Acceptable(parameters) || parts[4].size() > 2 * kSaltBytesMax || !IsHex(parts[4]) ||
      parts[5].size() != 2 * kHashBytes || !IsHex(parts[5])) {
    return absl::DataLossError("a stored password hash is malformed");
  }
  return StoredHash{parameters, base::BytesOfHex(parts[4]), base::BytesOfHex(parts[5])};
}

// $2a$10$ and 53 characters of ./A-Za-z0-9: the logarithm of the rounds, salt and hash.
bool IsBcrypt(std::string_view stored) {
  constexpr size_t kBytes = 60;
  constexpr int kRoundsMax = 16;  // some seconds for a guess
  int rounds = 0;
  return stored.size() == kBytes && stored.starts_with("$2") &&
         (stored[2] == 'a' || stored[2] == 'b' || stored[2] == 'y') && stored[3] == '$' &&
         stored[6] == '$' && absl::SimpleAtoi(base::ToAbsl(stored.substr(4, 2)), &rounds) &&
         rounds >= 4 && rounds <= kRoundsMax && std::ranges::all_of(stored.substr(7), [](char c) {
           return absl::ascii_isalnum(c) || c == '.' || c == '/';
         });
}

// $5$ or $6$, optionally rounds=N$, then salt$hash: the SHA-256 and SHA-512 schemes of crypt(3).
bool IsShaCrypt(std::string_view stored) {
  constexpr int kRoundsMin = 1000;
  constexpr int kRoundsMax = 1'000'000;  // about a second for a guess
  constexpr size_t kSaltMax = 16;
  std::vector<std::string> parts = absl::StrSplit(base::ToAbsl(stored), '$');
  if (parts.size() == 5) {
    int rounds = 0;
    if (!absl::SimpleAtoi(absl::StripPrefix(parts[2], "rounds="), &rounds) || rounds < kRoundsMin ||
        rounds > kRoundsMax || parts[2] != base::StrCat("rounds=", rounds)) {
      return false;
    }
    parts.erase(parts.begin() + 2);
  }
  const auto is_digit = [](char c) { return absl::ascii_isalnum(c) || c == '.' || c == '/'; };
  return parts.size() == 4 && parts[0].empty() && (parts[1] == "5" || parts[1] == "6") &&
         parts[2].size() <= kSaltMax && parts[3].size() == (parts[1] == "5" ? 43 : 86) &&
         std::ranges::all_of(parts[2] + parts[3], is_digit);
}

bool IsCrypt(std::string_view stored) { return IsBcrypt(stored) || IsShaCrypt(stored); }

bool MatchesCrypt(const std::string& password, const std::string& stored) {
  if (password.find('\0') != std::string::npos) return false;  // it would end there
  const auto data = std::make_unique<crypt_data>();            // 32 KiB
  const char* hash = crypt_r(password.c_str(), stored.c_str(), data.get());
  return hash != nullptr && std::string_view(hash).size() == stored.size() &&
         CRYPTO_memcmp(hash, stored.data(), stored.size()) == 0;
}

std::string Hex(std::string_view bytes) { return absl::BytesToHexString(base::ToAbsl(bytes)); }

}  // namespace

std::string HashPassword(std::string_view password, std::string_view salt) {
  const ScryptParameters parameters;
  return base::StrCat("scrypt$", parameters.log_n, "$", parameters.r, "$", parameters.p, "$",
                      Hex(salt), "$", Hex(Scrypt(password, salt, parameters)));
}

absl::Status CheckPasswordHash(std::string_view stored) {
  return IsCrypt(stored) ? absl::OkStatus() : ParseScrypt(stored).status();
}

absl::StatusOr<bool> VerifyPassword(std::string_view password, std::string_view stored) {
  if (IsCrypt(stored)) return MatchesCrypt(std::string(password), std::string(stored));
  const absl::StatusOr<StoredHash> known = ParseScrypt(stored);
  if (!known.ok()) return known.status();
  const std::string hash = Scrypt(password, known->salt, known->parameters);
  return CRYPTO_memcmp(hash.data(), known->hash.data(), hash.size()) == 0;
}

std::string PasswordDigest(std::string_view key, std::string_view password) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned int length = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(password.data()), password.size(), digest, &length);
  return std::string(reinterpret_cast<const char*>(digest), length);
}

}  // namespace tholos::cql::auth
