// WriteShare: counts a write for its owner while a shard has it in flight.
#pragma once

#include <cstdint>

#include "base/async/holdings.h"
#include "base/async/loop.h"

namespace tholos::storage {

class WriteShare {
 public:
  WriteShare(base::Holdings& writing, size_t bytes)
      : writing_(writing), bytes_(static_cast<int64_t>(bytes)) {
    writing_.Add(account_, bytes_);
  }
  WriteShare(const WriteShare&) = delete;
  ~WriteShare() {
    if (!base::Loop::CurrentCrashed()) writing_.Add(account_, -bytes_);
  }

  // Others are the cause if flushes or the commit log are behind, so they are the ones to slow down.
  bool IsLight() const { return writing_.IsLight(account_); }

 private:
  base::Holdings& writing_;
  const int64_t bytes_;
  const base::Account account_ = base::CurrentOwner().account();
};

}  // namespace tholos::storage
