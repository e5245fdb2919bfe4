#include "encryption/keyring.h"

#include <algorithm>
#include <charconv>

#include "base/strings.h"

namespace tholos::encryption {

constexpr char kMissingKeyPayload[] = "tholos/missing-key";

std::optional<KeyId> MissingKeyOf(const absl::Status& error) {
  const auto payload = error.GetPayload(kMissingKeyPayload);
  return payload.has_value() ? ParseKeyId(std::string(*payload)) : std::nullopt;
}

KeyId IdOfKey(std::string_view master_key) {
  const DerivedKey derived = DeriveKey(master_key, "tholos", "tholos key id");
  KeyId id = 0;
  for (size_t i = 0; i < sizeof(id); ++i) id = (id << 8) | derived[i];
  return id;
}

std::string ShowKeyId(KeyId id) { return base::StrCat(absl::Hex(id, absl::kZeroPad16)); }

std::optional<KeyId> ParseKeyId(std::string_view text) {
  if (text.size() != 2 * sizeof(KeyId)) return std::nullopt;
  KeyId id = 0;
  const char* const end = &text.back() + 1;
  return std::from_chars(&text.front(), end, id, 16).ptr == end ? std::optional(id) : std::nullopt;
}

void Keyring::Set(const std::vector<std::string>& master_keys) {
  const base::MutexLock lock(&mutex_);
  listed_.clear();
  for (const std::string& key : master_keys) keys_[listed_.emplace_back(IdOfKey(key))] = key;
}

std::optional<KeyId> Keyring::newest() const {
  const base::MutexLock lock(&mutex_);
  return listed_.empty() ? std::nullopt : std::optional(listed_.back());
}

std::set<KeyId> Keyring::listed() const {
  const base::MutexLock lock(&mutex_);
  return {listed_.begin(), listed_.end()};
}

std::vector<std::string> Keyring::All() const {
  const base::MutexLock lock(&mutex_);
  std::vector<std::string> keys;
  for (const auto& [id, key] : keys_)
    if (std::ranges::count(listed_, id) == 0) keys.push_back(key);
  for (const KeyId id : listed_) keys.push_back(keys_.at(id));
  return keys;
}

std::optional<std::string> Keyring::Find(KeyId id) const {
  const base::MutexLock lock(&mutex_);
  const auto key = keys_.find(id);
  return key == keys_.end() ? std::nullopt : std::optional(key->second);
}

absl::StatusOr<DerivedKey> Keyring::Derive(KeyId id, std::string_view salt,
                                           std::string_view purpose, std::string_view what) const {
  if (const std::optional<std::string> key = Find(id)) return DeriveKey(*key, salt, purpose);
  absl::Status missing = absl::FailedPreconditionError(
      base::StrCat(what, " is encrypted with the master key ", ShowKeyId(id),
                   newest().has_value() ? ", which is not in the key file"
                                        : ". The tool takes the key file with --master-key, and a "
                                          "node with the setting master_key"));
  missing.SetPayload(kMissingKeyPayload, absl::Cord(base::ToAbsl(ShowKeyId(id))));
  return missing;
}

}  // namespace tholos::encryption
