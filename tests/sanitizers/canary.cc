// Commits the fault that its argument names. A run under a sanitizer first checks that this is reported.
#include <climits>
#include <memory>
#include <string_view>
#include <thread>

#include "absl/synchronization/mutex.h"

int main(int argc, char** argv) {
  const std::string_view fault = argc == 2 ? argv[1] : "";
  if (fault == "overflow") return INT_MAX + argc;
  auto owner = std::make_unique<int>(0);
  int* const number = owner.get();
  if (fault == "use-after-free") owner.reset();
  if (fault == "race") {
    // Two different locks order nothing, whatever library_ordering.cc says about one.
    const auto increment = [number](absl::Mutex* mutex) {
      const absl::MutexLock lock(mutex);
      for (int i = 0; i < 1000; ++i) ++*number;
    };
    absl::Mutex first;
    absl::Mutex second;
    const std::jthread other(increment, &first);
    increment(&second);
  }
  return *number;
}
