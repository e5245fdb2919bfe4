// StopList: whoever builds or starts a part adds its stop here. A start that fails thus stops just what it has begun.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/async/semaphore.h"
#include "base/async/task.h"

namespace tholos::node {

// In the order of a node's stop.
enum class StopStage : uint8_t {
  kWork,        // Background work ends.
  kMembership,  // The node takes no more part in ring changes and in the metadata log.
  kFarewell,    // Its peers get its last messages.
  kTransport,
  kServices,  // No request comes any more. A drain ends after this stage.
  kStorage,
  kAfterStorage,  // These wait for work that only the end of storage cuts short.
};

// Confined to a shard.
class StopList {
 public:
  // `stop` returns nothing or a Task<void>, and is called once. Within a stage, what was added last stops first.
  template <typename Stop>
  void Add(StopStage stage, Stop stop) {
    stops_[stage].emplace_back([stop = std::move(stop)]() -> base::Task<void> {
      if constexpr (std::is_void_v<decltype(stop())>) {
        co_return stop();
      } else {
        co_await stop();
      }
    });
  }

  // Runs the stages up to `last`. A second call waits for the first one.
  base::Task<void> RunThrough(StopStage last) {
    const auto turn = co_await running_.Acquire(1);
    while (!stops_.empty() && stops_.begin()->first <= last) {
      const auto stage = stops_.extract(stops_.begin());
      for (auto stop = stage.mapped().rbegin(); stop != stage.mapped().rend(); ++stop)
        co_await (*stop)();
    }
  }

 private:
  std::map<StopStage, std::vector<std::function<base::Task<void>()>>> stops_;
  base::Semaphore running_{1};
};

}  // namespace tholos::node
