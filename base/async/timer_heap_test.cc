#include "base/async/timer_heap.h"

#include <map>
#include <utility>
#include <vector>

#include "base/random.h"
#include "gtest/gtest.h"

namespace tholos::base {
namespace {

TEST(TimerHeap, AgreesWithAnOrderedMap) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    RandomStream random(seed);
    std::vector<TimerHeap::Node> nodes(seed * seed);
    TimerHeap heap;
    std::map<std::pair<MonotonicTime, uint64_t>, TimerHeap::Node*> model;
    for (uint64_t step = 0; step < 5000; ++step) {
      const bool fires = !model.empty() && random.Below(5) == 0;
      TimerHeap::Node* node = fires ? heap.earliest() : &nodes[random.Below(nodes.size())];
      if (node->heap != nullptr) {
        heap.Remove(node);
        ASSERT_EQ(model.erase({node->when, node->sequence}), 1U);
      } else {
        node->when = {static_cast<int64_t>(random.Below(50))};
        node->sequence = step;
        heap.Add(node);
        model[{node->when, step}] = node;
      }
      ASSERT_EQ(heap.earliest(), model.empty() ? nullptr : model.begin()->second)
          << "seed " << seed << ", step " << step;
    }
  }
}

TEST(TimerHeap, ReleasesADeepAndAWideHeapWithoutRecursion) {
  for (const int64_t direction : {-1, 1}) {
    std::vector<TimerHeap::Node> nodes(300'000);
    {
      TimerHeap heap;
      for (int64_t time = 0; TimerHeap::Node& node : nodes) {
        node.when = {time += direction};
        heap.Add(&node);
      }
    }
    for (const TimerHeap::Node& node : nodes) ASSERT_EQ(node.heap, nullptr);
  }
}

}  // namespace
}  // namespace tholos::base
