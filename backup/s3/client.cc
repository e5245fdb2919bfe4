#include "backup/s3/client.h"

#include <curl/curl.h>
#include <openssl/sha.h>

#include <array>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <mutex>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::backup {
namespace {

constexpr int kThreadsMax = 8;
constexpr long kConnectSeconds = 5;
constexpr long kSilenceSeconds = 60;

// The value of the first variable that is set.
std::string Variable(std::initializer_list<const char*> names, std::string otherwise = "") {
  for (const char* name : names)
    if (const char* value = std::getenv(name); value != nullptr && *value != '\0') return value;
  return otherwise;
}

struct Credentials {
  std::string key_id;
  std::string secret;
  std::string token;
};

Credentials ReadProfile(const std::string& path, const std::string& profile) {
  constexpr absl::string_view kByteOrderMark = "\xEF\xBB\xBF";
  std::map<std::string, std::string> values;
  std::ifstream file(path);
  bool inside = false;
  for (std::string text; std::getline(file, text);) {
    const absl::string_view line =
        absl::StripAsciiWhitespace(absl::StripPrefix(text, kByteOrderMark));
    if (absl::StartsWith(line, "[")) inside = line == "[" + profile + "]";
    const std::pair<std::string, std::string> entry = absl::StrSplit(line, absl::MaxSplits('=', 1));
    if (inside)
      values[absl::AsciiStrToLower(absl::StripAsciiWhitespace(entry.first))] =
          std::string(absl::StripAsciiWhitespace(entry.second));
  }
  return {values["aws_access_key_id"], values["aws_secret_access_key"],
          values["aws_session_token"]};
}

absl::StatusOr<Credentials> FindCredentials() {
  Credentials found{Variable({"AWS_ACCESS_KEY_ID"}), Variable({"AWS_SECRET_ACCESS_KEY"}),
                    Variable({"AWS_SESSION_TOKEN"})};
  const std::string path =
      Variable({"AWS_SHARED_CREDENTIALS_FILE"}, Variable({"HOME"}) + "/.aws/credentials");
  const std::string profile = Variable({"AWS_PROFILE"}, "default");
  if (found.key_id.empty()) found = ReadProfile(path, profile);
  if (!found.key_id.empty() && !found.secret.empty()) return found;
  return absl::PermissionDeniedError(base::StrCat(
      "there are no S3 credentials: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are not set, and ",
      path, " has no profile ", profile));
}

// Signature version 4 signs this form. libcurl 7.88 takes the URL as it is, so the query is sorted too.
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

std::string UrlOf(const S3Request& request, const std::string& region) {
  std::string url(absl::StripSuffix(Variable({"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}), "/"));
  // Amazon's certificates do not cover a bucket with dots as a host name.
  const bool as_host = url.empty() && !absl::StrContains(request.bucket, ".");
  if (url.empty())
    url = base::StrCat("https://", as_host ? request.bucket + "." : "", "s3.", region,
                       ".amazonaws.com");
  if (!absl::StrContains(url, "://")) url = "https://" + url;
  if (!as_host) base::StrAppend(&url, "/", request.bucket);
  if (as_host || !request.key.empty())
    base::StrAppend(&url, "/", Escaped(request.key, /*is_path=*/true));
  const char* separator = "?";
  for (const auto& [name, value] : request.query)
    base::StrAppend(&url, std::exchange(separator, "&"), name, "=",
                    Escaped(value, /*is_path=*/false));
  return url;
}

// TLS protects the body already.
std::string PayloadHash(const std::string& url, std::string_view body) {
  if (url.starts_with("https://")) return "UNSIGNED-PAYLOAD";
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash = {};
  SHA256(reinterpret_cast<const unsigned char*>(body.data()), body.size(), hash.data());
  return absl::BytesToHexString({reinterpret_cast<const char*>(hash.data()), hash.size()});
}

struct Transfer {
  const S3Request& request;
  const std::atomic<bool>& stop;
  S3Answer answer = {};

  static size_t OnBody(char* bytes, size_t, size_t count, void* self) {
    Transfer& transfer = *static_cast<Transfer*>(self);
    if (transfer.answer.body.size() + count > transfer.request.answer_bytes_max) return 0;
    transfer.answer.body.append(bytes, count);
    return count;
  }
  static size_t OnHeader(char* bytes, size_t, size_t count, void* self) {
    constexpr absl::string_view kName = "etag:";
    if (const absl::string_view line(bytes, count); absl::StartsWithIgnoreCase(line, kName))
      static_cast<Transfer*>(self)->answer.etag =
          std::string(absl::StripAsciiWhitespace(line.substr(kName.size())));
    return count;
  }
  static int OnProgress(void* self, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
    return static_cast<Transfer*>(self)->stop ? 1 : 0;
  }
};

absl::Status StatusOfCurl(CURLcode code) {
  const std::string message = base::StrCat("S3 did not answer: ", curl_easy_strerror(code));
  switch (code) {
    case CURLE_ABORTED_BY_CALLBACK:
      return absl::CancelledError("the request to S3 was stopped");
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_URL_MALFORMAT:
      return absl::FailedPreconditionError("AWS_ENDPOINT_URL is not an http or https URL");
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
      return absl::FailedPreconditionError(message +
                                           ". AWS_CA_BUNDLE names a file of trusted authorities");
    case CURLE_WRITE_ERROR:
      return absl::FailedPreconditionError("S3 sent more than was asked for");
    default:
      return absl::UnavailableError(message);
  }
}

absl::StatusOr<S3Answer> PerformOn(CURL* curl, const S3Request& request,
                                   const std::atomic<bool>& stop) {
  THOLOS_ASSIGN_OR_RETURN(const Credentials credentials, FindCredentials());
  const std::string region = Variable({"AWS_REGION", "AWS_DEFAULT_REGION"}, "us-east-1");
  const std::string url = UrlOf(request, region);
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(nullptr, curl_slist_free_all);
  const auto add_header = [&headers](const char* name, const std::string& value) {
    if (!value.empty())
      headers.reset(curl_slist_append(headers.release(), base::StrCat(name, ": ", value).c_str()));
  };
  add_header("x-amz-content-sha256", PayloadHash(url, request.body));
  add_header("x-amz-security-token", credentials.token);
  add_header("range", request.range);
  curl_easy_reset(curl);
  if (request.method == "PUT" || request.method == "POST") {
    add_header("content-type", "application/octet-stream");
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE,
                     static_cast<curl_off_t>(request.body.size()));
    curl_easy_setopt(
        curl, CURLOPT_POSTFIELDS,
        request.body.empty()
            ? ""
            : request.body
                  .data());  // NOLINT(bugprone-suspicious-stringview-data-usage): the size is given
  }
  Transfer transfer{request, stop};
  curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  curl_easy_setopt(curl, CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, base::StrCat("aws:amz:", region, ":s3").c_str());
  curl_easy_setopt(curl, CURLOPT_USERNAME, credentials.key_id.c_str());
  curl_easy_setopt(curl, CURLOPT_PASSWORD, credentials.secret.c_str());
  if (const std::string bundle = Variable({"AWS_CA_BUNDLE"}); !bundle.empty())
    curl_easy_setopt(curl, CURLOPT_CAINFO, bundle.c_str());
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, 512L << 10);
  curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, 512L << 10);
  curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, kSilenceSeconds);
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
  if (code != CURLE_OK) return StatusOfCurl(code);
  transfer.answer.http_status = http_status;
  return std::move(transfer.answer);
}

}  // namespace

S3Client::S3Client() : threads_(kThreadsMax) {}

S3Client::~S3Client() {
  threads_.Stop();
  const base::MutexLock lock(&mutex_);
  for (void* curl : idle_) curl_easy_cleanup(curl);
}

base::Task<absl::StatusOr<S3Answer>> S3Client::Send(S3Request request,
                                                    const std::atomic<bool>& stop) {
  co_return co_await threads_.Run([&] { return Perform(request, stop); });
}

absl::StatusOr<S3Answer> S3Client::Perform(const S3Request& request,
                                           const std::atomic<bool>& stop) {
  static std::once_flag initialized;
  std::call_once(initialized, [] { curl_global_init(CURL_GLOBAL_DEFAULT); });
  CURL* curl = nullptr;
  {
    const base::MutexLock lock(&mutex_);
    if (!idle_.empty()) {
      curl = idle_.back();
      idle_.pop_back();
    }
  }
  if (curl == nullptr) curl = curl_easy_init();
  if (curl == nullptr) return absl::UnavailableError("libcurl could not be started");
  absl::StatusOr<S3Answer> answer = PerformOn(curl, request, stop);
  const base::MutexLock lock(&mutex_);
  idle_.push_back(curl);
  return answer;
}

}  // namespace tholos::backup
