#include "node/http/request.h"

#include <charconv>
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "base/strings.h"

namespace tholos::node::http {
namespace {

Request Refused(int error) {
  Request request;
  request.error = error;
  request.keep_alive = false;
  request.bytes = 1;
  return request;
}

std::string_view CutLine(std::string_view* text) {
  const size_t end = text->find("\r\n");
  const std::string_view line = text->substr(0, end);
  text->remove_prefix(end + 2);
  return line;
}

// "GET /metrics?x=y HTTP/1.1"
Request ReadLine(std::string_view line) {
  const size_t first = line.find(' ');
  const size_t last = line.rfind(' ');
  if (first == std::string_view::npos || first == last) return Refused(400);
  const std::string_view method = line.substr(0, first);
  const std::string_view version = line.substr(last + 1);
  std::string_view target = line.substr(first + 1, last - first - 1);
  if (!version.starts_with("HTTP/1.")) return Refused(505);
  if (target.empty() || target.front() != '/') return Refused(400);
  Request request;
  request.post = method == "POST" && target == kQueryPath;
  if (method != "GET" && method != "HEAD" && !request.post) return Refused(405);
  request.head = method == "HEAD";
  request.keep_alive = version != "HTTP/1.0";
  request.path = std::string(target.substr(0, target.find('?')));
  return request;
}

}  // namespace

Request ReadRequest(std::string_view received) {
  const size_t end = received.find("\r\n\r\n");
  if (end == std::string_view::npos) {
    return received.size() > kRequestBytesMax + 3 ? Refused(431) : Request();
  }
  if (end > kRequestBytesMax) return Refused(431);
  std::string_view rest = received.substr(0, end + 2);
  Request request = ReadLine(CutLine(&rest));
  if (request.error != 0) return request;
  while (!rest.empty()) {
    const std::string_view header = CutLine(&rest);
    const size_t colon = header.find(':');
    if (colon == std::string_view::npos || colon == 0) return Refused(400);
    const auto name = base::ToAbsl(header.substr(0, colon));
    const auto value = absl::StripAsciiWhitespace(base::ToAbsl(header.substr(colon + 1)));
    if (absl::EqualsIgnoreCase(name, "connection")) {
      if (absl::EqualsIgnoreCase(value, "close")) request.keep_alive = false;
      if (absl::EqualsIgnoreCase(value, "keep-alive")) request.keep_alive = true;
    }
    const auto [field, is_new] = request.headers.try_emplace(absl::AsciiStrToLower(name));
    base::StrAppend(&field->second, is_new ? "" : ",", value);
  }
  size_t length = 0;
  if (request.headers.contains("content-length")) {
    const std::string& text = request.headers["content-length"];
    const auto [last, error] = std::from_chars(text.data(), text.data() + text.size(), length);
    if (error != std::errc() || last != text.data() + text.size()) return Refused(400);
  }
  if (length > (request.post ? kBodyBytesMax : 0) || request.headers.contains("transfer-encoding"))
    return Refused(413);
  if (received.size() < end + 4 + length) return Request();
  request.body = received.substr(end + 4, length);
  request.bytes = end + 4 + length;
  return request;
}

}  // namespace tholos::node::http
