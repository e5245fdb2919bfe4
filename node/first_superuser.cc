#include "node/first_superuser.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>

#include "absl/strings/escaping.h"
#include "base/annotate.h"
#include "base/real/block_on.h"
#include "base/secure_random.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/password_hash.h"
#include "cql/auth/roles.h"

namespace tholos::node {
namespace {

constexpr absl::Duration kSuperuserTime = absl::Minutes(1);
constexpr absl::Duration kSuperuserRetry = absl::Milliseconds(100);

bool HasSuperuser(const cluster::RoleBook& book) {
  bool found = false;
  book.roles.ForEach([&found](const std::string&, const cluster::Role& role) {
    found |= role.is_superuser.value && role.can_login.value;
  });
  return found;
}

base::Task<cluster::RoleBook::Ptr> AwaitBook(const FirstSuperuserDeps* deps,
                                             base::Deadline deadline) {
  while (deps->roles.book() == nullptr && deps->clock.Now() < deadline)
    co_await base::SleepFor(kSuperuserRetry);
  co_return deps->roles.book();
}

// Its options have the earliest time, so that those of a backup replace them.
base::Task<absl::Status> CreateSuperuser(const FirstSuperuserDeps* deps, std::string name,
                                         std::string hash, base::Deadline deadline) {
  const auto create = [&](const cluster::RoleBook& book, const data::Schema&, int64_t now_micros) {
    if (HasSuperuser(book) || cql::auth::FindRole(book, name) != nullptr)
      return cluster::RoleEdits();
    return cluster::RoleEdits{
        cluster::PutRole{name, {{true, 1}, {true, 1}, {hash, 1}, book.NextMicros(now_micros)}}};
  };
  while (true) {
    const auto created = co_await deps->roles.Apply(
        create, std::min(deadline, deps->clock.Now() + absl::Seconds(5)));
    if (created.ok() || deps->clock.Now() + kSuperuserRetry >= deadline) co_return created.status();
    co_await base::SleepFor(kSuperuserRetry);
  }
}

// The file is durable before the role exists. One from an interrupted start is used again, because that start's change may still come.
absl::StatusOr<std::string> PasswordOfFile(const std::string& path, const std::string& directory,
                                           base::Random& random) {
  constexpr size_t kGeneratedBytes = 15;
  std::string password;
  if (std::getline(std::ifstream(path), password) && !password.empty()) return password;
  password = absl::WebSafeBase64Escape(base::SecureBytes(random, kGeneratedBytes));
  const std::string line = password + "\n";
  const int file = open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  const int parent = open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const bool written = file >= 0 && write(file, line.data(), line.size()) == std::ssize(line) &&
                       fsync(file) == 0 && fsync(parent) == 0;
  absl::Status status = absl::ErrnoToStatus(written ? 0 : errno, "cannot write " + path);
  close(file);
  close(parent);
  if (!written) return status;
  return password;
}

// Gives the pending file its name if the role has its password, and removes it otherwise. Returns whether it was kept.
absl::StatusOr<bool> SettlePasswordFile(const std::string& pending, const std::string& path,
                                        const cluster::Role* role) {
  std::string password;
  if (!std::getline(std::ifstream(pending), password)) return false;
  const bool kept = role != nullptr &&
                    cql::auth::VerifyPassword(password, role->salted_hash.value).value_or(false);
  if ((kept ? rename(pending.c_str(), path.c_str()) : unlink(pending.c_str())) != 0)
    return absl::ErrnoToStatus(errno, "cannot rename or remove " + pending);
  return kept;
}

}  // namespace

absl::Status EnsureSuperuser(const Config& config, const FirstSuperuserDeps& deps) {
  constexpr std::string_view kNeedsPeers =
      "authenticator: password needs other nodes to find or create a superuser. Start them";
  base::Loop& shard = deps.executor.shard(0);
  const base::Deadline deadline = deps.clock.Now() + kSuperuserTime;
  cluster::RoleBook::Ptr book = base::BlockOn(shard, AwaitBook(&deps, deadline));
  if (book == nullptr) return base::Annotated(kNeedsPeers, cql::auth::RolesNotReadYet());
  const std::string path = base::StrCat(config.data_directory, "/", kSuperuserPasswordFile);
  // A later superuser must not get an earlier one's password.
  const std::string pending = path + ".new";
  // An earlier start may have ended just after it had created the role.
  if (HasSuperuser(*book))
    return SettlePasswordFile(pending, path, book->roles.Find(config.superuser)).status();

  const char* const of_environment = getenv("THOLOS_SUPERUSER_PASSWORD");
  std::string password = config.superuser_password;
  if (password.empty() && of_environment != nullptr) password = of_environment;
  const bool generates = password.empty();
  if (generates) {
    THOLOS_ASSIGN_OR_RETURN(password, PasswordOfFile(pending, config.data_directory, deps.random));
  }
  const std::string hash = cql::auth::HashPassword(password, base::SecureBytes(deps.random, 16));
  THOLOS_RETURN_IF_ERROR(base::Annotated(
      kNeedsPeers, base::BlockOn(shard, CreateSuperuser(&deps, config.superuser, hash, deadline))));

  book = base::BlockOn(shard, AwaitBook(&deps, deadline));
  const cluster::Role* const role = book == nullptr ? nullptr : book->roles.Find(config.superuser);
  THOLOS_ASSIGN_OR_RETURN(const bool in_file, SettlePasswordFile(pending, path, role));
  if (book == nullptr || !HasSuperuser(*book)) {
    deps.log.Warning("auth",
                     base::StrCat("no superuser can log in, and \"", config.superuser,
                                  "\" is another role. Alter it through the node's socket, or "
                                  "name a new one in the setting `superuser`"));
  } else {
    deps.log.Info("auth", base::StrCat("the first superuser is \"", config.superuser, "\"",
                                       in_file     ? ", whose password is in " + path
                                       : generates ? ", which another node has created"
                                                   : ""));
  }
  return absl::OkStatus();
}

}  // namespace tholos::node
