#include "backup/s3/credentials.h"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <fstream>
#include <map>
#include <pugixml.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "backup/s3/http.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::backup {
namespace {

constexpr char kWebTokenFile[] = "AWS_WEB_IDENTITY_TOKEN_FILE";
constexpr char kAgentUri[] = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
constexpr char kAgentPath[] = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";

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

// Kubernetes rotates these files, so they are read for each renewal.
absl::StatusOr<std::string> ReadToken(const char* variable) {
  std::ifstream file(Variable({variable}));
  std::string token(64 << 10, '\0');
  token.resize(static_cast<size_t>(file.read(token.data(), std::ssize(token)).gcount()));
  absl::StripAsciiWhitespace(&token);
  if (!token.empty()) return token;
  return absl::PermissionDeniedError(
      base::StrCat("the file that ", variable, " names is empty or cannot be read"));
}

absl::StatusOr<std::string> Fetch(void* curl, const HttpRequest& request, std::string_view token,
                                  const std::atomic<bool>& stop) {
  THOLOS_ASSIGN_OR_RETURN(HttpAnswer answer, PerformHttp(curl, request, stop));
  if (answer.http_status == 200) return std::move(answer.body);
  const auto [code, message] = ParseServerError(answer.body, {token});
  const bool may_pass = answer.http_status >= 500 || answer.http_status == 429 ||
                        code == "Throttling" || code == "IDPCommunicationError";
  return absl::Status(
      may_pass ? absl::StatusCode::kUnavailable : absl::StatusCode::kPermissionDenied,
      base::StrCat(request.server, " answered ", answer.http_status, code.empty() ? "" : " ", code,
                   message.empty() ? "" : ": ", message));
}

absl::StatusOr<Credentials> Checked(Credentials found, const std::string& expiration,
                                    const std::string& server) {
  if (found.key_id.empty() || found.secret.empty() ||
      (!expiration.empty() &&
       !absl::ParseTime(absl::RFC3339_full, expiration, &found.expires, nullptr)))
    return absl::PermissionDeniedError("the answer of " + server + " has no valid credentials");
  return found;
}

absl::StatusOr<Credentials> AssumeRole(void* curl, const std::atomic<bool>& stop) {
  THOLOS_ASSIGN_OR_RETURN(const std::string token, ReadToken(kWebTokenFile));
  const std::string role = Variable({"AWS_ROLE_ARN"});
  if (role.empty())
    return absl::PermissionDeniedError(base::StrCat(kWebTokenFile, " needs AWS_ROLE_ARN"));
  THOLOS_ASSIGN_OR_RETURN(
      const Endpoint sts,
      ParseEndpoint(Variable({"AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"}, AmazonHost("sts")),
                    "AWS_ENDPOINT_URL_STS"));
  const std::string form = base::StrCat(
      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=", Escaped(role, false),
      "&RoleSessionName=", Escaped(Variable({"AWS_ROLE_SESSION_NAME"}, "tholos"), false),
      "&WebIdentityToken=", Escaped(token, false));
  const HttpRequest request{
      .server = "STS",
      .method = "POST",
      .url = base::StrCat(sts.scheme, "://", sts.host, sts.port, sts.path, "/"),
      .body = form};
  THOLOS_ASSIGN_OR_RETURN(const std::string body, Fetch(curl, request, token, stop));
  pugi::xml_document document;
  document.load_buffer(body.data(), body.size());
  const pugi::xml_node found =
      document.document_element().child("AssumeRoleWithWebIdentityResult").child("Credentials");
  return Checked({found.child_value("AccessKeyId"), found.child_value("SecretAccessKey"),
                  found.child_value("SessionToken")},
                 found.child_value("Expiration"), request.server);
}

// Loopback, and the addresses of the agents of ECS and EKS.
bool IsOnThisMachine(const std::string& host) {
  return (host.starts_with("127.") && host.find_first_not_of("0123456789.") == std::string::npos) ||
         host == "localhost" || host == "[::1]" || host == "169.254.170.2" ||
         host == "169.254.170.23" || host == "[fd00:ec2::23]";
}

absl::StatusOr<Credentials> AskAgent(void* curl, const std::atomic<bool>& stop) {
  constexpr char kTokenFile[] = "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE";
  HttpRequest request{
      .server = "the container's credential agent",
      .url = Variable({kAgentUri}, "http://169.254.170.2" + Variable({kAgentPath}))};
  THOLOS_ASSIGN_OR_RETURN(const Endpoint agent, ParseEndpoint(request.url, kAgentUri));
  request.direct = IsOnThisMachine(agent.host);
  if (!request.direct && !request.url.starts_with("https://"))
    return absl::PermissionDeniedError(
        base::StrCat(kAgentUri, " must use https, unless the agent is on this machine"));
  std::string token = Variable({"AWS_CONTAINER_AUTHORIZATION_TOKEN"});
  if (!Variable({kTokenFile}).empty()) {
    THOLOS_ASSIGN_OR_RETURN(token, ReadToken(kTokenFile));
  }
  if (!token.empty()) request.headers["authorization"] = token;
  THOLOS_ASSIGN_OR_RETURN(const std::string body, Fetch(curl, request, token, stop));
  // JSON is a subset of YAML. The parser's message could repeat a secret.
  try {
    const YAML::Node json = YAML::Load(body);
    const auto text = [&json](const char* name) {
      return json[name].IsDefined() && json[name].IsScalar() ? json[name].Scalar() : std::string();
    };
    return Checked({text("AccessKeyId"), text("SecretAccessKey"), text("Token")},
                   text("Expiration"), request.server);
  } catch (const YAML::Exception&) {
    return Checked({}, "", request.server);
  }
}

}  // namespace

absl::StatusOr<Credentials> CredentialSource::Get(void* curl, const std::atomic<bool>& stop) {
  Credentials found{Variable({"AWS_ACCESS_KEY_ID"}), Variable({"AWS_SECRET_ACCESS_KEY"}),
                    Variable({"AWS_SESSION_TOKEN"})};
  const std::string path =
      Variable({"AWS_SHARED_CREDENTIALS_FILE"}, Variable({"HOME"}) + "/.aws/credentials");
  const std::string profile = Variable({"AWS_PROFILE"}, "default");
  if (found.key_id.empty()) found = ReadProfile(path, profile);
  if (!found.key_id.empty() && !found.secret.empty()) return found;
  if (Variable({kWebTokenFile, kAgentUri, kAgentPath}).empty()) {
    return absl::PermissionDeniedError(base::StrCat(
        "there are no S3 credentials: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are not set, ",
        path, " has no profile ", profile, ", and there is no web identity or pod identity"));
  }
  const absl::Time now = absl::Now();
  {
    const base::MutexLock lock(&mutex_);
    if (now < std::min(renew_at_, temporary_.expires)) return temporary_;
    renew_at_ = now + absl::Seconds(10);
  }
  auto renewed = Variable({kWebTokenFile}).empty() ? AskAgent(curl, stop) : AssumeRole(curl, stop);
  const base::MutexLock lock(&mutex_);
  // A failed renewal is tried again, and reported once the credentials have expired.
  if (!renewed.ok()) return now < temporary_.expires ? temporary_ : renewed;
  temporary_ = *renewed;
  renew_at_ = now + std::min((temporary_.expires - now) / 2, absl::Minutes(30));
  return renewed;
}

void CredentialSource::Forget() {
  const base::MutexLock lock(&mutex_);
  temporary_.expires = absl::InfinitePast();
}

}  // namespace tholos::backup
