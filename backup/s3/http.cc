#include "backup/s3/http.h"

#include <curl/curl.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <pugixml.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::backup {
namespace {

constexpr long kConnectSeconds = 5;
// While S3 completes a multipart upload, it sends only a blank now and then. No lower bound on the speed allows that.
constexpr std::chrono::seconds kSilenceMax(60);

struct Transfer {
  const HttpRequest& request;
  const std::atomic<bool>& stop;
  HttpAnswer answer = {};
  curl_off_t moved = 0;
  std::chrono::steady_clock::time_point moved_at = std::chrono::steady_clock::now();

  static size_t OnBody(char* bytes, size_t, size_t count, void* self) {
    Transfer& transfer = *static_cast<Transfer*>(self);
    if (transfer.answer.body.size() + count > transfer.request.answer_bytes_max) return 0;
    transfer.answer.body.append(bytes, count);
    return count;
  }
  static size_t OnHeader(char* bytes, size_t, size_t count, void* self) {
    const std::pair<absl::string_view, absl::string_view> line =
        absl::StrSplit(absl::string_view(bytes, count), absl::MaxSplits(':', 1));
    const std::string name = absl::AsciiStrToLower(line.first);
    const std::string value(absl::StripAsciiWhitespace(line.second));
    HttpAnswer& answer = static_cast<Transfer*>(self)->answer;
    if (name == "etag") answer.etag = value;
    if (name == "location") answer.location = value;
    if (name == "x-amz-bucket-region") answer.bucket_region = value;
    if (name == "x-amz-delete-marker") answer.has_left_delete_marker = value == "true";
    return count;
  }
  static int OnProgress(void* self, curl_off_t, curl_off_t received, curl_off_t, curl_off_t sent) {
    Transfer& transfer = *static_cast<Transfer*>(self);
    const auto now = std::chrono::steady_clock::now();
    if (std::exchange(transfer.moved, received + sent) != received + sent) transfer.moved_at = now;
    return transfer.stop || now > transfer.moved_at + kSilenceMax ? 1 : 0;
  }
};

absl::Status StatusOfCurl(CURLcode code, const Transfer& transfer) {
  const std::string& server = transfer.request.server;
  const std::string message = base::StrCat(server, " did not answer: ", curl_easy_strerror(code));
  switch (code) {
    case CURLE_ABORTED_BY_CALLBACK:
      return transfer.stop ? absl::CancelledError("the request to " + server + " was stopped")
                           : absl::UnavailableError(server + " did not answer for a minute");
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_URL_MALFORMAT:
      return absl::FailedPreconditionError("the address of " + server +
                                           " is not an http or https URL");
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
      return absl::FailedPreconditionError(base::StrCat(message, ". ",
                                                        transfer.request.authorities_variable,
                                                        " names a file of trusted authorities"));
    case CURLE_WRITE_ERROR:
      return absl::FailedPreconditionError(server + " sent more than was asked for");
    default:
      return absl::UnavailableError(message);
  }
}

}  // namespace

absl::StatusOr<HttpAnswer> PerformHttp(void* curl, const HttpRequest& request,
                                       const std::atomic<bool>& stop) {
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(nullptr, curl_slist_free_all);
  for (const auto& [name, value] : request.headers) {
    if (std::ranges::any_of(value, absl::ascii_iscntrl))
      return absl::FailedPreconditionError("the value for the header " + name +
                                           " has a line break or another control character");
    headers.reset(curl_slist_append(headers.release(), base::StrCat(name, ": ", value).c_str()));
  }
  curl_easy_reset(curl);
  if (request.method == "PUT" || request.method == "POST") {
    const char* body = request.body.empty() ? "" : &request.body.front();
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE,
                     static_cast<curl_off_t>(request.body.size()));
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body);
  }
  if (request.direct) curl_easy_setopt(curl, CURLOPT_PROXY, "");
  Transfer transfer{request, stop};
  curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  curl_easy_setopt(curl, CURLOPT_URL, request.url.c_str());
  curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  if (const std::string bundle = Variable({request.authorities_variable}); !bundle.empty())
    curl_easy_setopt(curl, CURLOPT_CAINFO, bundle.c_str());
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, 512L << 10);
  curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, 512L << 10);
  curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
  curl_easy_setopt(curl, CURLOPT_TIMEOUT, request.seconds_max);
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, &Transfer::OnBody);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &transfer);
  curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, &Transfer::OnHeader);
  curl_easy_setopt(curl, CURLOPT_HEADERDATA, &transfer);
  curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, &Transfer::OnProgress);
  curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &transfer);
  curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
  const CURLcode code = curl_easy_perform(curl);
  long http_status = 0;
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &http_status);
  curl_easy_reset(curl);
  if (code != CURLE_OK) return StatusOfCurl(code, transfer);
  transfer.answer.http_status = http_status;
  return std::move(transfer.answer);
}

absl::StatusOr<Endpoint> ParseEndpoint(std::string url, std::string_view variable) {
  if (!absl::StrContains(url, "://")) url = "https://" + url;
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parsed(curl_url(), curl_url_cleanup);
  const auto get = [&parsed](CURLUPart part) {
    char* text = nullptr;
    if (curl_url_get(parsed.get(), part, &text, CURLU_NO_DEFAULT_PORT) != CURLUE_OK)
      return std::string();
    const std::unique_ptr<char, decltype(&curl_free)> owned(text, curl_free);
    return std::string(text);
  };
  if (curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0) != CURLUE_OK ||
      !get(CURLUPART_SCHEME).starts_with("http"))
    return absl::FailedPreconditionError(base::StrCat(variable, " is not an http or https URL"));
  const std::string port = get(CURLUPART_PORT);
  return Endpoint{get(CURLUPART_SCHEME), get(CURLUPART_HOST), port.empty() ? "" : ":" + port,
                  std::string(absl::StripSuffix(get(CURLUPART_PATH), "/"))};
}

std::string Region() { return Variable({"AWS_REGION", "AWS_DEFAULT_REGION"}, "us-east-1"); }

std::string AmazonHost(std::string_view service, const std::string& region) {
  return base::StrCat(service, ".", region, ".amazonaws.com",
                      region.starts_with("cn-") ? ".cn" : "");
}

Endpoint Route::To(Endpoint configured) const {
  if (!redirected.has_value()) return configured;
  return {redirected->scheme, redirected->host, redirected->port, std::move(configured.path)};
}

absl::StatusOr<HttpAnswer> PerformFollowing(
    void* curl, absl::FunctionRef<absl::StatusOr<HttpRequest>(const Route&)> make_request,
    Route* route, const std::atomic<bool>& stop) {
  constexpr int kRedirectsMax = 4;
  for (int redirects = 0;; ++redirects) {
    THOLOS_ASSIGN_OR_RETURN(const HttpRequest request, make_request(*route));
    THOLOS_ASSIGN_OR_RETURN(HttpAnswer answer, PerformHttp(curl, request, stop));
    const std::string& region = answer.bucket_region;
    const bool is_elsewhere =
        (answer.http_status == 301 || answer.http_status == 400) && !region.empty() &&
        region != route->region &&
        region.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
    const bool is_redirect =
        (answer.http_status == 307 || answer.http_status == 308) && !answer.location.empty();
    if (!is_elsewhere && !is_redirect) return answer;
    if (redirects == kRedirectsMax)
      return absl::UnavailableError(request.server + " redirects in a circle");
    if (is_elsewhere) {
      *route = {.region = region};
      continue;
    }
    THOLOS_ASSIGN_OR_RETURN(const Endpoint next,
                            ParseEndpoint(answer.location, "a redirect of " + request.server));
    if (request.url.starts_with("https://") && next.scheme != "https")
      return absl::FailedPreconditionError(request.server + " redirects from https to http");
    route->redirected = next;
  }
}

// Throttling is 503 or 429, and for KMS 400. Vault answers 412 while a standby lags. Temporary credentials may be renewed in time.
bool MayPassAtServer(int64_t http_status, std::string_view code) {
  constexpr std::array<std::string_view, 7> kPassing = {
      "RequestTimeout", "OperationAborted",          "ExpiredToken",       "IncompleteBody",
      "BadDigest",      "XAmzContentSHA256Mismatch", "ThrottlingException"};
  return http_status >= 500 || http_status == 429 || http_status == 408 || http_status == 412 ||
         std::ranges::count(kPassing, code) > 0;
}

std::string Variable(std::initializer_list<const char*> names, std::string otherwise) {
  for (const char* name : names)
    if (const char* value = std::getenv(name); value != nullptr && *value != '\0') return value;
  return otherwise;
}

std::string Escaped(std::string_view text, bool is_path) {
  std::string escaped;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool plain = absl::ascii_isalnum(byte) || c == '-' || c == '_' || c == '.' || c == '~' ||
                       (is_path && c == '/');
    escaped += plain ? std::string(1, c) : absl::StrFormat("%%%02X", byte);
  }
  return escaped;
}

ServerError ParseServerError(const std::string& body,
                             std::initializer_list<std::string_view> secrets) {
  pugi::xml_document document;
  document.load_buffer(body.data(), body.size());
  pugi::xml_node error = document.child("Error");
  if (error.empty()) error = document.child("ErrorResponse").child("Error");
  std::string code = error.child_value("Code");
  std::erase_if(code, [](unsigned char c) { return !absl::ascii_isalnum(c) && c != '.'; });
  std::string message = document.document_element().empty() ? body : error.child_value("Message");
  for (const std::string_view secret : secrets) {
    if (!secret.empty())
      absl::StrReplaceAll(
          {{base::ToAbsl(secret), "***"}, {Escaped(secret, /*is_path=*/false), "***"}}, &message);
  }
  std::ranges::replace_if(message, [](unsigned char c) { return !absl::ascii_isprint(c); }, ' ');
  return {code.substr(0, 64), message.substr(0, 500)};
}

}  // namespace tholos::backup
