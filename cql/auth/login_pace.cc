#include "cql/auth/login_pace.h"
#include "base/backoff.h"

#include <algorithm>

namespace tholos::cql::auth {
namespace {

constexpr absl::Duration kForgotten = absl::Minutes(10);
constexpr uint32_t kAddressFree = 4;  // wrong passwords that cost nothing
constexpr absl::Duration kAddressPause = absl::Milliseconds(100);
constexpr uint32_t kRoleFree = 19;
constexpr absl::Duration kRolePause = absl::Milliseconds(20);
constexpr absl::Duration kRolePauseMax = absl::Milliseconds(500);

absl::Duration Pause(uint32_t failures, uint32_t free, absl::Duration first, absl::Duration max) {
  if (failures <= free) return absl::ZeroDuration();
  return base::Backoff(first, max, failures - free);
}

}  // namespace

LoginPace::Record* LoginPace::Find(Records& records, const std::string& key,
                                   base::MonotonicTime now) {
  const auto found = records.find(key);
  if (found == records.end()) return nullptr;
  if (now - found->second.last < kForgotten) return &found->second;
  records.erase(found);
  return nullptr;
}

std::optional<absl::Duration> LoginPace::Try(const std::string& role, const std::string& address,
                                             base::MonotonicTime now) {
  base::MutexLock lock(&mutex_);
  absl::Duration wait;
  if (const Record* record = Find(roles_, role, now); record != nullptr)
    wait = Pause(record->failures, kRoleFree, kRolePause, kRolePauseMax);
  if (Record* record = Find(addresses_, address, now); record != nullptr) {
    const absl::Duration pause = Pause(record->failures, kAddressFree, kAddressPause, kPauseMax);
    if (pause > absl::ZeroDuration()) {
      const base::MonotonicTime turn = std::max(now, record->free);
      if (turn - now > kWaitMax) return std::nullopt;
      record->free = turn + pause;
      wait = std::max(wait, turn - now);
    }
  }
  return wait;
}

void LoginPace::Count(Records& records, const std::string& key, base::MonotonicTime now) {
  Record* record = Find(records, key, now);
  if (record == nullptr) {
    if (records.size() >= kKeptMax) {
      absl::erase_if(records, [&](const auto& each) { return now - each.second.last > kPauseMax; });
      if (records.size() >= kKeptMax) records.clear();
    }
    record = &records[key];
  }
  ++record->failures;
  record->last = now;
}

void LoginPace::Failed(const std::string& role, const std::string& address,
                       base::MonotonicTime now) {
  base::MutexLock lock(&mutex_);
  Count(addresses_, address, now);
  Count(roles_, role, now);
}

}  // namespace tholos::cql::auth
