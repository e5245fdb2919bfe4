#include "node/http/request.h"

#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>

#include "absl/strings/ascii.h"
#include "base/strings.h"

namespace tholos::node::http {
namespace {

namespace beast = boost::beast::http;

Request Refused(int error) {
  Request request;
  request.error = error;
  request.keep_alive = false;
  request.bytes = 1;
  return request;
}

int StatusCodeOf(const boost::beast::error_code& error) {
  if (error == beast::error::bad_version) return 505;
  return error == beast::error::body_limit ? 413 : 400;
}

}  // namespace

Request ReadRequest(std::string_view received) {
  const size_t end = received.find("\r\n\r\n");
  if (end == std::string_view::npos) {
    return received.size() > kRequestBytesMax + 3 ? Refused(431) : Request();
  }
  if (end > kRequestBytesMax) return Refused(431);
  beast::request_parser<beast::empty_body> parser;
  parser.header_limit(2 * kRequestBytesMax);
  parser.body_limit(kBodyBytesMax);
  boost::beast::error_code error;
  const size_t parsed = parser.put(boost::asio::buffer(received.data(), end + 4), error);
  if (error || parsed != end + 4 || !parser.is_header_done()) return Refused(StatusCodeOf(error));
  const auto& message = parser.get();
  const std::string target(message.target());
  if (!target.starts_with('/')) return Refused(400);
  Request request{.head = message.method() == beast::verb::head,
                  .keep_alive = parser.keep_alive(),
                  .path = target.substr(0, target.find('?')),
                  .post = message.method() == beast::verb::post && target == kQueryPath};
  if (message.method() != beast::verb::get && !request.head && !request.post) return Refused(405);
  for (const auto& header : message) {
    const auto [field, is_new] =
        request.headers.try_emplace(absl::AsciiStrToLower(std::string(header.name_string())));
    base::StrAppend(&field->second, is_new ? "" : ",", std::string(header.value()));
  }
  const uint64_t length = parser.content_length().value_or(0);
  if (length > (request.post ? kBodyBytesMax : 0) || request.headers.contains("transfer-encoding"))
    return Refused(413);
  if (request.Header("content-length").find(',') != std::string::npos) return Refused(400);
  if (received.size() < end + 4 + length) return Request();
  request.body = received.substr(end + 4, length);
  request.bytes = end + 4 + length;
  return request;
}

}  // namespace tholos::node::http
