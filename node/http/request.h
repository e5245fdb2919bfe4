// Requests of HTTP/1.1 as this port takes them: a line, headers, and a body only in a POST to the console.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

namespace tholos::node::http {

inline constexpr size_t kRequestBytesMax = 8 << 10;
inline constexpr size_t kBodyBytesMax = 1 << 20;
inline constexpr std::string_view kQueryPath = "/console/query";

struct Request {
  // 0: a whole request was read; otherwise what to answer before the connection is closed.
  int error = 0;
  bool head = false;       // HEAD, or GET
  bool keep_alive = true;  // the connection may serve further requests
  std::string path;        // without the query
  size_t bytes = 0;        // of what was read; 0: it has not come whole yet
  bool post = false;
  std::map<std::string, std::string>
      headers;  // by lower-case name; repeated ones are joined with commas
  std::string body;

  std::string Header(const std::string& name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? "" : found->second;
  }
};

// What `received` begins with.
Request ReadRequest(std::string_view received);

}  // namespace tholos::node::http
