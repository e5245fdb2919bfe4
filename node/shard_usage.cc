#include "node/shard_usage.h"

#include <array>
#include <utility>

#include "absl/debugging/symbolize.h"
#include "absl/strings/escaping.h"
#include "base/async/scheduler.h"
#include "base/real/block_on.h"
#include "base/strings.h"

namespace tholos::node {
namespace {

constexpr absl::Duration kUsagePeriod = absl::Seconds(1);
constexpr absl::Duration kStallLogPeriod = absl::Minutes(1);

}  // namespace

ShardUsage::ShardUsage(Deps deps) : deps_(std::move(deps)) {
  base::BlockOn(deps_.executor.shard(0), Start());
}

ShardUsage::~ShardUsage() { base::BlockOn(deps_.executor.shard(0), Stop()); }

base::Task<void> ShardUsage::Start() {
  // No client has waited for the node's start.
  for (int shard = 0; shard < deps_.executor.shard_count(); ++shard)
    co_await base::RunOn(deps_.executor.shard(shard), Collect(shard));
  base::Counter& count =
      deps_.metrics.AddCounter("tholos_shard_stalls_total",
                               "Pieces of work that held a shard for more than 5 ms of CPU time.");
  jobs_.Start({.name = "node.shard_usage", .period = kUsagePeriod}, &ShardUsage::Run, this, &count,
              base::MonotonicTime(), absl::Duration());
}

base::Task<void> ShardUsage::Stop() { co_await jobs_.Stop(); }

// Within a minute of a line, only a stall that is twice as long gets another.
base::Task<void> ShardUsage::Run(base::Counter* count, base::MonotonicTime& quiet_until,
                                 absl::Duration& logged) {
  const base::Clock& clock = base::Loop::Current().clock();
  for (int shard = 0; shard < deps_.executor.shard_count(); ++shard) {
    const base::RealLoop::Stalls stalls =
        co_await base::RunOn(deps_.executor.shard(shard), Collect(shard));
    count->Add(stalls.count);
    if (stalls.count == 0 || (clock.Now() < quiet_until && stalls.time < 2 * logged)) continue;
    quiet_until = clock.Now() + kStallLogPeriod;
    logged = stalls.time;
    co_await base::RunOn(deps_.executor.background(), Report(shard, stalls));
  }
}

base::Task<base::RealLoop::Stalls> ShardUsage::Collect(int shard) const {
  base::RealLoop& loop = deps_.executor.shard(shard);
  for (const auto& [work_class, nanos] : loop.scheduler()->TakeUsedNanos()) {
    deps_.metrics
        .AddCounter("tholos_shard_busy_microseconds_total",
                    "Time that shards have worked, by role.",
                    {{"role", std::string(deps_.name_of_class(work_class))}})
        .Add(nanos / 1000);
  }
  co_return loop.TakeStalls();
}

// Finding a symbol reads the program's file.
base::Task<void> ShardUsage::Report(int shard, base::RealLoop::Stalls stalls) const {
  std::array<char, 256> symbol = {};
  std::string place = stalls.code == nullptr ? "a callback, such as the start of a request"
                                             : "a function without a symbol";
  if (stalls.code != nullptr && absl::Symbolize(stalls.code, symbol.data(), symbol.size()))
    place = symbol.data();
  deps_.log.Info("stall", base::StrCat("shard ", shard, " was held for ",
                                       absl::ToInt64Milliseconds(stalls.time), " ms by work for ",
                                       absl::Utf8SafeCEscape(base::ToAbsl(
                                           deps_.name_of_class(stalls.owner.work_class))),
                                       " that began in ", place));
  co_return;
}

}  // namespace tholos::node
