// OutsideCalls: calls to one resource outside the node, which may hang for ever, such as a network mount or a key server.
//
// Each resource has a loop and a few threads of its own, which nobody joins. A caller waits for a while, and then abandons its call. As
// long as an abandoned call has not ended, further ones fail at once. So a resource that hangs holds a bounded amount of memory, and a
// call that ends late cannot undo a newer one.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/real/blocking_pool.h"
#include "base/real/real_clock.h"
#include "base/real/real_file_system.h"
#include "base/real/real_loop.h"
#include "base/status_macros.h"

namespace tholos::base {

// How long a caller waits.
struct OutsidePatience {
  absl::Duration time = absl::Minutes(1);
  // Once this is set, a call gets a second at most. It outlives the calls, and may be null.
  const std::atomic<bool>* stop = nullptr;
};

// Thread-safe.
class OutsideCalls : public std::enable_shared_from_this<OutsideCalls> {
 public:
  static constexpr size_t kResourcesMax = 16;
  // Errors name the resource in these words. kUnavailable: kResourcesMax others are in use.
  static absl::StatusOr<std::shared_ptr<OutsideCalls>> To(const std::string& resource);

  // Runs the task of `call()` on the resource's loop. `call` must own all that the task uses. `Result` is a status, or has one.
  // kUnavailable: the resource does not respond, and the call may still take effect.
  template <typename Result, typename Call>
  Task<Result> Run(Call call, OutsidePatience patience) {
    const auto result = std::make_shared<Result>();
    THOLOS_CO_RETURN_IF_ERROR(co_await Await(Store(std::move(call), result), patience));
    co_return std::move(*result);
  }

  // Only tasks on the resource's loop may use it.
  FileSystem& files() { return files_; }

 private:
  struct Pending;
  OutsideCalls();
  template <typename Result, typename Call>
  static Task<void> Store(Call call, std::shared_ptr<Result> result) {
    *result = co_await call();
  }
  static Task<void> Perform(std::shared_ptr<OutsideCalls> self, Task<void> task,
                            std::shared_ptr<Pending> pending);
  Task<absl::Status> Await(Task<void> task, OutsidePatience patience);

  std::string resource_;  // It changes only while nobody has this object.
  RealClock clock_;
  RealLoop loop_;
  RealFileSystem files_;
  std::atomic<int> abandoned_ = 0;  // calls that have not ended
};

}  // namespace tholos::base
