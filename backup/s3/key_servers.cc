#include "backup/s3/key_servers.h"

#include <curl/curl.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <fstream>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "backup/s3/client.h"
#include "base/backoff.h"
#include "base/needs_operator.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::backup {
namespace {

constexpr std::string_view kVaultSource = "vault:";
constexpr std::string_view kKmsSource = "kms:";
constexpr long kKeyServerSeconds = 20;
constexpr absl::Duration kKeyServerPatience = absl::Seconds(3);
constexpr absl::Duration kTokenNotice = absl::Hours(7 * 24);

// Such a text needs no escaping in a URL's path or in JSON, and is one word of the key file.
bool IsPlainWord(std::string_view text, std::string_view signs) {
  return !text.empty() && std::ranges::all_of(text, [signs](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           signs.find(c) != std::string_view::npos;
  });
}

// JSON is YAML. Returns an empty text if there is no such member.
std::string JsonMember(const std::string& json, const std::vector<std::string>& path) {
  try {
    YAML::Node node = YAML::Load(json);
    for (const std::string& name : path) node.reset(node[name]);
    return (node.IsSequence() ? node[0] : node).as<std::string>();
  } catch (const YAML::Exception&) {
    return "";
  }
}

// Returns part `index` of "arn:PARTITION:kms:REGION:ACCOUNT:RESOURCE", or nothing if `key` is no ARN.
std::string PartOfArn(const std::string& key, size_t index) {
  const std::vector<std::string> parts = absl::StrSplit(key, absl::MaxSplits(':', 5));
  return parts.size() == 6 && parts[0] == "arn" ? parts[index] : "";
}

int64_t NumberIn(const std::string& json, const std::vector<std::string>& path) {
  int64_t number = 0;
  return absl::SimpleAtoi(JsonMember(json, path), &number) ? number : 0;
}

class KeyServer {
 public:
  KeyServer() {
    curl_global_init(CURL_GLOBAL_DEFAULT);
    curl_.reset(curl_easy_init());
  }

  // Both texts are Base64, but for Vault's ciphertext. A key of KMS in `source` becomes an ARN, which names its region.
  absl::StatusOr<std::string> Call(std::string* source, bool encrypts, const std::string& text) {
    if (!IsPlainWord(text, "+/=:")) return absl::InvalidArgumentError("its data is damaged");
    if (source->starts_with(kVaultSource))
      return CallTransit(source->substr(kVaultSource.size()), encrypts, text);
    if (source->starts_with(kKmsSource)) return CallKms(source, encrypts, text);
    return absl::InvalidArgumentError("its source is none of plain, vault:MOUNT/NAME and kms:KEY");
  }

  TokenLife RenewToken() {
    const std::string token = CallVault("GET", "auth/token/lookup-self", "", "").value_or("");
    const auto seconds = [&token](const char* name) {
      return absl::Seconds(NumberIn(token, {"data", name}));
    };
    absl::Duration left = seconds("ttl");
    if (left <= absl::ZeroDuration()) return {};
    const absl::Duration full =
        seconds("period") > absl::ZeroDuration() ? seconds("period") : seconds("creation_ttl");
    bool was_renewed = false;
    if (JsonMember(token, {"data", "renewable"}) == "true") {
      const std::string renewed = CallVault("POST", "auth/token/renew-self", "{}", "").value_or("");
      const absl::Duration lease = absl::Seconds(NumberIn(renewed, {"auth", "lease_duration"}));
      was_renewed = lease > absl::ZeroDuration() && lease >= full;
      left = std::max(left, lease);
    }
    absl::Time end = was_renewed ? absl::InfiniteFuture() : absl::Now() + left;
    if (seconds("explicit_max_ttl") > absl::ZeroDuration())
      end =
          std::min(end, absl::UnixEpoch() + seconds("creation_time") + seconds("explicit_max_ttl"));
    // Vault's agent replaces the token in its file when two thirds of its time are over.
    const absl::Duration notice =
        Variable({"VAULT_TOKEN"}).empty() ? std::min(kTokenNotice, full / 5) : kTokenNotice;
    TokenLife life{.renew_in = left / 3, .warning = ""};
    if (end < absl::Now() + notice)
      life.warning = absl::FormatTime(
          "Vault's token ends at %Y-%m-%dT%H:%M:%SZ, and the node cannot start after that", end,
          absl::UTCTimeZone());
    return life;
  }

 private:
  // Vault's agent renews the file, so it is read each time.
  static absl::StatusOr<std::string> VaultToken() {
    std::string token = Variable({"VAULT_TOKEN"});
    if (token.empty())
      std::ifstream(Variable({"VAULT_TOKEN_FILE"}, Variable({"HOME"}) + "/.vault-token")) >> token;
    if (!token.empty()) return token;
    return absl::FailedPreconditionError(
        "Vault needs a token: set VAULT_TOKEN, or VAULT_TOKEN_FILE to a file that has one");
  }

  static absl::StatusOr<std::string> KeyIn(const std::string& json,
                                           const std::vector<std::string>& member) {
    std::string value = JsonMember(json, member);
    if (IsPlainWord(value, "+/=:")) return value;
    return absl::FailedPreconditionError("the answer of the key server has no key");
  }

  absl::StatusOr<std::string> CallTransit(const std::string& key, bool encrypts,
                                          const std::string& text) {
    const size_t slash = key.rfind('/');
    if (!IsPlainWord(key, "-_./") || slash == std::string::npos || key.starts_with('/') ||
        key.ends_with('/') || key.find("..") != std::string::npos)
      return absl::InvalidArgumentError("a key of Vault is MOUNT/NAME, such as transit/tholos");
    THOLOS_ASSIGN_OR_RETURN(
        const std::string answer,
        CallVault("POST",
                  base::StrCat(key.substr(0, slash), encrypts ? "/encrypt" : "/decrypt",
                               key.substr(slash)),
                  base::StrCat("{\"", encrypts ? "plaintext" : "ciphertext", "\":\"", text, "\"}"),
                  text));
    return KeyIn(answer, {"data", encrypts ? "ciphertext" : "plaintext"});
  }

  // `secret` is in the body, and must not be in an error.
  absl::StatusOr<std::string> CallVault(const std::string& method, const std::string& path,
                                        const std::string& body, const std::string& secret) {
    if (Variable({"VAULT_ADDR"}).empty())
      return base::ForOperator(
          absl::FailedPreconditionError("set VAULT_ADDR to the address of Vault"));
    THOLOS_ASSIGN_OR_RETURN(const Endpoint configured,
                            ParseEndpoint(Variable({"VAULT_ADDR"}), "VAULT_ADDR"));
    THOLOS_ASSIGN_OR_RETURN(const std::string token, VaultToken());
    const auto make = [&](const Route& route) {
      const Endpoint at = route.To(configured);
      HttpRequest request{
          .server = base::StrCat("Vault at ", at.host, at.port),
          .method = method,
          .url = base::StrCat(at.scheme, "://", at.host, at.port, at.path, "/v1/", path),
          .headers = {{"content-type", "application/json"}, {"x-vault-token", token}},
          .body = body,
          .authorities_variable = "VAULT_CACERT"};
      if (const std::string space = Variable({"VAULT_NAMESPACE"}); !space.empty())
        request.headers["x-vault-namespace"] = space;
      return request;
    };
    return Perform(make, Region(), token, secret);
  }

  absl::StatusOr<std::string> CallKms(std::string* source, bool encrypts, const std::string& text) {
    const std::string key = source->substr(kKmsSource.size());
    if (!IsPlainWord(key, "-_/:"))
      return absl::InvalidArgumentError("a key of KMS is its id, its ARN, or alias/NAME");
    const std::string region = PartOfArn(key, 3).empty() ? Region() : PartOfArn(key, 3);
    THOLOS_ASSIGN_OR_RETURN(const Endpoint configured,
                            ParseEndpoint(Variable({"AWS_ENDPOINT_URL_KMS", "AWS_ENDPOINT_URL"},
                                                   AmazonHost("kms", region)),
                                          "AWS_ENDPOINT_URL_KMS"));
    THOLOS_ASSIGN_OR_RETURN(const Credentials credentials,
                            CredentialSource().Get(curl_.get(), never_));
    // The ciphertext names its key, so an alias may have moved to another one since.
    const std::string body =
        encrypts ? base::StrCat(R"({"KeyId":")", key, R"(","Plaintext":")", text, "\"}")
                 : base::StrCat(R"({"CiphertextBlob":")", text, "\"}");
    const auto make = [&](const Route& route) {
      const Endpoint at = route.To(configured);
      HttpRequest request{
          .server = base::StrCat("KMS at ", at.host, at.port),
          .method = "POST",
          .url = base::StrCat(at.scheme, "://", at.host, at.port, at.path, "/"),
          .headers = {{"host", at.host + at.port},
                      {"content-type", "application/x-amz-json-1.1"},
                      {"x-amz-target", encrypts ? "TrentService.Encrypt" : "TrentService.Decrypt"}},
          .body = body};
      SignForAws(credentials, "kms", route.region, at.path + "/", "", &request);
      return request;
    };
    THOLOS_ASSIGN_OR_RETURN(const std::string answer,
                            Perform(make, region, credentials.token, text, credentials.secret));
    const std::string arn = JsonMember(answer, {"KeyId"});
    if (PartOfArn(key, 3).empty() && !PartOfArn(arn, 3).empty() && IsPlainWord(arn, "-_/:"))
      *source = base::StrCat(
          kKmsSource, key.starts_with("alias/") ? arn.substr(0, arn.rfind(':') + 1) + key : arn);
    return KeyIn(answer, {encrypts ? "CiphertextBlob" : "Plaintext"});
  }

  // Returns the body of the answer. What may pass is tried again for some seconds. No error has one of the three secrets.
  absl::StatusOr<std::string> Perform(absl::FunctionRef<HttpRequest(const Route&)> make,
                                      const std::string& region, std::string_view token,
                                      std::string_view text, std::string_view secret = "") {
    if (curl_ == nullptr) return absl::UnavailableError("libcurl could not be started");
    const absl::Time give_up = absl::Now() + kKeyServerPatience;
    HttpRequest last;
    const auto make_last = [&](const Route& route) -> absl::StatusOr<HttpRequest> {
      last = make(route);
      last.seconds_max = kKeyServerSeconds;
      return last;
    };
    for (int failures = 1;; ++failures) {
      Route route{.region = region};
      const auto answer = PerformFollowing(curl_.get(), make_last, &route, never_);
      if (answer.ok() && answer->http_status == 200) return answer->body;
      absl::Status error =
          answer.ok()
              ? ErrorOf(last.server, *answer, {token, text, secret, last.headers["authorization"]})
              : answer.status();
      const absl::Duration pause =
          base::Backoff(absl::Milliseconds(100), absl::Seconds(1), failures);
      if (!absl::IsUnavailable(error) || absl::Now() + pause > give_up) return error;
      absl::SleepFor(pause);
    }
  }

  static absl::Status ErrorOf(const std::string& server, const HttpAnswer& answer,
                              std::initializer_list<std::string_view> secrets) {
    std::string why;
    for (const char* name : {"errors", "__type", "message", "Message"})
      base::StrAppend(&why, " ", JsonMember(answer.body, {name}));
    why = ParseServerError(why, secrets).message;
    absl::RemoveExtraAsciiWhitespace(&why);
    const std::string type = JsonMember(answer.body, {"__type"});
    return {MayPassAtServer(answer.http_status, type.substr(type.find('#') + 1))
                ? absl::StatusCode::kUnavailable
                : absl::StatusCode::kFailedPrecondition,
            base::StrCat(server, " answered ", answer.http_status, why.empty() ? "" : ": ", why)};
  }

  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl_{nullptr, curl_easy_cleanup};
  const std::atomic<bool> never_ = false;
};

}  // namespace

absl::StatusOr<encryption::KeyLine> WrapKey(const std::string& source,
                                            const std::string& master_key) {
  encryption::KeyLine line = encryption::KeyLine::Plain(master_key);
  if (source == line.source) return line;
  line.source = source;
  THOLOS_ASSIGN_OR_RETURN(line.data, KeyServer().Call(&line.source, /*encrypts=*/true, line.data));
  return line;
}

absl::StatusOr<std::string> UnwrapKey(const encryption::KeyLine& line) {
  std::string source = line.source;
  THOLOS_ASSIGN_OR_RETURN(const std::string text,
                          KeyServer().Call(&source, /*encrypts=*/false, line.data));
  std::string key;
  if (absl::Base64Unescape(text, &key)) return key;
  return absl::FailedPreconditionError("the key server's answer is not Base64");
}

absl::Status LoadKeyFile(const std::string& path, encryption::Keyring* keyring, bool* uses_vault) {
  THOLOS_ASSIGN_OR_RETURN(const std::string text, encryption::ReadKeyFile(path));
  const auto unwrap = [uses_vault](const encryption::KeyLine& line) {
    if (uses_vault != nullptr && line.source.starts_with(kVaultSource)) *uses_vault = true;
    return UnwrapKey(line);
  };
  return encryption::LoadKeys(text, path, unwrap, keyring);
}

TokenLife RenewVaultToken() { return KeyServer().RenewToken(); }

}  // namespace tholos::backup
