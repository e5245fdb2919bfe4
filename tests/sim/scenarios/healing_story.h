// A cluster without hints, for tests of repair and of lost data.
#pragma once

#include <memory>
#include <optional>

#include "gmock/gmock.h"
#include "repair/service.h"
#include "tests/sim/scenarios/story.h"
#include "tests/sim/year/disks.h"

namespace tholos::sim {

// The seed sets the nodes' options (settings.cc): 30 has scheduled repair, and 3 and 15 do not.
class HealingStory : public CqlStory {
 public:
  explicit HealingStory(uint64_t seed = 3, size_t nodes = 3, int factor = 3,
                        base::SeededBugs faults = {})
      : CqlStory(nodes, factor, {.seed = seed, .faults = faults}) {
    cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
      return sent.verb == rpc::Verb::kHint ? absl::InfiniteDuration() : absl::ZeroDuration();
    });
  }

  data::TableId Rows() { return cluster().node(0)->cluster()->schema().FindTable("t", "rows")->id; }
  bool Create(const std::string& options = "gc_grace_seconds = 60") {
    return Start() && CreateTable("rows", "p bigint, c bigint, v text, PRIMARY KEY (p, c)") &&
           Execute("ALTER TABLE t.rows WITH " + options);
  }
  void Insert(int p, int c, Level level = Level::kQuorum) {
    ASSERT_EQ(Run(0,
                  base::StrCat("INSERT INTO t.rows (p, c, v) VALUES (", p, ", ", c, ", '",
                               std::string(500, 'v'), "')"),
                  level),
              absl::OkStatus());
  }

  template <typename Result>
  static base::Task<void> Into(base::Task<Result> task,
                               std::shared_ptr<std::optional<Result>> out) {
    *out = co_await std::move(task);
  }
  template <typename Result>
  Result On(int n, base::Task<Result> task) {
    const auto out = std::make_shared<std::optional<Result>>();
    cluster().machine(n).Spawn(Into(std::move(task), out));
    EXPECT_TRUE(Await([&] { return out->has_value(); }, absl::Minutes(1), "a call"));
    return out->value();
  }

  absl::StatusOr<repair::Totals> Repair(int n, repair::Mode mode = {}) {
    repair::Totals totals;
    uint64_t job = 0;
    do {
      const auto progress = On(n, cluster().node(n)->repair().jobs().Poll(
                                      {Rows(), {sstable::TokenInterval::All()}, {}, mode}, job));
      if (!progress.ok()) return progress.status();
      totals += progress->totals;
      job = progress->job;
    } while (job != 0);
    return totals;
  }
  // Returns what node n has on disk after a compaction.
  uint64_t CompactedBytes(int n) {
    bool done = false;
    cluster().FlushAndCompact(n, true, [&done] { done = true; });
    EXPECT_TRUE(Await([&] { return done; }, absl::Minutes(1), "a compaction"));
    return On(n, cluster().node(n)->engine().Stats(Rows()))->sstable_bytes;
  }
  repair::TableStatus Status(int n) { return On(n, cluster().node(n)->repair().Status()).back(); }
  bool Logged(int n, const std::string& text) {
    return testing::Value(cluster().machine(n).log().lines(),
                          testing::Contains(testing::HasSubstr(text)));
  }
  year::DirectoryCopy Copy(int n) {
    return year::CopyDirectory(cluster().machine(n).files().image(), cluster().DataDirectory(n));
  }
  bool RollBack(int n, const year::DirectoryCopy& copy) {
    Kill(n);
    year::ReplaceDirectory(cluster().machine(n).files().image(), cluster().DataDirectory(n), copy);
    return Boot(n);
  }
  void StepClocks(absl::Duration step) {
    for (const int n : cluster().InUse()) cluster().wall_clocks().Step(n, step);
  }
  void DeleteAndPurge(const std::string& where) {
    ASSERT_TRUE(Run(0, "DELETE FROM t.rows WHERE " + where, Level::kAll).ok());
    simulation().RunFor(absl::Minutes(3));
    for (const int n : cluster().InUse()) CompactedBytes(n);
  }
  void Block(std::vector<rpc::Verb> verbs) {
    cluster().network().SetFilter([verbs = std::move(verbs)](const rpc::SimNetwork::Sent& sent) {
      return sent.verb == rpc::Verb::kHint || std::ranges::count(verbs, sent.verb) > 0
                 ? absl::InfiniteDuration()
                 : absl::ZeroDuration();
    });
  }
  size_t Snapshots(int n) { return On(n, cluster().node(n)->engine().ListSnapshots())->size(); }
};

// Removes the table's files with that suffix. Without a suffix, the ledger is emptied too.
inline void LoseFiles(HealingStory& story, int n, const std::string& suffix,
                      const std::string& table = "/t.rows-") {
  base::sim::DiskImage& disk = story.cluster().machine(n).files().image();
  const std::string directory = story.cluster().DataDirectory(n);
  year::DirectoryCopy copy = year::CopyDirectory(disk, directory);
  std::erase_if(copy, [&](const auto& file) {
    return file.first.find(table) != std::string::npos && file.first.ends_with(suffix);
  });
  if (suffix.empty()) copy[directory + "/repair.ledger"] = "";
  year::ReplaceDirectory(disk, directory, copy);
}

}  // namespace tholos::sim
