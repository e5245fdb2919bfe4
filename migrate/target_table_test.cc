#include "migrate/target_table.h"

#include <map>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::migrate {
namespace {

// The table k.t exists in a cluster that only answers queries.
class TargetTableTest : public testing::Test {
 protected:
  ImportTarget Prepare(const std::vector<std::string>& texts) {
    std::vector<SchemaScript> scripts;
    scripts.reserve(texts.size());
    for (const std::string& text : texts) scripts.push_back(ParseSchemaScript(text).value());
    const TargetCluster cluster{
        .run = [this](const std::string& statement) { return Answer(statement); },
        .report = [this](const std::string& line) { reported_.push_back(line); }};
    return PrepareTarget(cluster, {"k", "t"}, scripts).value();
  }

  TargetCluster::Rows Answer(const std::string& statement) const {
    if (statement.starts_with("DESCRIBE TABLE")) return described_;
    if (absl::StrContains(statement, "dropped_columns")) return dropped_;
    EXPECT_THAT(statement, testing::StartsWith("SELECT table_name"));
    return {{"t"}};
  }

  // The script drops `gone`, and drops and adds `again`, at millisecond 1.
  static inline const std::string kCreate =
      "CREATE TABLE k.t (k int PRIMARY KEY, v int, w int, again int, gone int);";
  static inline const std::string kScript = kCreate +
                                            "ALTER TABLE k.t DROP again USING TIMESTAMP 1500;"
                                            "ALTER TABLE k.t ADD again int;"
                                            "ALTER TABLE k.t DROP gone USING TIMESTAMP 1500;";
  TargetCluster::Rows described_;
  TargetCluster::Rows dropped_;
  std::vector<std::string> reported_;
};

TEST_F(TargetTableTest, FindsColumnsThatOnlyTholosDropped) {
  using Drops = std::map<std::string, LocalDrop>;
  const std::string first = std::string(7, '\0') + '\1';
  const std::string later = std::string(7, '\0') + '\2';
  described_ = {{"CREATE TABLE k.t (k int PRIMARY KEY, v int, w int, again int);"}};
  dropped_ = {{"again", first}, {"gone", later}};
  EXPECT_EQ(Prepare({kScript}).local_drops, Drops());
  EXPECT_EQ(Prepare({kCreate, kScript}).local_drops, Drops());
  EXPECT_THAT(reported_, testing::IsEmpty());
  EXPECT_EQ(Prepare({}).local_drops,
            (Drops{{"again", LocalDrop::kUnknownInSource}, {"gone", LocalDrop::kUnknownInSource}}));

  // Here `w` was added again, and `again` was not.
  described_ = {{"CREATE TABLE k.t (k int PRIMARY KEY, w int);"}};
  dropped_ = {{"again", first}, {"v", later}, {"w", later}};
  EXPECT_EQ(Prepare({kScript}).local_drops, (Drops{{"again", LocalDrop::kLiveInSource},
                                                   {"v", LocalDrop::kLiveInSource},
                                                   {"w", LocalDrop::kLiveInSource}}));
}

TEST_F(TargetTableTest, WarnsOfWhatAHalfCreatedTableLacks) {
  described_ = {{kCreate}, {"CREATE INDEX other_name ON k.t (v);"}};
  Prepare({kScript + "CREATE INDEX by_v ON k.t (v); CREATE INDEX by_w ON k.t (w);"});
  EXPECT_THAT(reported_,
              testing::ElementsAre(testing::HasSubstr("k.t still has column gone"),
                                   testing::ContainsRegex("k.t lacks an index.* by_w ")));
}

}  // namespace
}  // namespace tholos::migrate
