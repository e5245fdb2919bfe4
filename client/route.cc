#include "client/route.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "base/real/real_random.h"
#include "base/secure_random.h"

namespace tholos::client {
namespace {

constexpr absl::Duration kFirstChannelAge = absl::Milliseconds(100);
constexpr absl::Duration kLongestChannelAge = absl::Milliseconds(3200);
constexpr absl::Duration kProvenChannelAge = absl::Seconds(10);

std::string NewLoginKey() {
  base::RealRandom random;
  return base::SecureUuids(random).Next().ToString();
}

}  // namespace

Route::Route(std::string address, Channels& channels, absl::Duration timeout)
    : address_(std::move(address)),
      login_key_(NewLoginKey()),
      channels_(channels),
      timeout_(std::max(timeout, kSilenceMax)) {}

Channels::Link Route::Use(base::MonotonicTime now) {
  const base::MutexLock lock(&mutex_);
  if (link_.stub == nullptr || (replace_at_.has_value() && now >= *replace_at_)) {
    // Each new channel would begin gRPC's own backoff anew, and so undo that of the replacements.
    link_ = channels_.OpenLink(address_, absl::Seconds(1));
    opened_at_ = now;
    replace_at_.reset();
  }
  return link_;
}

void Route::Distrust(const Channels::Link& link, base::MonotonicTime now) {
  const base::MutexLock lock(&mutex_);
  if (link.stub != link_.stub || replace_at_.has_value()) return;
  replacements_ = now - opened_at_ > kProvenChannelAge ? 1 : replacements_ + 1;
  replace_at_ = opened_at_ + base::Backoff(kFirstChannelAge, kLongestChannelAge, replacements_);
}

absl::Duration Route::patience() const {
  const base::MutexLock lock(&mutex_);
  return patience_;
}

void Route::NoteConnecting(absl::Duration took) {
  const base::MutexLock lock(&mutex_);
  patience_ = std::clamp(2 * took, kSilenceMax, timeout_);
}

}  // namespace tholos::client
