#include "cli/load/counter_ids.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cli {
namespace {

constexpr absl::Time kStart = absl::FromUnixSeconds(1'000'000);

LoadProgress LoadOfCounters() { return {.table_id = "t", .layout = 1, .file_bytes = 100}; }

CounterIds Resume(CounterIds& ids, uint64_t settled) {
  LoadProgress saved = LoadOfCounters();
  saved.records = settled;
  saved.counters = ids.ProgressAt(settled);
  return CounterIds::For(saved, LoadOfCounters(), 99).value();
}

TEST(CounterIds, RecordsInDoubtKeepTheirIdsForAnHour) {
  CounterIds first = CounterIds::For({}, LoadOfCounters(), 7).value();
  EXPECT_TRUE(first.Reserve(0, kStart - absl::Hours(5)));
  EXPECT_FALSE(first.Reserve(1023, kStart));
  EXPECT_TRUE(first.Reserve(1024, kStart));
  CounterIds second = Resume(first, 1030);
  EXPECT_EQ(second.IdOf(1030), first.IdOf(1030));
  EXPECT_NE(second.IdOf(1031), first.IdOf(1030));
  EXPECT_TRUE(second.CheckRemembered(1030, kStart + absl::Minutes(59)).ok());
  EXPECT_FALSE(second.CheckRemembered(2047, kStart + absl::Hours(1)).ok());
  EXPECT_TRUE(second.CheckRemembered(2048, kStart + absl::Hours(1)).ok());

  // An orderly stop of the second run does not settle what the first one sent.
  EXPECT_FALSE(second.Reserve(1030, kStart + absl::Minutes(59)));
  second.StopBefore(1031);
  EXPECT_FALSE(Resume(second, 1031).CheckRemembered(1031, kStart + absl::Hours(1)).ok());
}

TEST(CounterIds, AnOrderlyStopResumesAtAnyTime) {
  CounterIds first = CounterIds::For({}, LoadOfCounters(), 7).value();
  first.Reserve(0, kStart);
  first.StopBefore(10);
  EXPECT_TRUE(Resume(first, 10).CheckRemembered(10, kStart + absl::Hours(100)).ok());
  EXPECT_FALSE(Resume(first, 9).CheckRemembered(9, kStart + absl::Hours(100)).ok());
}

TEST(CounterIds, ALoadStartsAnewOnlyIfNothingCountsTwiceUnasked) {
  const CounterProgress sent{.seed = 7, .sent = 5};
  const struct {
    const char* earlier;
    LoadProgress before;
    bool starts;
  } cases[] = {{"into another table", {"u", 1, 100, 5, false, sent}, true},
               {"finished", {"t", 1, 100, 5, true, sent}, true},
               {"finished another file", {"t", 1, 90, 5, true, sent}, true},
               {"had only bad rows", {"t", 2, 100, 5, false, CounterProgress{.seed = 7}}, true},
               {"finished with other options", {"t", 2, 100, 5, true, sent}, false},
               {"before the file was edited", {"t", 1, 90, 5, false, sent}, false},
               {"by an earlier release", {"t", 1, 100, 5, false, std::nullopt}, false}};
  const std::string new_id = CounterIds::For({}, LoadOfCounters(), 99)->IdOf(0);
  for (const auto& c : cases) {
    const auto ids = CounterIds::For(c.before, LoadOfCounters(), 99);
    EXPECT_EQ(ids.ok() ? ids->IdOf(0) : "", c.starts ? new_id : "") << c.earlier;
  }
}

}  // namespace
}  // namespace tholos::cli
