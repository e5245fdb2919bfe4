// Route: the channel to one address. Behind a load balancer each connection may lead to another node, so the channel is replaced when its
// node is of no use (docs/guides/proxies.md).
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "base/mutex.h"
#include "base/time.h"
#include "client/channels.h"

namespace tholos::client {

// A stream that gets notices (tholos.v1.Notice) is given up after this much silence.
inline constexpr absl::Duration kSilenceMax = absl::Seconds(3);

// Thread-safe.
class Route {
 public:
  // `channels` lives for as long as streams are opened. `timeout` bounds patience().
  Route(std::string address, Channels& channels, absl::Duration timeout);

  const std::string& address() const { return address_; }
  // For kLoginKeyHeader.
  const std::string& login_key() const { return login_key_; }
  Channels::Link Use(base::MonotonicTime now);
  // The channel is replaced, unless it has been already. Replacements in quick succession back off.
  void Distrust(const Channels::Link& link, base::MonotonicTime now);
  // How long a new stream may take to its first response. That includes the name's look-up, TCP and TLS.
  absl::Duration patience() const;
  // A connection was made after this time, or was given up.
  void NoteConnecting(absl::Duration took);

  // Those that were announced, and have not arrived. On a slow link, the notices of other streams wait behind them.
  std::atomic<int> large_responses = 0;

 private:
  const std::string address_;
  const std::string login_key_;
  Channels& channels_;
  const absl::Duration timeout_;
  mutable base::Mutex mutex_;
  Channels::Link link_ ABSL_GUARDED_BY(mutex_);
  base::MonotonicTime opened_at_ ABSL_GUARDED_BY(mutex_);
  std::optional<base::MonotonicTime> replace_at_ ABSL_GUARDED_BY(mutex_);
  int replacements_ ABSL_GUARDED_BY(mutex_) = 0;  // in quick succession
  absl::Duration patience_ ABSL_GUARDED_BY(mutex_) = kSilenceMax;
};

}  // namespace tholos::client
