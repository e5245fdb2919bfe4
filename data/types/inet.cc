#include "data/types/inet.h"

#include <arpa/inet.h>

#include <charconv>
#include <cstdint>
#include <optional>

#include "absl/strings/str_join.h"
#include "base/check.h"
#include "base/strings.h"
#include "data/types/shown.h"

namespace tholos::data {
namespace {

// Four numbers of up to 255, in one to three digits. Cassandra reads "010" as 10, and inet_pton refuses it.
std::optional<std::string> ParseV4(std::string_view text) {
  std::string bytes;
  while (true) {
    const size_t dot = text.find('.');
    const std::string_view part = text.substr(0, dot);
    uint32_t number = 0;
    const auto [end, error] = std::from_chars(part.data(), part.data() + part.size(), number);
    if (part.empty() || part.size() > 3 || error != std::errc() ||
        end != part.data() + part.size() || number > 255) {
      return std::nullopt;
    }
    bytes.push_back(static_cast<char>(number));
    if (dot == std::string_view::npos) break;
    if (bytes.size() == 4) return std::nullopt;
    text.remove_prefix(dot + 1);
  }
  if (bytes.size() != 4) return std::nullopt;
  return bytes;
}

std::optional<std::string> ParseV6(std::string_view text) {
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  if (!text.ends_with('%')) text = text.substr(0, text.find('%'));
  std::string bytes(sizeof(in6_addr), '\0');
  if (text.contains('\0') || inet_pton(AF_INET6, std::string(text).c_str(), bytes.data()) != 1)
    return std::nullopt;
  return bytes;
}

bool IsMappedV4(std::string_view bytes) {
  return bytes.substr(0, 12) == std::string_view("\0\0\0\0\0\0\0\0\0\0\xFF\xFF", 12);
}

}  // namespace

absl::StatusOr<std::string> ParseInet(std::string_view text) {
  const bool v6 = text.find(':') != std::string_view::npos;
  std::optional<std::string> bytes = v6 ? ParseV6(text) : ParseV4(text);
  if (!bytes.has_value()) {
    return absl::InvalidArgumentError(
        base::StrCat("expected an IPv4 or IPv6 address, not ", Shown(text)));
  }
  if (bytes->size() == 16 && IsMappedV4(*bytes)) return bytes->substr(12);
  return *std::move(bytes);
}

std::string FormatInet(std::string_view bytes) {
  if (bytes.size() != 16)
    return absl::StrJoin(bytes, ".", [](std::string* out, char c) {
      base::StrAppend(out, int{static_cast<uint8_t>(c)});
    });
  char text[INET6_ADDRSTRLEN];
  THOLOS_CHECK(inet_ntop(AF_INET6, bytes.data(), text, sizeof text) != nullptr);
  return text;
}

}  // namespace tholos::data
