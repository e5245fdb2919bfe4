// LoginPace: slows down who guesses passwords, and nobody else.
//
// Every wrong password counts against the address that it came from and against the role. From the
// fifth one on an address's tries are looked at one after another, with a pause that doubles from
// 100 ms to 10 s; one that would have to wait longer than a second is refused. A role that is tried
// from many addresses makes each of them wait, from the twentieth wrong password on, for half a second at
// most: its owner must still get in. After ten quiet minutes all is forgotten.
//
// Wrong passwords that were checked before (password_authenticator.h) are not held up, nor do they count: a
// program with an old password keeps nobody else at its address from logging in. Thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "base/mutex.h"
#include "base/time.h"

namespace tholos::cql::auth {

class LoginPace {
 public:
  static constexpr absl::Duration kPauseMax = absl::Seconds(10);
  static constexpr absl::Duration kWaitMax = absl::Seconds(1);
  static constexpr size_t kKeptMax = 10'000;  // addresses, and roles

  // How long a try is to wait before its password is looked at. Nothing: it is not its turn for long.
  std::optional<absl::Duration> Try(const std::string& role, const std::string& address,
                                    base::MonotonicTime now);
  void Failed(const std::string& role, const std::string& address, base::MonotonicTime now);

 private:
  struct Record {
    uint32_t failures = 0;
    base::MonotonicTime last;
    base::MonotonicTime free;  // when the next try may be looked at
  };
  using Records = absl::flat_hash_map<std::string, Record>;
  static Record* Find(Records& records, const std::string& key, base::MonotonicTime now);
  static void Count(Records& records, const std::string& key, base::MonotonicTime now);

  base::Mutex mutex_;
  Records addresses_ ABSL_GUARDED_BY(mutex_);
  Records roles_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::cql::auth
