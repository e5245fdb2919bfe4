// Reads what Cassandra's serializers write: big-endian integers and vints (data/types/vint.h).
#pragma once

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "base/strings.h"
#include "data/types/vint.h"

namespace tholos::migrate {

// The first read past the end makes it fail, and all later reads return zero or nothing. A loop
// over a decoded count must therefore check ok().
class Cursor {
 public:
  explicit Cursor(std::string_view bytes) : rest_(bytes), size_(bytes.size()) {}

  std::string_view Raw(uint64_t size) {
    if (!ok_ || size > rest_.size()) {
      ok_ = false;
      return {};
    }
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return bytes;
  }
  template <typename Unsigned>
  Unsigned Fixed() {
    uint64_t value = 0;
    for (const char byte : Raw(sizeof(Unsigned))) value = value << 8 | static_cast<uint8_t>(byte);
    return static_cast<Unsigned>(value);
  }
  uint64_t Vint() {
    if (!ok_ || rest_.empty() || static_cast<uint8_t>(rest_[0]) < 0x80) return Fixed<uint8_t>();
    const auto value = data::TakeUnsignedVint(&rest_);
    ok_ = value.has_value();
    return value.value_or(0);
  }
  std::string_view WithVintLength() { return Raw(Vint()); }
  std::string_view WithShortLength() { return Raw(Fixed<uint16_t>()); }

  bool ok() const { return ok_; }
  size_t offset() const { return size_ - rest_.size(); }
  std::string_view rest() const { return rest_; }

 private:
  std::string_view rest_;
  size_t size_;
  bool ok_ = true;
};

inline absl::Status DamagedAt(std::string_view path, uint64_t offset, std::string_view what) {
  return absl::DataLossError(base::StrCat(path, ": offset ", offset, ": ", what));
}

}  // namespace tholos::migrate
