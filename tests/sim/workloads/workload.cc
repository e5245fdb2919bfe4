#include "tests/sim/workloads/workload.h"

namespace tholos::sim {
namespace {

constexpr NamedWorkload kWorkloads[] = {
    {"mixed", RunMixed},
    {"datacenters", RunDatacenters},
    {"deletes", RunDeletes},
    {"batches", RunBatches},
    {"hints", RunHints},
    {"outage", RunOutage},
    {"repair", RunRepair},
    {"ttl", RunTtl},
    {"schema", RunSchema},
    {"ring", RunRing},
    {"decisions", RunDecisions},
    {"transactions", RunTransactions},
    {"popular", RunPopularTransactions},
    {"counters", RunCounters},
    {"counters-ring", RunCountersOfRing},
    {"counters-local", RunLocalCounters},
    {"indexes", RunIndexes},
    {"index-answers", RunIndexAnswers},
    {"year", RunYear},
    {"local", RunLocalLevels},
};

}  // namespace

std::span<const NamedWorkload> Workloads() { return kWorkloads; }

RunReport RunNamed(std::string_view workload, const RunOptions& options) {
  for (const NamedWorkload& each : kWorkloads)
    if (each.name == workload) return each.run(options);
  return RunSeed(options);
}

RunReport RunSeed(const RunOptions& options) {
  switch (options.seed % 8) {
    case 0:
      return options.seed / 8 % 4 == 3 ? RunRepair(options) : RunHints(options);
    case 1:
      return RunDeletes(options);
    case 2:
      return options.seed / 8 % 2 == 0 ? RunBatches(options) : RunSchema(options);
    case 3:
      return RunDatacenters(options);
    case 4:
      return RunOutage(options);
    case 5:
      return RunTtl(options);
    case 6:
      return options.seed / 8 % 2 == 0 ? RunSchema(options) : RunCounters(options);
    default:
      return RunMixed(options);
  }
}

}  // namespace tholos::sim
