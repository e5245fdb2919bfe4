// A cluster whose features have all stored marker texts, for the tests of encryption and of purges.
#pragma once

#include "absl/strings/match.h"
#include "encryption/keyring.h"
#include "gmock/gmock.h"
#include "tests/sim/scenarios/backup_story.h"
#include "tests/sim/year/disks.h"

namespace tholos::sim {

class PrivacyStory : public BackupStory {
 public:
  PrivacyStory(backup::MemoryStores& stores, int nodes,
               std::shared_ptr<encryption::Keyring> first_keyring = nullptr,
               const base::SeededBugs& faults = {})
      : BackupStory(stores, nodes, /*seed=*/3, "datacenter1", ClusterOptions().disk_bytes,
                    std::move(first_keyring), faults) {}

  void CreateTables(const std::string& options = "") {
    CreateRows(3);
    Run("CREATE TABLE t.people (id text PRIMARY KEY, email text, city text, notes map<int, text>, "
        "phone text) "
        "WITH compression = {'enabled': false} AND cdc = true" +
        options);
    Run("CREATE INDEX ON t.people (city)");
    Run("CREATE MATERIALIZED VIEW t.by_email AS SELECT * FROM t.people WHERE email IS NOT NULL AND "
        "id IS NOT NULL "
        "PRIMARY KEY (email, id) WITH compression = {'enabled': false}");
    Pass(absl::Seconds(20));
  }
  // Writes four rows, `id`0 to `id`3, in four ways. All their values begin with `marker`.
  void WritePeople(const std::string& id, const std::string& marker) {
    const auto insert = [&](int n) {
      return base::StrCat("INSERT INTO t.people (id, email, city, notes) VALUES ('", id, n, "', '",
                          marker, "-email", n, "', '", marker, "-city', {1: '", marker, "-note'})");
    };
    Run(insert(0));
    Run(insert(1) + " IF NOT EXISTS");
    Run(base::StrCat("BEGIN BATCH ", insert(2), "; ", insert(3), "; APPLY BATCH"));
  }
  void Flush() {
    for (const int n : cluster().InUse())
      if (cluster().serving(n))
        ExpectOk(On(n, [](node::Node& node) { return node.engine().Flush(std::nullopt); }));
  }
  year::DirectoryCopy FilesOf(int n) {
    return year::CopyDirectory(cluster().machine(n).files().image(), cluster().DataDirectory(n));
  }
  // The files of all nodes that have this text.
  std::vector<std::string> Holders(const std::string& marker) {
    std::vector<std::string> paths;
    for (const int n : cluster().InUse())
      for (const auto& [path, content] : FilesOf(n))
        if (absl::StrContains(content.value_or(""), marker))
          paths.push_back(cluster().name(n) + path);
    return paths;
  }
};

}  // namespace tholos::sim
