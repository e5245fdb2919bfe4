#include "cql/statistics/hot_partitions.h"

#include <map>

namespace tholos::cql {

void HotPartitions::Sample(Access access, const base::Uuid& table, const data::DecoratedKey& key) {
  constexpr size_t kCountersMax = 32;
  const int64_t now = NowSeconds();
  Second& second = seconds_[now % kSeconds];
  if (second.number != now) second = {.number = now};
  std::vector<Counter>& counters = second.counters;
  auto counter = std::ranges::find_if(counters, [&](const Counter& c) {
    return c.name.token == key.token && c.name.table == table;
  });
  if (counter == counters.end()) {
    if (counters.size() < kCountersMax) counters.emplace_back();
    counter = std::ranges::min_element(counters, {}, &Counter::rank);
    *counter = {
        .name = {table, key.token, key.key.size() <= PartitionName::kKeyBytesMax ? key.key : ""},
        .rank = counter->rank};
  }
  counter->rank += period_;
  (access == Access::kRead ? counter->reads : counter->writes) += period_;
  period_ = uint64_t{1} << std::min<uint64_t>(++second.samples / 64, 6);
  // A fixed gap could stay in step with a client's loop.
  until_sample_ = 1 + random_.Below((2 * period_) - 1);
}

std::vector<HotPartition> HotPartitions::Read() const {
  const int64_t now = NowSeconds();
  std::vector<HotPartition> all;
  std::map<PartitionName, size_t> positions;
  for (const Second& second : seconds_) {
    const int64_t age = now - second.number;
    if (age >= kSeconds) continue;
    for (const Counter& counter : second.counters) {
      const auto [position, is_new] = positions.try_emplace(counter.name, all.size());
      if (is_new)
        all.push_back(
            {counter.name, std::vector<uint64_t>(kSeconds), std::vector<uint64_t>(kSeconds)});
      all[position->second].reads[age] = counter.reads;
      all[position->second].writes[age] = counter.writes;
    }
  }
  return all;
}

}  // namespace tholos::cql
