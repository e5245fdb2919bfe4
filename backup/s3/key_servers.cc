#include "backup/s3/key_servers.h"

#include <curl/curl.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <fstream>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "backup/s3/client.h"
#include "base/needs_operator.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::backup {
namespace {

constexpr std::string_view kVaultSource = "vault:";
constexpr std::string_view kKmsSource = "kms:";
constexpr long kKeyServerSeconds = 20;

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

class KeyServer {
 public:
  KeyServer() {
    curl_global_init(CURL_GLOBAL_DEFAULT);
    curl_.reset(curl_easy_init());
  }

  // Both texts are Base64, but for Vault's ciphertext.
  absl::StatusOr<std::string> Call(const std::string& source, bool encrypts,
                                   const std::string& text) {
    if (curl_ == nullptr) return absl::UnavailableError("libcurl could not be started");
    if (!IsPlainWord(text, "+/=:")) return absl::InvalidArgumentError("its data is damaged");
    if (source.starts_with(kVaultSource))
      return CallVault(source.substr(kVaultSource.size()), encrypts, text);
    if (source.starts_with(kKmsSource))
      return CallKms(source.substr(kKmsSource.size()), encrypts, text);
    return absl::InvalidArgumentError("its source is none of plain, vault:MOUNT/NAME and kms:KEY");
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

  absl::StatusOr<std::string> CallVault(const std::string& key, bool encrypts,
                                        const std::string& text) {
    const size_t slash = key.rfind('/');
    if (!IsPlainWord(key, "-_./") || slash == std::string::npos || key.starts_with('/') ||
        key.ends_with('/') || key.find("..") != std::string::npos)
      return absl::InvalidArgumentError("a key of Vault is MOUNT/NAME, such as transit/tholos");
    if (Variable({"VAULT_ADDR"}).empty())
      return base::ForOperator(
          absl::FailedPreconditionError("set VAULT_ADDR to the address of Vault"));
    THOLOS_ASSIGN_OR_RETURN(const Endpoint at,
                            ParseEndpoint(Variable({"VAULT_ADDR"}), "VAULT_ADDR"));
    THOLOS_ASSIGN_OR_RETURN(const std::string token, VaultToken());
    const std::string body =
        base::StrCat("{\"", encrypts ? "plaintext" : "ciphertext", "\":\"", text, "\"}");
    HttpRequest request{.server = base::StrCat("Vault at ", at.host, at.port),
                        .method = "POST",
                        .url = base::StrCat(at.scheme, "://", at.host, at.port, at.path, "/v1/",
                                            key.substr(0, slash),
                                            encrypts ? "/encrypt" : "/decrypt", key.substr(slash)),
                        .headers = {{"content-type", "application/json"}, {"x-vault-token", token}},
                        .body = body,
                        .authorities_variable = "VAULT_CACERT"};
    if (const std::string space = Variable({"VAULT_NAMESPACE"}); !space.empty())
      request.headers["x-vault-namespace"] = space;
    return Perform(request, {"data", encrypts ? "ciphertext" : "plaintext"}, {token, text});
  }

  absl::StatusOr<std::string> CallKms(const std::string& key, bool encrypts,
                                      const std::string& text) {
    if (!IsPlainWord(key, "-_/:"))
      return absl::InvalidArgumentError("a key of KMS is its id, its ARN, or alias/NAME");
    THOLOS_ASSIGN_OR_RETURN(
        const Endpoint at,
        ParseEndpoint(Variable({"AWS_ENDPOINT_URL_KMS", "AWS_ENDPOINT_URL"}, AmazonHost("kms")),
                      "AWS_ENDPOINT_URL_KMS"));
    THOLOS_ASSIGN_OR_RETURN(const Credentials credentials,
                            CredentialSource().Get(curl_.get(), never_));
    // The ciphertext names its key, so an alias may have moved to another one since.
    const std::string body =
        encrypts ? base::StrCat(R"({"KeyId":")", key, R"(","Plaintext":")", text, "\"}")
                 : base::StrCat(R"({"CiphertextBlob":")", text, "\"}");
    HttpRequest request{
        .server = base::StrCat("KMS at ", at.host, at.port),
        .method = "POST",
        .url = base::StrCat(at.scheme, "://", at.host, at.port, at.path, "/"),
        .headers = {{"host", at.host + at.port},
                    {"content-type", "application/x-amz-json-1.1"},
                    {"x-amz-target", encrypts ? "TrentService.Encrypt" : "TrentService.Decrypt"}},
        .body = body};
    SignForAws(credentials, "kms", at.path + "/", "", &request);
    return Perform(
        request, {encrypts ? "CiphertextBlob" : "Plaintext"},
        {request.headers.at("authorization"), credentials.token, credentials.secret, text});
  }

  absl::StatusOr<std::string> Perform(HttpRequest request, const std::vector<std::string>& member,
                                      std::initializer_list<std::string_view> secrets) {
    request.seconds_max = kKeyServerSeconds;
    THOLOS_ASSIGN_OR_RETURN(const HttpAnswer answer, PerformHttp(curl_.get(), request, never_));
    if (answer.http_status == 200) {
      std::string value = JsonMember(answer.body, member);
      if (IsPlainWord(value, "+/=:")) return value;
      return absl::FailedPreconditionError("the answer of " + request.server + " has no key");
    }
    std::string why;
    for (const char* name : {"errors", "__type", "message", "Message"})
      base::StrAppend(&why, " ", JsonMember(answer.body, {name}));
    why = ParseServerError(why, secrets).message;
    absl::RemoveExtraAsciiWhitespace(&why);
    return absl::FailedPreconditionError(base::StrCat(
        request.server, " answered ", answer.http_status, why.empty() ? "" : ": ", why));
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
  THOLOS_ASSIGN_OR_RETURN(line.data, KeyServer().Call(source, /*encrypts=*/true, line.data));
  return line;
}

absl::StatusOr<std::string> UnwrapKey(const encryption::KeyLine& line) {
  THOLOS_ASSIGN_OR_RETURN(const std::string text,
                          KeyServer().Call(line.source, /*encrypts=*/false, line.data));
  std::string key;
  if (absl::Base64Unescape(text, &key)) return key;
  return absl::FailedPreconditionError("the key server's answer is not Base64");
}

absl::Status LoadKeyFile(const std::string& path, encryption::Keyring* keyring) {
  THOLOS_ASSIGN_OR_RETURN(const std::string text, encryption::ReadKeyFile(path));
  return encryption::LoadKeys(text, path, UnwrapKey, keyring);
}

}  // namespace tholos::backup
