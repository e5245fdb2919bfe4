#include "cluster/metadata.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "ring/features.h"

namespace tholos::cluster {
namespace {

class RolesOfMetadata : public testing::Test {
 protected:
  static Member Numbered(uint8_t id, uint32_t level = kFormatLevel) {
    Member member;
    member.node.id.bytes[0] = id;
    member.node.internode = {std::string(1, static_cast<char>('a' + id)), 7000};
    member.node.datacenter = "dc1";
    member.node.rack = "r1";
    member.node.tokens = {int64_t{id} * 100};
    member.format_level = level;
    return member;
  }
  static ring::NodeId Id(uint8_t id) { return Numbered(id).node.id; }

  // Every change goes through the codec of entries, and every state through that of snapshots.
  absl::Status Put(Change change) {
    const auto entry = DecodeEntry(EncodeEntry({.change = std::move(change)}));
    if (!entry.ok()) return entry.status();
    const Applied applied = Apply(now_, now_.epoch + 1, entry->change);
    now_ = Metadata::Decode(applied.next->Encode()).value();
    EXPECT_EQ(now_.Encode(), applied.next->Encode());
    return applied.verdict;
  }
  void Begin(uint32_t level = kFormatLevel) {
    const data::Schema schema = *data::Schema().WithKeyspace(
        {"ks", {{"class", "SimpleStrategy"}, {"replication_factor", "1"}}}, 5);
    ASSERT_EQ(Put(Found{"test", {Numbered(1, level), Numbered(2, level)}, schema}),
              absl::OkStatus());
  }
  absl::Status Edit(RoleEdits edits) {
    return Put(ChangeRoles{now_.roles->epoch, now_.schema_epoch, std::move(edits)});
  }
  const Role& Of(std::string_view name) { return *now_.roles->roles.Find(name); }

  Metadata now_;
};

TEST_F(RolesOfMetadata, NothingOfThemIsWrittenBeforeTheUpgradeIsFinal) {
  Begin(feature::kRoles.level - 1);
  EXPECT_TRUE(absl::IsFailedPrecondition(Edit({PutRole{"a", {}}})));
  EXPECT_TRUE(absl::IsFailedPrecondition(Put(SetAccess{Access::kPasswords, Id(1)})));
}

TEST_F(RolesOfMetadata, EveryFieldIsKept) {
  Begin();
  const Role role{{true, 1}, {true, 2}, {"hash", 3}, 4, {"team"}, {"dc1"}, "slow"};
  const ServiceLevel slow{absl::Seconds(2), ServiceLevel::Workload::kBatch, 100};
  ASSERT_EQ(Edit({PutLevel{"slow", slow}, PutRole{"a", role}, SetGrant{"a", "data", 5}, EndMove{}}),
            absl::OkStatus());
  const Role& a = Of("a");
  EXPECT_TRUE(now_.roles->in_log && a.is_superuser.value && a.can_login.value);
  EXPECT_EQ(std::tie(a.salted_hash.value, a.salted_hash.micros, a.login_granted, a.service_level),
            std::tuple("hash", 3, 4, "slow"));
  EXPECT_EQ(std::tie(a.member_of, a.datacenters), std::tie(role.member_of, role.datacenters));
  EXPECT_EQ(*a.grants.Find("data"), 5);
  const ServiceLevel& level = *now_.roles->levels.Find("slow");
  EXPECT_EQ(std::tie(level.timeout, level.workload, level.shares),
            std::tie(slow.timeout, slow.workload, slow.shares));
  const std::string snapshot = now_.Encode();
  EXPECT_FALSE(Metadata::Decode(snapshot.substr(0, snapshot.size() - 3)).ok());
}

TEST_F(RolesOfMetadata, AChangeOfAnEarlierBookIsRefused) {
  Begin();
  const uint64_t before = now_.roles->epoch;
  ASSERT_EQ(Edit({PutRole{"a", {}}}), absl::OkStatus());
  EXPECT_TRUE(absl::IsAborted(Put(ChangeRoles{before, now_.schema_epoch, {DropRole{"a"}}})));
  EXPECT_EQ(now_.roles->roles.size(), 1);
}

TEST_F(RolesOfMetadata, WhatIsDroppedLeavesNoGrantAndNoMember) {
  Begin();
  ASSERT_EQ(Edit({PutRole{"team", {}}, PutLevel{"slow", {}},
                  PutRole{"a", {.member_of = {"team"}, .service_level = "slow"}},
                  SetGrant{"a", "roles/team", 1}, SetGrant{"a", "data/ks", 1},
                  SetGrant{"a", "data", 1}, EndMove{}}),
            absl::OkStatus());
  ASSERT_EQ(Edit({DropRole{"team"}, DropLevel{"slow"}}), absl::OkStatus());
  const data::Schema without = *now_.schema->WithoutKeyspace("ks", 9);
  ASSERT_EQ(Put(ChangeSchema{without.ChangesSince(*now_.schema), now_.schema_epoch}),
            absl::OkStatus());
  EXPECT_THAT(Of("a").member_of, testing::IsEmpty());
  EXPECT_EQ(Of("a").service_level, "");
  EXPECT_EQ(Of("a").grants.size(), 1);
  EXPECT_NE(Of("a").grants.Find("data"), nullptr);
}

TEST_F(RolesOfMetadata, ARollingRestartSecuresTheClusterAndOnlyACommandOpensIt) {
  Begin();
  const auto may_be_open = [this](uint8_t id) {
    return CheckAccess(now_, Id(id), Access::kOpen).ok();
  };
  EXPECT_TRUE(may_be_open(9));
  ASSERT_EQ(Put(SetAccess{Access::kPermissions, Id(1)}), absl::OkStatus());
  EXPECT_FALSE(may_be_open(1));
  EXPECT_TRUE(may_be_open(2)) << "its turn has not come";
  EXPECT_FALSE(may_be_open(9)) << "a new node";
  ASSERT_EQ(Put(SetAccess{Access::kOpen, Id(1)}), absl::OkStatus());
  EXPECT_FALSE(may_be_open(1)) << "a node cannot lower its own record";
  ASSERT_EQ(Put(SetAccess{Access::kPasswords, {}}), absl::OkStatus());
  EXPECT_EQ(now_.AccessOf(Id(1)), Access::kPasswords);
  ASSERT_EQ(Put(SetAccess{Access::kOpen, {}}), absl::OkStatus());
  EXPECT_TRUE(may_be_open(1) && may_be_open(9));
}

}  // namespace
}  // namespace tholos::cluster
