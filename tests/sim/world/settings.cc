#include "tests/sim/world/settings.h"

#include <algorithm>

#include "base/check.h"
#include "base/checksum.h"
#include "node/node_options.h"

namespace tholos::sim {
namespace {

using node::NodeOptions;

struct Setting {
  std::string_view name;
  double share;                           // of the workloads' seeds that have it
  bool (*is_in_scenario)(uint64_t seed);  // A scripted scenario chooses its settings by its seed.
  void (*apply)(NodeOptions& options, uint64_t start);
};

// clang-format off
constexpr Setting kSettings[] = {
    {"shared_memory", 0.25, [](uint64_t seed) { return seed % 4 == 1; },
     [](NodeOptions& o, uint64_t) { o.engine.memory_shared = true; o.engine.cache_bytes_max = 128 << 10; }},
    // Clocks are up to an hour off. With the shipped bound such nodes refuse writes that need their clocks. Without it they take them,
    // and nothing may be lost either way.
    {"bounded_clock_skew", 0.2, [](uint64_t seed) { return seed % 5 == 0; },
     [](NodeOptions& o, uint64_t) { o.clock_skew_max = NodeOptions().clock_skew_max; }},
    // Scheduled repair would hide most lost writes from the checkers.
    {"frequent_repair", 0.25, [](uint64_t seed) { return seed % 4 == 2; },
     [](NodeOptions& o, uint64_t) { o.repair.interval = absl::Seconds(20); }},
    {"small_repair_pages", 0.67, [](uint64_t seed) { return seed % 3 != 0; },
     [](NodeOptions& o, uint64_t) { o.repair.page_bytes = 8 << 10; }},
    {"repair_skips_small_ranges", 0.7, [](uint64_t seed) { return seed % 7 < 5; },
     [](NodeOptions& o, uint64_t) { o.repair.skip_bytes_min = 0; }},
    {"small_repair_sessions", 0.15, [](uint64_t seed) { return seed % 7 == 0; },
     [](NodeOptions& o, uint64_t) { o.repair.session_bytes = 32 << 10; }},
    // Small tables are then compared by digests between datacenters, too.
    {"small_throttled_pages", 0.15, [](uint64_t seed) { return seed % 8 == 6; },
     [](NodeOptions& o, uint64_t) { o.repair.throttled_page_bytes = 2 << 10; }},
    {"changing_sharding", 0.2, [](uint64_t seed) { return seed % 5 == 4; },
     [](NodeOptions& o, uint64_t start) { o.sharding_ignore_msb = static_cast<int>(start % 3 * 5); }},
    {"few_open_files", 0.15, [](uint64_t seed) { return seed % 6 == 5; },
     [](NodeOptions& o, uint64_t) { o.engine.open_sstables_max = 4; }},
    {"merged_streams", 0.67, [](uint64_t seed) { return seed % 3 != 1; },
     [](NodeOptions& o, uint64_t) { o.merged_stream_bytes_min = 0; }},
    {"short_metadata_log", 0.2, [](uint64_t) { return false; },
     [](NodeOptions& o, uint64_t) { o.metadata_entries_kept = 5; }},
    // A watch then reads its logs a few entries at a time.
    {"small_watch_memory", 0.25, [](uint64_t) { return false; },
     [](NodeOptions& o, uint64_t) { o.watch_bytes_max = 64 << 10; }},
    // SimCluster applies it.
    {"uneven_timers", 0.4, [](uint64_t) { return false; }, [](NodeOptions&, uint64_t) {}},
};
// clang-format on

}  // namespace

Settings::Settings(uint64_t seed, Planner* planner) {
  for (size_t i = 0; i < std::size(kSettings); ++i) {
    const Setting& setting = kSettings[i];
    const bool drawn =
        base::RandomStream(base::Checksum64(setting.name, seed)).Chance(setting.share);
    if (planner == nullptr ? setting.is_in_scenario(seed)
                           : planner->HasFeature(setting.name, drawn))
      chosen_.push_back(i);
  }
}

bool Settings::Has(std::string_view name) const {
  THOLOS_CHECK(std::ranges::count(kSettings, name, &Setting::name) == 1) << name;
  return std::ranges::any_of(chosen_, [name](size_t i) { return kSettings[i].name == name; });
}

void Settings::ApplyTo(NodeOptions& options, uint64_t start) const {
  // Small, so that flushes, rotations and compactions happen within a run.
  options.engine.memtable_bytes_max = 64 << 10;
  options.engine.commitlog_segment_bytes = 64 << 10;
  options.engine.commitlog_bytes_max = 512 << 10;
  options.engine.mutation_bytes_max = 16 << 10;
  options.metadata_entries_kept = 50;
  options.statement_statistics = false;
  options.engine.memory_shared = false;
  options.clock_skew_max = absl::InfiniteDuration();
  options.repair.interval = absl::InfiniteDuration();
  for (const size_t i : chosen_) kSettings[i].apply(options, start);
}

}  // namespace tholos::sim
