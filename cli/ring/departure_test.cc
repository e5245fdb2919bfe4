#include "cli/ring/departure.h"

#include <gtest/gtest.h>

namespace tholos::cli {
namespace {

namespace pb = ::tholos::v1;
using State = MoveState;

// The first of three nodes tells that the third is in this state; with "" it is not there.
pb::GetStatusResponse Status(const std::string& third) {
  pb::GetStatusResponse status;
  status.set_host_id("a");
  for (const char* id : {"a", "b", "c"}) {
    if (*id == 'c' && third.empty()) continue;
    pb::NodeStatus* node = status.add_nodes();
    node->set_host_id(id);
    node->set_address(std::string("host-") + id + ":7000");
    node->set_client_address(std::string("host-") + id + ":9043");
    node->set_state(*id == 'c' ? third : "NORMAL");
    node->set_up(*id != 'c');
  }
  return status;
}

TEST(Departure, KnowsTheNodeAndWhoTellsOfIt) {
  for (const char* name : {"c", "host-c", "host-c:7000"}) {
    const Departure departure(Status("NORMAL"), name);
    EXPECT_EQ(departure.host_id(), "c") << name;
    EXPECT_EQ(HostToWatch("host-a", Status("NORMAL"), {departure}), "host-a") << name;
  }
  EXPECT_EQ(Departure(Status("NORMAL"), "").host_id(), "a");
  EXPECT_EQ(Departure(Status("NORMAL"), "host-d").host_id(), "");
}

TEST(Departure, IsWatchedThroughANodeThatStaysOrThroughTheSocket) {
  pb::GetStatusResponse status = Status("NORMAL");
  const Departure self(status, "");
  EXPECT_EQ(HostToWatch("host-a", status, {self}), "host-b:9043");
  EXPECT_EQ(HostToWatch("./tholos.sock", status, {self}), "./tholos.sock");
  status.mutable_nodes(2)->set_up(true);
  EXPECT_EQ(HostToWatch("host-a", status, {self, Departure(status, "c")}), "host-b:9043");
}

TEST(Departure, EndsWhenTheNodeIsGoneOrStays) {
  const absl::Time start = absl::FromUnixSeconds(1000);
  Departure gone(Status("NORMAL"), "c");
  EXPECT_EQ(gone.Look(Status("NORMAL"), start), MoveState::kGoesOn);  // not heard of yet
  EXPECT_EQ(gone.Look(Status("LEAVING"), start), MoveState::kGoesOn);
  EXPECT_EQ(gone.Look(Status(""), start), MoveState::kDone);

  Departure cancelled(Status("NORMAL"), "c");
  EXPECT_EQ(cancelled.Look(Status("LEAVING"), start), MoveState::kGoesOn);
  EXPECT_EQ(cancelled.Look(Status("NORMAL"), start), MoveState::kCancelled);

  Departure unseen(Status("NORMAL"), "c");
  EXPECT_EQ(unseen.Look(Status("NORMAL"), start), MoveState::kGoesOn);
  EXPECT_EQ(unseen.Look(Status("NORMAL"), start + absl::Seconds(11)), MoveState::kCancelled);
}

}  // namespace
}  // namespace tholos::cli
