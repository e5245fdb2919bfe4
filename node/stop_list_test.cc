#include "node/stop_list.h"

#include <string>

#include "base/async/when_all.h"
#include "base/sim/test_world.h"
#include "gtest/gtest.h"

namespace tholos::node {
namespace {

base::Task<void> NoteSlowly(std::string* stopped, char name) {
  co_await base::SleepFor(absl::Seconds(1));
  *stopped += name;
}

TEST(StopList, StopsByStageThenBackwardsAndOnce) {
  base::sim::TestWorld world;
  std::string stopped;
  StopList stops;
  stops.Add(StopStage::kStorage, [&] { stopped += 'e'; });
  stops.Add(StopStage::kServices, [&] { stopped += 'd'; });
  stops.Add(StopStage::kWork, [&] { stopped += 'b'; });
  stops.Add(StopStage::kServices, [&] { return NoteSlowly(&stopped, 'c'); });
  stops.Add(StopStage::kWork, [&] { return NoteSlowly(&stopped, 'a'); });
  world.Run(stops.RunThrough(StopStage::kServices));
  EXPECT_EQ(stopped, "abcd");
  world.Run(stops.RunThrough(StopStage::kAfterStorage));
  EXPECT_EQ(stopped, "abcde");
}

TEST(StopList, AStopWaitsForADrain) {
  base::sim::TestWorld world;
  std::string stopped;
  StopList stops;
  stops.Add(StopStage::kServices, [&] { return NoteSlowly(&stopped, 'a'); });
  stops.Add(StopStage::kStorage, [&] { stopped += 'b'; });
  std::vector<base::Task<void>> both;
  both.push_back(stops.RunThrough(StopStage::kServices));
  both.push_back(stops.RunThrough(StopStage::kAfterStorage));
  world.Run(base::WhenAll(std::move(both)));
  EXPECT_EQ(stopped, "ab");
}

}  // namespace
}  // namespace tholos::node
