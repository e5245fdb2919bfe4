// The superuser that a node with passwords creates if no superuser can log in.
#pragma once

#include "base/clock.h"
#include "base/executor.h"
#include "base/log.h"
#include "base/random.h"
#include "cql/auth/roles.h"
#include "node/config.h"

namespace tholos::node {

// A generated password is in this file of the data directory, on the one node that has created the role.
inline constexpr char kSuperuserPasswordFile[] = "superuser-password";

struct FirstSuperuserDeps {
  const base::Clock& clock;
  base::Random& random;
  base::Executor& executor;
  base::Log& log;
  cql::auth::Roles& roles;
};
// It blocks, for a minute at most. If a superuser exists, it needs no majority of the metadata log.
absl::Status EnsureSuperuser(const Config& config, const FirstSuperuserDeps& deps);

}  // namespace tholos::node
