// What statements say about options, beside the transcripts, which show no warnings.
#include "cql/testing/memory_node.h"
#include "gmock/gmock.h"

namespace tholos::cql {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class OptionWarningsTest : public testing::Test {
 protected:
  void SetUp() override {
    Warnings(
        "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
        "1}");
  }
  std::vector<std::string> Warnings(const std::string& statement) {
    const auto result = node_.Execute(statement);
    EXPECT_TRUE(result.ok()) << result.status();
    return result.ok() ? result->warnings : std::vector<std::string>();
  }

  MemoryNode node_;
};

TEST_F(OptionWarningsTest, WhatDoesNothingIsSaidWhenItIsSet) {
  EXPECT_THAT(Warnings("CREATE TABLE ks.t (k int PRIMARY KEY) WITH cdc = true AND "
                       "gc_grace_seconds = 5 AND read_repair_chance = 0.1"),
              ElementsAre("ks.t: these options do nothing here: read_repair_chance"));
  EXPECT_THAT(Warnings("ALTER TABLE ks.t WITH min_index_interval = 256"),
              ElementsAre("ks.t: these options do nothing here: min_index_interval"));
  EXPECT_THAT(Warnings("ALTER TABLE ks.t WITH gc_grace_seconds = 6"), IsEmpty());
  // An ignored option is named even if nothing changes.
  EXPECT_THAT(Warnings("ALTER TABLE ks.t WITH min_index_interval = 256"), testing::SizeIs(1));
}

TEST_F(OptionWarningsTest, TheIdOfADroppedTableIsNotGivenAgain) {
  const std::string create =
      "CREATE TABLE ks.t (k int PRIMARY KEY) WITH ID = 5a1c395e-b41f-11e5-9f22-ba0be0483c18";
  EXPECT_THAT(Warnings(create), IsEmpty());
  const data::TableId id = node_.state.Get()->schema().FindTable("ks", "t")->id;
  EXPECT_EQ(id.ToString(), "5a1c395e-b41f-11e5-9f22-ba0be0483c18");
  Warnings("DROP TABLE ks.t");
  EXPECT_THAT(Warnings(create), ElementsAre(HasSubstr("a table ks.t was dropped")));
  EXPECT_NE(node_.state.Get()->schema().FindTable("ks", "t")->id, id);
}

}  // namespace
}  // namespace tholos::cql
