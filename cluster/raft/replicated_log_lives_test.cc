// Lives of a replicated log: clients on all nodes propose and read while processes are killed, the
// power fails, links are cut, messages are lost and disks fail. THOLOS_SEED and THOLOS_SEEDS choose.
//
// At every moment: all nodes have applied the same entries in the same order, and a node comes back
// with at least what it had applied. In the end, when all is mended: what was acknowledged is there
// once, what was refused is not, and the log goes on.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/raft/testing_cluster.h"

namespace tholos::cluster::raft {
namespace {

using base::sim::SeedCountFromEnvironment;
using base::sim::SeedFromEnvironment;

class Life {
 public:
  struct Counts {
    uint64_t acknowledged = 0;
    uint64_t refused = 0;
    uint64_t uncertain = 0;
    uint64_t reads = 0;
    uint64_t faults = 0;
    uint64_t entries = 0;
    absl::Duration well_after;
  };

  Life(uint64_t seed, base::SeededBugs faults)
      : cluster_(seed), random_(cluster_.simulation.Stream("life")), nodes_(3 + seed % 3) {
    cluster_.faults = faults;
    cluster_.entries_kept = 3 + random_.Below(60);
    cluster_.on_boot = [this](TestingLogs::Process& process) {
      process.machine.on_change = [this, n = process.n](const std::vector<std::string>& entries) {
        Applied(n, entries);
      };
    };
  }

  std::string Run(absl::Duration span) {
    const int voters = 1 + static_cast<int>(random_.Below(static_cast<uint64_t>(nodes_)));
    std::vector<int> first;
    for (int n = 1; n <= voters; ++n) first.push_back(n);
    cluster_.BootAll(nodes_, first);
    for (int n = 1; n <= nodes_; ++n) SpawnClients(n);
    const base::MonotonicTime end = cluster_.simulation.now() + span;
    while (cluster_.simulation.now() < end && violation_.empty()) {
      cluster_.simulation.RunFor(random_.Unit() * absl::Seconds(2));
      Harm();
    }
    if (violation_.empty()) Mend();
    return violation_;
  }
  const Counts& counts() const { return counts_; }

 private:
  void Violated(std::string what) {
    if (violation_.empty()) violation_ = std::move(what);
  }

  // All entries that node n has applied.
  void Applied(int n, const std::vector<std::string>& entries) {
    for (size_t i = applied_[n].size_checked; i < entries.size(); ++i) {
      if (i == history_.size()) history_.push_back(entries[i]);
      if (history_[i] != entries[i]) {
        Violated(base::StrCat("entry ", i + 1, " of node ", n, " is \"", entries[i], "\", not \"",
                              history_[i], "\""));
      }
    }
    applied_[n].size_checked = entries.size();
    applied_[n].most = std::max(applied_[n].most, entries.size());
  }

  // A start with a failing disk fails, as it should.
  void Boot(int n) {
    cluster_.Node(n).files().faults().sync_errors = 0;
    cluster_.Node(n).files().faults().write_errors = 0;
    applied_[n].size_checked = 0;
    TestingLogs::Process& process = cluster_.Boot(n);
    cluster_.simulation.RunUntil([&] { return process.started.has_value(); }, absl::Minutes(1));
    if (!process.started->ok()) return Violated(process.started->ToString());
    if (process.applied_at_start < applied_[n].most) {
      Violated(base::StrCat("node ", n, " had applied ", applied_[n].most,
                            " entries and came back with ", process.applied_at_start));
    }
    SpawnClients(n);
  }

  void SpawnClients(int n) {
    for (int i = 0; i < 2; ++i) {
      cluster_.Node(n).Spawn(Client(this, &cluster_[n], random_.Next()));
    }
  }

  static base::Task<void> Client(Life* life, TestingLogs::Process* process, uint64_t seed) {
    base::RandomStream random(seed);
    while (!process->started.has_value()) co_await base::SleepFor(absl::Milliseconds(1));
    while (!life->mended_) {
      co_await base::SleepFor(random.Unit() * absl::Milliseconds(300));
      const base::Deadline deadline = process->In(random.Unit() * absl::Seconds(3));
      if (!process->log->exists() || random.Chance(0.05)) {
        const int other = 1 + static_cast<int>(random.Below(static_cast<uint64_t>(life->nodes_)));
        [[maybe_unused]] const absl::Status caught_up = co_await process->log->CatchUp(
            random.Below(life->history_.size() + 1), {TestingLogs::Name(other), 7000}, deadline);
        continue;
      }
      if (random.Chance(0.3)) {
        const uint64_t seen = life->history_.size();
        if (!(co_await process->log->ReadBarrier(deadline)).ok()) continue;
        ++life->counts_.reads;
        if (process->log->applied() < seen) {
          life->Violated(base::StrCat("a read on node ", process->n, " sees ",
                                      process->log->applied(), " of ", seen, " entries"));
        }
        continue;
      }
      const std::string entry = base::StrCat("entry ", ++life->proposed_);
      const auto index = co_await process->log->Propose(entry, deadline);
      if (index.ok()) {
        life->acknowledged_[entry] = *index;
        if (process->log->applied() < *index) life->Violated("acknowledged, and not applied here");
      } else if (absl::IsUnavailable(index.status())) {
        life->refused_.insert(entry);
      } else {
        ++life->counts_.uncertain;
      }
    }
  }

  void Harm() {
    const int n = 1 + static_cast<int>(random_.Below(static_cast<uint64_t>(nodes_)));
    const bool up = cluster_.processes.contains(n);
    ++counts_.faults;
    switch (random_.Below(9)) {
      case 0:
      case 1:
        if (up) cluster_.Kill(n, /*power_loss=*/random_.Chance(0.7));
        break;
      case 2:
      case 3:
        for (int m = 1; m <= nodes_; ++m) {
          if (!cluster_.processes.contains(m)) Boot(m);
        }
        break;
      case 4: {
        const int other = 1 + static_cast<int>(random_.Below(static_cast<uint64_t>(nodes_)));
        cluster_.network.Cut(TestingLogs::Name(n), TestingLogs::Name(other));
        break;
      }
      case 5:
        cluster_.Isolate(n);
        break;
      case 6:
        cluster_.Heal();
        break;
      case 7:
        cluster_.network.defaults().loss = random_.Chance(0.5) ? 0 : 0.3 * random_.Unit();
        cluster_.network.defaults().duplicates = 0.2 * random_.Unit();
        cluster_.network.defaults().slow_messages = 0.1 * random_.Unit();
        break;
      default:
        ChangeVoters();
    }
    const int ill = 1 + static_cast<int>(random_.Below(static_cast<uint64_t>(nodes_)));
    base::sim::DiskFaults& disk = cluster_.Node(ill).files().faults();
    disk.sync_errors = disk.write_errors = random_.Chance(0.3) ? 0.2 * random_.Unit() : 0;
  }

  void ChangeVoters() {
    const int leader = cluster_.Leader();
    if (leader == 0) return;
    std::vector<int> wanted;
    for (int n = 1; n <= nodes_; ++n) {
      if (random_.Chance(0.6)) wanted.push_back(n);
    }
    if (wanted.empty()) wanted.push_back(leader);
    cluster_.Node(leader).Spawn(Step(&cluster_[leader], TestingLogs::Ids(std::move(wanted))));
  }
  static base::Task<void> Step(TestingLogs::Process* process, std::vector<NodeId> wanted) {
    [[maybe_unused]] const absl::Status stepped =
        co_await process->log->StepVotersTowards(std::move(wanted), process->In(absl::Seconds(2)));
  }

  void Mend() {
    cluster_.network.defaults() = {};
    cluster_.Heal();
    for (int n = 1; n <= nodes_; ++n) {
      base::sim::DiskFaults& disk = cluster_.Node(n).files().faults();
      disk.sync_errors = disk.write_errors = 0;
    }
    for (int n = 1; n <= nodes_; ++n) {
      if (!cluster_.processes.contains(n)) Boot(n);
    }
    const base::MonotonicTime begin = cluster_.simulation.now();
    cluster_.simulation.RunUntil(
        [&] {
          return std::all_of(cluster_.processes.begin(), cluster_.processes.end(),
                             [](const auto& process) { return process.second->log->exists(); });
        },
        absl::Minutes(1));
    for (int n = 1; n <= nodes_ && violation_.empty(); ++n) {
      // An old leader may have been asked; whoever wants to be sure asks again.
      absl::Status last = absl::UnknownError("");
      for (int i = 0; i < 10 && !last.ok(); ++i) {
        last = cluster_.Propose(n, base::StrCat("last of ", n, ", ", i), absl::Minutes(1)).status();
      }
      if (!last.ok()) return Violated(base::StrCat("mended, but: ", last.ToString()));
    }
    counts_.well_after = cluster_.simulation.now() - begin;
    mended_ = true;
    for (int n = 1; n <= nodes_ && violation_.empty(); ++n) {
      const absl::Status read = cluster_.Read(n, absl::Minutes(1));
      if (!read.ok()) return Violated(base::StrCat("mended, but: ", read.ToString()));
    }
    std::map<std::string, int> times;
    for (const std::string& entry : history_) ++times[entry];
    for (const auto& [entry, count] : times) {
      if (count > 1 && !entry.empty()) Violated(base::StrCat(entry, " is there ", count, " times"));
    }
    for (const auto& [entry, index] : acknowledged_) {
      if (times[entry] != 1 || history_[index - 1] != entry) {
        Violated(base::StrCat(entry, " was acknowledged and is there ", times[entry], " times"));
      }
    }
    for (const std::string& entry : refused_) {
      if (times[entry] != 0) Violated(base::StrCat(entry, " was refused and is there"));
    }
    counts_.acknowledged = acknowledged_.size();
    counts_.refused = refused_.size();
    counts_.entries = history_.size();
  }

  struct Progress {
    size_t size_checked = 0;  // in this life
    size_t most = 0;          // in all of them
  };

  std::vector<std::string> history_;
  std::map<int, Progress> applied_;
  std::map<std::string, uint64_t> acknowledged_;
  std::set<std::string> refused_;
  uint64_t proposed_ = 0;
  bool mended_ = false;
  std::string violation_;
  Counts counts_;
  TestingLogs cluster_;  // ends all clients when it goes
  base::RandomStream random_;
  const int nodes_;
};

TEST(ReplicatedLogLives, NothingThatWasAcknowledgedIsLost) {
  Life::Counts all;
  const uint64_t first = SeedFromEnvironment();
  const uint64_t count = SeedCountFromEnvironment(60);
  for (uint64_t seed = first; seed < first + count; ++seed) {
    Life life(seed, {});
    ASSERT_EQ(life.Run(absl::Seconds(60)), "") << "seed " << seed;
    all.acknowledged += life.counts().acknowledged;
    all.refused += life.counts().refused;
    all.uncertain += life.counts().uncertain;
    all.reads += life.counts().reads;
    all.faults += life.counts().faults;
    all.entries += life.counts().entries;
    all.well_after = std::max(all.well_after, life.counts().well_after);
  }
  std::printf(
      "%llu lives: %llu entries acknowledged, %llu refused, %llu uncertain, %llu reads, %llu "
      "faults, well again after %s at most\n",
      static_cast<unsigned long long>(count), static_cast<unsigned long long>(all.acknowledged),
      static_cast<unsigned long long>(all.refused), static_cast<unsigned long long>(all.uncertain),
      static_cast<unsigned long long>(all.reads), static_cast<unsigned long long>(all.faults),
      absl::FormatDuration(all.well_after).c_str());
  EXPECT_GT(all.acknowledged, 20 * count);
  EXPECT_LT(all.well_after, absl::Seconds(10));
}

// These lives can fail, too. All seeded bugs meet the pool of raft_pool_test.cc.
class LifeMutant : public testing::TestWithParam<const char*> {};

TEST_P(LifeMutant, IsFound) {
  const base::SeededBugs faults(GetParam());
  for (uint64_t seed = 1; seed <= 500; ++seed) {
    const std::string violation = Life(seed, faults).Run(absl::Seconds(60));
    if (violation.empty()) continue;
    EXPECT_EQ(Life(seed, {}).Run(absl::Seconds(60)), "")
        << "seed " << seed << " fails without the bug, too";
    std::printf("%-24s %6llu  %s\n", GetParam(), static_cast<unsigned long long>(seed),
                violation.c_str());
    return;
  }
  FAIL() << GetParam() << " survived";
}

INSTANTIATE_TEST_SUITE_P(All, LifeMutant,
                         testing::Values("vote_for_older_log", "read_without_quorum"),
                         [](const auto& info) { return std::string(info.param); });

TEST(ReplicatedLogLives, ASeedIsOneHistory) {
  const auto run = [] {
    Life life(7, {});
    const std::string violation = life.Run(absl::Seconds(20));
    return violation + base::StrCat(life.counts().entries, " ", life.counts().reads);
  };
  EXPECT_EQ(run(), run());
}

}  // namespace
}  // namespace tholos::cluster::raft
