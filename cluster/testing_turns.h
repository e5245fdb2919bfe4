// Metadata that tests take through changes of the ring, entry by entry.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/metadata.h"
#include "cluster/testing_cluster.h"
#include "gtest/gtest.h"
#include "ring/transfers.h"

namespace tholos::cluster::turns {

using ring::NodeStatus;

inline ring::NodeId Id(uint8_t number) {
  ring::NodeId id;
  id.bytes[0] = number;
  return id;
}

inline std::vector<data::Token> TokensOf(uint8_t number) {
  return {number * 100, number * 100 + 50};
}

inline Member MemberAt(uint8_t number) {
  Member member;
  member.node.id = Id(number);
  member.node.internode = {"n" + std::to_string(number), 7000};
  member.node.datacenter = "dc1";
  member.node.rack = "r1";
  member.node.tokens = TokensOf(number);
  return member;
}

// Nodes 1 to `nodes`, and two copies of everything.
class Turns {
 public:
  explicit Turns(uint8_t nodes) {
    std::vector<Member> members;
    for (uint8_t number = 1; number <= nodes; ++number) members.push_back(MemberAt(number));
    data::Schema schema = *data::Schema().WithKeyspace(
        {.name = "ks", .replication = {{"class", "SimpleStrategy"}, {"replication_factor", "2"}}},
        5);
    EXPECT_TRUE(Put(Found{"test", members, *schema.WithTable(TableNamed("ks", "t", 200), 6)}).ok());
  }
  // Two nodes in another datacenter, and one copy there of a keyspace of its own.
  void AddFarDatacenter() {
    for (const uint8_t number : {21, 22}) {
      Joins(number, std::nullopt, "far");
      EXPECT_TRUE(LetGo({number}).ok());
      Finish();
    }
    data::Schema schema = *now_->schema->WithKeyspace({.name = "far", .replication = Far(1)}, 7);
    schema = *schema.WithTable(TableNamed("far", "t", 201), 8);
    EXPECT_TRUE(Put(ChangeSchema{schema.ChangesSince(*now_->schema), now_->schema_epoch}).ok());
  }
  absl::Status AlterFar(int copies) {
    data::KeyspaceSchema keyspace = *now_->schema->FindKeyspace("far");
    keyspace.replication = Far(copies);
    const data::Schema next = *now_->schema->WithAlteredKeyspace(keyspace, 9);
    return Put(ChangeSchema{next.ChangesSince(*now_->schema), now_->schema_epoch});
  }
  absl::Status Put(const Change& change) {
    // As it is in the log, and in a snapshot.
    const auto entry = DecodeEntry(EncodeEntry({.id = {}, .change = change}));
    EXPECT_TRUE(entry.ok()) << entry.status();
    Applied applied = Apply(*now_, now_->epoch + 1, entry->change);
    now_ = std::move(applied.next);
    const auto again = Metadata::Decode(now_->Encode());
    EXPECT_TRUE(again.ok()) << again.status();
    EXPECT_EQ(again->Encode(), now_->Encode());
    EXPECT_EQ(again->turns, now_->turns);
    EXPECT_EQ(again->cancelled, now_->cancelled);
    EXPECT_EQ(again->tokens_pinned, now_->tokens_pinned);
    EXPECT_EQ(again->ring_change, now_->ring_change);
    return applied.verdict;
  }
  void Joins(uint8_t number, std::optional<ring::NodeId> replaces = std::nullopt,
             std::string datacenter = "dc1") {
    Member member = MemberAt(number);
    member.node.datacenter = std::move(datacenter);
    const absl::Status status =
        Put(Join{.member = member, .members_epoch = 0, .replaces = replaces, .in_turn = true});
    ASSERT_TRUE(status.ok()) << status;
  }
  void Leaves(uint8_t number, bool dead = false) {
    const absl::Status status = Put(Leave{.node = Id(number), .dead = dead, .in_turn = true});
    ASSERT_TRUE(status.ok()) << status;
  }
  absl::Status LetGo(const std::vector<uint8_t>& numbers) {
    Admit admit{.members_epoch = now_->members_epoch};
    for (const uint8_t number : numbers)
      admit.nodes[Id(number)] =
          now_->IsToJoin(Id(number)) ? TokensOf(number) : std::vector<data::Token>();
    return Put(admit);
  }
  absl::Status Withdraws(uint8_t number, bool returns = false) {
    return Put(
        Withdraw{now_->ring_change.has_value() ? now_->ring_change->plan : 0, Id(number), returns});
  }
  void AllReceive() {
    for (const ring::NodeId& node : ring::Receivers(*now_->State())) {
      ASSERT_TRUE(now_->ring_change.has_value() && !now_->ring_change->switched);
      ASSERT_TRUE(Put(Received{now_->ring_change->plan, node}).ok());
    }
  }
  // To its end.
  void Finish() {
    if (!now_->ring_change.has_value() || !now_->ring_change->switched) AllReceive();
    if (now_->ring_change.has_value()) ASSERT_TRUE(Put(Settle{now_->ring_change->plan}).ok());
    ASSERT_FALSE(now_->ring_change.has_value());
  }
  std::string States() const {
    std::string states;
    for (const auto& [id, member] : now_->members) {
      const NodeStatus status = member.node.status;
      const char* waits = now_->turns.contains(id) ? "?" : "";
      states += std::to_string(id.bytes[0]) + waits +
                (status == NodeStatus::kNormal    ? " "
                 : status == NodeStatus::kJoining ? "+ "
                                                  : "- ");
    }
    return states;
  }
  const Metadata* operator->() const { return now_.get(); }
  const Metadata::Ptr& now() const { return now_; }

 private:
  static std::map<std::string, std::string> Far(int copies) {
    return {{"class", "NetworkTopologyStrategy"}, {"far", std::to_string(copies)}};
  }
  Metadata::Ptr now_ = std::make_shared<const Metadata>();
};

}  // namespace tholos::cluster::turns
