#include "rpc/grpc_headers.h"

#include <charconv>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "base/strings.h"

namespace tholos::rpc {
namespace {

// A header's value must not begin or end with a space either.
std::string PercentEncode(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<uint8_t>(text[i]);
    const bool is_inner_space = byte == ' ' && i > 0 && i + 1 < text.size();
    if (is_inner_space || (byte > ' ' && byte < 0x7f && byte != '%')) {
      out.push_back(text[i]);
    } else {
      absl::StrAppendFormat(&out, "%%%02X", byte);
    }
  }
  return out;
}

std::string PercentDecode(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    uint8_t byte = 0;
    const bool is_escape =
        text.size() >= 3 && text[0] == '%' &&
        std::from_chars(text.begin() + 1, text.begin() + 3, byte, 16).ptr == text.begin() + 3;
    out.push_back(is_escape ? static_cast<char>(byte) : text[0]);
    text.remove_prefix(is_escape ? 3 : 1);
  }
  return out;
}

}  // namespace

void GrpcHeaders::Clear() {
  text_.clear();
  fields_.clear();
}

void GrpcHeaders::Add(std::string_view name, std::string_view value) {
  fields_.push_back({static_cast<uint32_t>(text_.size()), static_cast<uint32_t>(name.size()),
                     static_cast<uint32_t>(value.size())});
  text_.append(name).append(value);
}

std::optional<std::string_view> GrpcHeaders::Find(std::string_view name) const {
  for (const Field& field : fields_) {
    const char* const start = text_.data() + field.start;
    if (std::string_view(start, field.name_size) == name)
      return std::string_view(start + field.name_size, field.value_size);
  }
  return std::nullopt;
}

GrpcStatus GrpcStatus::Of(const absl::Status& status) {
  return {status.code(), std::string(status.message())};
}

std::vector<GrpcHeader> ToTrailers(const GrpcStatus& status) {
  std::vector<GrpcHeader> trailers = {{"grpc-status", base::StrCat(static_cast<int>(status.code))}};
  if (!status.message.empty()) trailers.push_back({"grpc-message", PercentEncode(status.message)});
  if (!status.details.empty())
    trailers.push_back({"grpc-status-details-bin", EncodeBinaryHeader(status.details)});
  return trailers;
}

absl::Status FromTrailers(const GrpcHeaders& trailers) {
  int code = 0;
  if (!absl::SimpleAtoi(base::ToAbsl(trailers.Get("grpc-status")), &code) || code < 0 ||
      code > static_cast<int>(absl::StatusCode::kUnauthenticated))
    return absl::UnavailableError("the peer ended the call without a status");
  return {static_cast<absl::StatusCode>(code), PercentDecode(trailers.Get("grpc-message"))};
}

std::optional<absl::Duration> ParseGrpcTimeout(std::string_view text) {
  uint32_t count = 0;
  if (text.size() < 2) return std::nullopt;
  const auto [end, error] = std::from_chars(text.begin(), text.end() - 1, count);
  if (error != std::errc() || end != text.end() - 1) return std::nullopt;
  switch (text.back()) {
    case 'H':
      return absl::Hours(count);
    case 'M':
      return absl::Minutes(count);
    case 'S':
      return absl::Seconds(count);
    case 'm':
      return absl::Milliseconds(count);
    case 'u':
      return absl::Microseconds(count);
    case 'n':
      return absl::Nanoseconds(count);
    default:
      return std::nullopt;
  }
}

std::string EncodeBinaryHeader(std::string_view bytes) {
  std::string text = absl::Base64Escape(base::ToAbsl(bytes));
  text.erase(text.find_last_not_of('=') + 1);
  return text;
}

std::optional<std::string> DecodeBinaryHeader(std::string_view text) {
  std::string bytes;
  if (!absl::Base64Unescape(base::ToAbsl(text), &bytes)) return std::nullopt;
  return bytes;
}

}  // namespace tholos::rpc
