// Work: a piece that waits for a loop.
#pragma once

#include <coroutine>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "base/async/owner.h"

namespace tholos::base {

// A coroutine to resume, or else a function to call. Most work is a coroutine, and moves from queue to queue.
struct Work {
  std::coroutine_handle<> handle;
  std::unique_ptr<absl::AnyInvocable<void()>> call;
  WorkOwner owner = {};
  void Run() const {
    const OwnerScope scope(owner);
    if (handle) {
      handle.resume();
    } else {
      (*call)();
    }
  }
};

}  // namespace tholos::base
