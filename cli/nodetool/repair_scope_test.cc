#include "cli/nodetool/repair_scope.h"

#include "cli/nodetool/verbs.h"
#include "gtest/gtest.h"

namespace tholos::cli::nodetool {
namespace {

// The nodes a and b are in one datacenter, and c is down in another.
size_t RangesOfA(const std::vector<std::string>& words, const std::vector<std::string>& replicas) {
  pb::GetRingResponse ring;
  for (const std::string name : {"b", "c", "a"}) {
    pb::RingEntry& entry = *ring.add_entries();
    entry.set_token(ring.entries_size());
    entry.set_host_id(name);
    entry.set_address(name + ":7000");
    entry.set_datacenter(name == "c" ? "west" : "east");
    entry.set_up(name != "c");
    for (const std::string& replica : replicas) entry.add_replicas(replica + ":7000");
  }
  Arguments arguments;
  ParseRest({}, FindVerb("repair")->options, words, 0, &arguments, &arguments);
  return RangesToRepair("a", arguments, ring).size();
}

TEST(RepairScope, RefusesOnlyOptionsThatLeaveOutAReplica) {
  for (const auto& words : std::vector<std::vector<std::string>>{
           {"-local"}, {"-force"}, {"-dc", "east"}, {"-hosts", "a,b:7000"}}) {
    EXPECT_EQ(RangesOfA(words, {"a", "b"}), 1);
    EXPECT_THROW(RangesOfA(words, {"a", "c"}), UsageError) << words[0];
  }
  EXPECT_EQ(RangesOfA({"-dc", "east", "-dc", "west"}, {"a", "c"}), 1);
}

TEST(RepairScope, PrimaryRangesIncludeThoseOfADatacenterWithoutTheKeyspace) {
  EXPECT_EQ(RangesOfA({"-pr"}, {"a", "b", "c"}), 1);
  EXPECT_EQ(RangesOfA({"-pr"}, {"a", "b"}), 2);
}

}  // namespace
}  // namespace tholos::cli::nodetool
