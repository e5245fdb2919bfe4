// One blocking HTTP request by libcurl, and the environment that configures it.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace tholos::backup {

struct HttpRequest {
  std::string server;  // its name in errors
  std::string method = "GET";
  std::string url;
  std::map<std::string, std::string> headers = {};  // in lower case
  std::string_view body = {};
  uint64_t answer_bytes_max = 1 << 20;
  bool direct = false;                                 // It bypasses any proxy.
  const char* authorities_variable = "AWS_CA_BUNDLE";  // It may name a file of trusted authorities.
  long seconds_max = 3600;
};

struct HttpAnswer {
  int64_t http_status = 0;
  std::string etag;
  std::string body;
  std::string location = {};  // of a redirect
  std::string bucket_region = {};
  bool has_left_delete_marker = false;
};

// `curl` is a libcurl handle. kUnavailable: there was no answer, or no byte moved for a minute. kCancelled: `stop` was set.
absl::StatusOr<HttpAnswer> PerformHttp(void* curl, const HttpRequest& request,
                                       const std::atomic<bool>& stop);

struct Endpoint {
  std::string scheme;
  std::string host;
  std::string port;  // with its colon, or empty
  std::string path;  // without a slash at its end
};
// The default scheme is https. The error names `variable`, and does not repeat the URL.
absl::StatusOr<Endpoint> ParseEndpoint(std::string url, std::string_view variable);
std::string Region();
// "s3.eu-west-1.amazonaws.com"
std::string AmazonHost(std::string_view service, const std::string& region = Region());

// S3, KMS and Vault share the policy below for redirects, throttling and server errors.
struct Route {
  std::string region = Region();
  std::optional<Endpoint> redirected = {};
  // `configured` with the server that a redirect has named.
  Endpoint To(Endpoint configured) const;
};
// Makes the request anew for each server or region that an answer names, and updates `route`. It never goes from https to http.
absl::StatusOr<HttpAnswer> PerformFollowing(
    void* curl, absl::FunctionRef<absl::StatusOr<HttpRequest>(const Route&)> make_request,
    Route* route, const std::atomic<bool>& stop);
// Whether the same request may succeed after a pause. `code` is the service's name for the error.
bool MayPassAtServer(int64_t http_status, std::string_view code);

// The value of the first variable that is set.
std::string Variable(std::initializer_list<const char*> names, std::string otherwise = "");
// Percent-encoding as signature version 4 demands it.
std::string Escaped(std::string_view text, bool is_path);

struct ServerError {
  std::string code;
  std::string message;  // one short line
};
// Reads the XML of an error of S3 or STS, or any other server's plain text, and takes the secrets out of it.
ServerError ParseServerError(const std::string& body,
                             std::initializer_list<std::string_view> secrets);

}  // namespace tholos::backup
