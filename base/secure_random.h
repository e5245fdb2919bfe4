// Passwords, salts, keys and tokens. A RandomStream must not make them, because a few of its numbers reveal all others.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>

#include "base/random.h"
#include "base/uuid.h"

namespace tholos::base {

inline std::string SecureBytes(Random& random, size_t count) {
  std::string bytes(count, '\0');
  random.FillSecurely(bytes);
  return bytes;
}

// Version 4 UUIDs, of which 16 share a system call. Confined to one thread.
class SecureUuids {
 public:
  explicit SecureUuids(Random& random) : random_(random) {}
  SecureUuids(const SecureUuids&) = delete;
  SecureUuids& operator=(const SecureUuids&) = delete;

  Uuid Next() {
    if (next_ == 0) random_.FillSecurely(buffer_);
    Uuid uuid;
    std::copy_n(buffer_.begin() + next_, uuid.bytes.size(), uuid.bytes.begin());
    next_ = (next_ + uuid.bytes.size()) % buffer_.size();
    uuid.bytes[6] = (uuid.bytes[6] & 0x0f) | 0x40;
    uuid.bytes[8] = (uuid.bytes[8] & 0x3f) | 0x80;
    return uuid;
  }

 private:
  Random& random_;
  std::array<char, 256> buffer_{};
  size_t next_ = 0;
};

}  // namespace tholos::base
