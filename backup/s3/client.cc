#include "backup/s3/client.h"

#include <curl/curl.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <array>
#include <mutex>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/time/clock.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::backup {
namespace {

constexpr int kThreadsMax = 8;
constexpr size_t kRegionsMax = 64;

// Empty if OpenSSL does not offer the algorithm, as with MD5 in FIPS mode.
std::string DigestOf(const EVP_MD* algorithm, std::string_view bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest = {};
  unsigned size = 0;
  if (EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, algorithm, nullptr) != 1)
    return "";
  return {digest.begin(), digest.begin() + size};
}

std::string Sha256Hex(std::string_view bytes) {
  return absl::BytesToHexString(DigestOf(EVP_sha256(), bytes));
}

std::string HmacOf(const std::string& key, const std::string& text) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest = {};
  unsigned size = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data(), &size);
  return {digest.begin(), digest.begin() + size};
}

absl::StatusOr<Endpoint> EndpointOf(const S3Request& request, const Route& route) {
  const std::string url = Variable({"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"});
  const std::string style = absl::AsciiStrToLower(Variable({"AWS_S3_ADDRESSING_STYLE"}, "auto"));
  if (style != "auto" && style != "path" && style != "virtual")
    return absl::FailedPreconditionError("AWS_S3_ADDRESSING_STYLE is auto, path or virtual");
  THOLOS_ASSIGN_OR_RETURN(
      Endpoint endpoint,
      ParseEndpoint(url.empty() ? AmazonHost("s3", route.region) : url, "AWS_ENDPOINT_URL"));
  // Amazon's certificates do not cover a bucket with dots as a host name.
  const bool as_host = style == "virtual" ||
                       (style == "auto" && url.empty() && !absl::StrContains(request.bucket, "."));
  if (as_host) endpoint.host = request.bucket + "." + endpoint.host;
  if (!as_host) base::StrAppend(&endpoint.path, "/", request.bucket);
  if (as_host || !request.key.empty())
    base::StrAppend(&endpoint.path, "/", Escaped(request.key, /*is_path=*/true));
  return route.To(std::move(endpoint));
}

absl::StatusOr<HttpRequest> SignedRequest(const S3Request& request, const Credentials& credentials,
                                          const Route& route) {
  THOLOS_ASSIGN_OR_RETURN(const Endpoint at, EndpointOf(request, route));
  std::string query;
  for (const auto& [name, value] : request.query)
    base::StrAppend(&query, query.empty() ? "" : "&", name, "=", Escaped(value, /*is_path=*/false));
  HttpRequest http{.server = "S3",
                   .method = request.method,
                   .url = base::StrCat(at.scheme, "://", at.host, at.port, at.path,
                                       query.empty() ? "" : "?", query),
                   .headers = {{"host", at.host + at.port}, {"range", request.range}},
                   .body = request.body,
                   .answer_bytes_max = request.answer_bytes_max};
  const bool writes = request.method == "PUT" || request.method == "POST";
  if (writes) http.headers["content-type"] = "application/octet-stream";
  // Object Lock requires a checksum, and all compatible servers know this one.
  if (request.method == "PUT")
    http.headers["content-md5"] = absl::Base64Escape(DigestOf(EVP_md5(), request.body));
  // Only the request that creates an object may name its encryption.
  if (writes && !request.query.contains("uploadId")) {
    const std::string key = Variable({"AWS_S3_SSE_KMS_KEY_ID"});
    http.headers["x-amz-server-side-encryption"] =
        Variable({"AWS_S3_SERVER_SIDE_ENCRYPTION"}, key.empty() ? "" : "aws:kms");
    http.headers["x-amz-server-side-encryption-aws-kms-key-id"] = key;
  }
  SignForAws(credentials, "s3", route.region, at.path, query, &http);
  return http;
}

absl::StatusOr<S3Answer> PerformOn(CURL* curl, CredentialSource& source, const S3Request& request,
                                   Route* route, const std::atomic<bool>& stop) {
  THOLOS_ASSIGN_OR_RETURN(const Credentials credentials, source.Get(curl, stop));
  std::string authorization;
  const auto sign = [&](const Route& now) {
    absl::StatusOr<HttpRequest> http = SignedRequest(request, credentials, now);
    if (http.ok()) authorization = http->headers.at("authorization");
    return http;
  };
  THOLOS_ASSIGN_OR_RETURN(HttpAnswer plain, PerformFollowing(curl, sign, route, stop));
  S3Answer answer{std::move(plain), {}};
  if (answer.http_status / 100 != 2 || request.method == "POST")
    answer.error = ParseServerError(
        answer.body, {authorization, credentials.token, credentials.secret, credentials.key_id});
  if (answer.error.code == "ExpiredToken") source.Forget();
  return answer;
}

}  // namespace

// Signature version 4. libcurl 7.88 can sign too, but it misorders headers of which one name begins with the other, as
// those of server-side encryption do.
void SignForAws(const Credentials& credentials, const std::string& service,
                const std::string& region, const std::string& path, const std::string& query,
                HttpRequest* request) {
  const std::string time = absl::FormatTime("%Y%m%dT%H%M%SZ", absl::Now(), absl::UTCTimeZone());
  // TLS protects the body already, but only S3 accepts that.
  const std::string payload = service == "s3" && request->url.starts_with("https://")
                                  ? "UNSIGNED-PAYLOAD"
                                  : Sha256Hex(request->body);
  request->headers["x-amz-date"] = time;
  request->headers["x-amz-content-sha256"] = payload;
  request->headers["x-amz-security-token"] = credentials.token;
  for (auto& [name, value] : request->headers) absl::RemoveExtraAsciiWhitespace(&value);
  std::erase_if(request->headers, [](const auto& header) { return header.second.empty(); });
  std::string canonical = base::StrCat(request->method, "\n", path, "\n", query, "\n");
  std::string names;
  for (const auto& [name, value] : request->headers) {
    base::StrAppend(&canonical, name, ":", value, "\n");
    base::StrAppend(&names, names.empty() ? "" : ";", name);
  }
  base::StrAppend(&canonical, "\n", names, "\n", payload);
  std::string key = "AWS4" + credentials.secret;
  std::string scope;
  for (const std::string& step :
       std::array<std::string, 4>{time.substr(0, 8), region, service, "aws4_request"}) {
    key = HmacOf(key, step);
    base::StrAppend(&scope, scope.empty() ? "" : "/", step);
  }
  const std::string signature = HmacOf(
      key, base::StrCat("AWS4-HMAC-SHA256\n", time, "\n", scope, "\n", Sha256Hex(canonical)));
  request->headers["authorization"] =
      base::StrCat("AWS4-HMAC-SHA256 Credential=", credentials.key_id, "/", scope,
                   ", SignedHeaders=", names, ", Signature=", absl::BytesToHexString(signature));
}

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
  Route route;
  {
    const base::MutexLock lock(&mutex_);
    if (const auto known = regions_.find(request.bucket); known != regions_.end())
      route.region = known->second;
    if (!idle_.empty()) {
      curl = idle_.back();
      idle_.pop_back();
    }
  }
  if (curl == nullptr) curl = curl_easy_init();
  if (curl == nullptr) return absl::UnavailableError("libcurl could not be started");
  absl::StatusOr<S3Answer> answer = PerformOn(curl, credentials_, request, &route, stop);
  const base::MutexLock lock(&mutex_);
  idle_.push_back(curl);
  if (regions_.size() >= kRegionsMax) regions_.clear();
  regions_[request.bucket] = route.region;
  return answer;
}

}  // namespace tholos::backup
