// Arbitrary bytes as HTTP requests and as the console's JSON. A request is the same however its bytes arrive.
#include <string>
#include <vector>

#include "base/check.h"
#include "node/http/console_access.h"
#include "node/http/query_json.h"

std::vector<std::string> FuzzSeeds() {
  const std::string json =
      R"({"query":"USE k","page_size":9,"tracing":true,"paging_state":"AA==","consistency":"one"})";
  return {
      json, "GET /console/?a HTTP/1.1\r\nHost: 127.0.0.1:9180\r\n\r\nHEAD / HTTP/1.0\r\n\r\n",
      "POST /console/query HTTP/1.1\r\nHost: [::1]\r\nOrigin: http://[::1]\r\nContent-Length: " +
          std::to_string(json.size()) + "\r\n\r\n" + json};
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace http = tholos::node::http;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  http::ParseConsoleQuery(bytes).IgnoreError();
  const http::Request request = http::ReadRequest(bytes);
  if (request.bytes == 0 || request.error != 0) return 0;
  THOLOS_CHECK(request.bytes <= size);
  THOLOS_CHECK(http::ReadRequest(bytes.substr(0, request.bytes)).body == request.body);
  THOLOS_CHECK(http::ReadRequest(bytes.substr(0, request.bytes - 1)).bytes == 0);
  const http::ConsoleAccess access{.requires_tls = true};
  THOLOS_CHECK(access.Refusal(request, {"10.0.0.1", true}).has_value());
  // The redirect repeats the Host header, which must not add a line to the response.
  const std::string headers = access.Refusal(request, {"127.0.0.1"}).value_or(http::Page()).headers;
  THOLOS_CHECK(headers.empty() || headers.find_first_of("\r\n") == headers.size() - 2);
  return 0;
}
