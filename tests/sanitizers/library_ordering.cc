// Shows ThreadSanitizer the ordering that Abseil and gRPC guarantee, so that no report has to be suppressed.
//
// The distribution's Abseil and gRPC are not instrumented, so all that they order would be reported as
// races. Each function here replaces the library's for the whole process, and calls it. Only programs of the
// `tsan` preset link this file.
#include <dlfcn.h>
#include <grpc/grpc.h>
#include <grpcpp/support/server_callback.h>

#include <cstdlib>

#include "absl/synchronization/mutex.h"

// The linter's version of clang is installed without <sanitizer/tsan_interface.h>.
extern "C" void __tsan_acquire(void* address);  // NOLINT(bugprone-reserved-identifier)
extern "C" void __tsan_release(void* address);  // NOLINT(bugprone-reserved-identifier)

namespace {

// The library's function that has the name of the caller.
template <typename Signature>
[[gnu::noinline]] Signature* ReplacedFunction() {
  Dl_info caller = {};
  if (dladdr(__builtin_return_address(0), &caller) == 0 || caller.dli_sname == nullptr)
    std::abort();
  void* const function = dlsym(RTLD_NEXT, caller.dli_sname);
  if (function == nullptr) std::abort();
  return reinterpret_cast<Signature*>(function);
}

// The library evaluates a condition under the lock, on any thread.
auto UnderLock(absl::Mutex* mutex, const absl::Condition& condition) {
  return [mutex, &condition] {
    __tsan_acquire(mutex);
    const bool holds = condition.Eval();
    __tsan_release(mutex);
    return holds;
  };
}

}  // namespace

void absl::Mutex::Lock() ABSL_NO_THREAD_SAFETY_ANALYSIS {
  static const auto replaced = ReplacedFunction<void(Mutex*)>();
  replaced(this);
  __tsan_acquire(this);
}

bool absl::Mutex::TryLock() ABSL_NO_THREAD_SAFETY_ANALYSIS {
  static const auto replaced = ReplacedFunction<bool(Mutex*)>();
  const bool locked = replaced(this);
  if (locked) __tsan_acquire(this);
  return locked;
}

void absl::Mutex::Unlock() ABSL_NO_THREAD_SAFETY_ANALYSIS {
  static const auto replaced = ReplacedFunction<void(Mutex*)>();
  __tsan_release(this);
  replaced(this);
}

// From this release on, the public functions that wait are inline, and call these.
#if ABSL_LTS_RELEASE_VERSION >= 20240116
bool absl::Mutex::LockWhenCommon(const Condition& cond, synchronization_internal::KernelTimeout t,
                                 bool write) {
  static const auto replaced =
      ReplacedFunction<bool(Mutex*, const Condition&, decltype(t), bool)>();
  const auto under_lock = UnderLock(this, cond);
  const bool holds = replaced(this, Condition(&under_lock), t, write);
  __tsan_acquire(this);
  return holds;
}

bool absl::CondVar::WaitCommon(Mutex* mutex, synchronization_internal::KernelTimeout t) {
  static const auto replaced = ReplacedFunction<bool(CondVar*, Mutex*, decltype(t))>();
  __tsan_release(mutex);
  const bool timed_out = replaced(this, mutex, t);
  __tsan_acquire(mutex);
  return timed_out;
}
#else
void absl::Mutex::LockWhen(const Condition& cond) ABSL_NO_THREAD_SAFETY_ANALYSIS {
  static const auto replaced = ReplacedFunction<void(Mutex*, const Condition&)>();
  const auto under_lock = UnderLock(this, cond);
  replaced(this, Condition(&under_lock));
  __tsan_acquire(this);
}

void absl::CondVar::Wait(Mutex* mu) {
  static const auto replaced = ReplacedFunction<void(CondVar*, Mutex*)>();
  __tsan_release(mu);
  replaced(this, mu);
  __tsan_acquire(mu);
}

bool absl::CondVar::WaitWithDeadline(Mutex* mu, absl::Time deadline) {
  static const auto replaced = ReplacedFunction<bool(CondVar*, Mutex*, absl::Time)>();
  __tsan_release(mu);
  const bool timed_out = replaced(this, mu, deadline);
  __tsan_acquire(mu);
  return timed_out;
}
#endif

// An operation of a call is started before it completes.
grpc_call_error grpc_call_start_batch(grpc_call* call, const grpc_op* ops, size_t nops, void* tag,
                                      void* reserved) {
  static const auto replaced = ReplacedFunction<decltype(grpc_call_start_batch)>();
  if (tag != nullptr) __tsan_release(tag);
  return replaced(call, ops, nops, tag, reserved);
}

grpc_event grpc_completion_queue_next(grpc_completion_queue* cq, gpr_timespec deadline,
                                      void* reserved) {
  static const auto replaced = ReplacedFunction<decltype(grpc_completion_queue_next)>();
  const grpc_event event = replaced(cq, deadline, reserved);
  if (event.type == GRPC_OP_COMPLETE && event.tag != nullptr) __tsan_acquire(event.tag);
  return event;
}

// OnDone follows all other callbacks of its call, although another thread runs it.
void grpc::internal::ServerCallbackCall::ScheduleOnDone(bool inline_ondone) {
  static const auto replaced = ReplacedFunction<void(ServerCallbackCall*, bool)>();
  struct Proxy final : ServerCallbackCall {
    explicit Proxy(ServerCallbackCall* call) : call(call) {}
    ServerReactor* reactor() override { return call->reactor(); }
    void CallOnDone() override {
      __tsan_acquire(this);
      call->CallOnDone();
      delete this;
    }
    ServerCallbackCall* const call;
  };
  // The library may have dropped the last reference itself, unseen.
  __tsan_acquire(&callbacks_outstanding_);
  auto* const proxy = new Proxy(this);
  __tsan_release(proxy);
  replaced(proxy, inline_ondone);
}
