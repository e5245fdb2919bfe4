#include "cluster/metadata.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cluster {
namespace {

using testing::HasSubstr;

Member MemberAt(uint8_t id, std::string host) {
  Member member;
  member.node.id.bytes[0] = id;
  member.node.internode = {host, 7000};
  member.node.client = {host, 9043};
  member.node.native = {host, 9042};
  member.node.datacenter = "dc1";
  member.node.rack = "r1";
  member.node.tokens = {id * 100, id * 100 + 50};
  member.release = "1.2.3";
  return member;
}

data::Schema WithKeyspace(const data::Schema& schema, std::string name) {
  return *schema.WithKeyspace(
      {std::move(name), {{"class", "SimpleStrategy"}, {"replication_factor", "1"}}}, 5);
}

// Epoch 1: node 1 and the keyspace "ks".
Metadata::Ptr Founded() {
  const Applied applied =
      Apply(Metadata(), 1, Found{"test", {MemberAt(1, "a")}, WithKeyspace(data::Schema(), "ks")});
  EXPECT_TRUE(applied.verdict.ok()) << applied.verdict;
  return applied.next;
}

TEST(Metadata, ClusterIsFoundedOnce) {
  const Metadata::Ptr founded = Founded();
  EXPECT_TRUE(founded->founded());
  EXPECT_EQ(founded->epoch, 1u);
  EXPECT_EQ(founded->schema_epoch, 1u);
  EXPECT_EQ(founded->members_epoch, 1u);
  EXPECT_TRUE(founded->HasKeyspacesBeside(WithKeyspace(data::Schema(), "system_local")));
  EXPECT_FALSE(founded->HasKeyspacesBeside(WithKeyspace(data::Schema(), "ks")));
  const Applied again = Apply(*founded, 2, Found{"other", {}, data::Schema()});
  EXPECT_TRUE(absl::IsAlreadyExists(again.verdict)) << again.verdict;
  EXPECT_EQ(again.next->epoch, 2u) << "a refused entry makes an epoch, too";
  EXPECT_EQ(again.next->cluster_name, "test");
}

// Each change on top of Founded(), and what becomes of it.
TEST(Metadata, TheVerdictsOnChanges) {
  const data::Schema schema = *Founded()->schema;
  const data::Schema changes = WithKeyspace(schema, "new").ChangesSince(schema);
  Member old_program = MemberAt(2, "b");
  old_program.format_level = 0;
  const struct {
    std::string what;
    Change change;
    absl::StatusCode verdict;
    std::string why;
  } cases[] = {
      {"a node joins", Join{MemberAt(2, "b"), 1}, absl::StatusCode::kOk, ""},
      {"by an old ring", Join{MemberAt(2, "b"), 0}, absl::StatusCode::kAborted,
       "other nodes came in"},
      {"twice", Join{MemberAt(1, "b"), 1}, absl::StatusCode::kAlreadyExists, "is a member"},
      {"at a member's address", Join{MemberAt(2, "a"), 1}, absl::StatusCode::kFailedPrecondition,
       "a:7000 is the address of node 01000000-"},
      {"an old program", Join{old_program, 1}, absl::StatusCode::kFailedPrecondition, "too old"},
      {"a member at a new address", Return{MemberAt(1, "c")}, absl::StatusCode::kOk, ""},
      {"a stranger comes back", Return{MemberAt(9, "c")}, absl::StatusCode::kFailedPrecondition,
       "is not a member"},
      {"a new keyspace", ChangeSchema{changes, 1}, absl::StatusCode::kOk, ""},
      {"by an old schema", ChangeSchema{changes, 0}, absl::StatusCode::kAborted,
       "has changed since"},
      {"a schema of before", AddSchema{changes}, absl::StatusCode::kOk, ""},
  };
  for (const auto& test : cases) {
    const Metadata::Ptr before = Founded();
    const Applied applied = Apply(*before, 7, test.change);
    EXPECT_EQ(applied.verdict.code(), test.verdict) << test.what << ": " << applied.verdict;
    EXPECT_THAT(std::string(applied.verdict.message()), HasSubstr(test.why)) << test.what;
    EXPECT_EQ(applied.next->epoch, 7u) << test.what;
    if (applied.verdict.ok()) continue;
    EXPECT_EQ(applied.next->members, before->members) << test.what;
    EXPECT_EQ(applied.next->schema->digest(), before->schema->digest()) << test.what;
  }
}

TEST(Metadata, NothingComesBeforeTheCluster) {
  for (const Change& change :
       {Change(Join{MemberAt(2, "b"), 0}), Change(ChangeSchema{}), Change(AddSchema{})}) {
    EXPECT_TRUE(absl::IsFailedPrecondition(Apply(Metadata(), 1, change).verdict));
  }
}

TEST(Metadata, AMemberThatComesBackKeepsItsPlaceAndTokens) {
  Member back = MemberAt(1, "c");
  back.node.rack = "other";
  back.node.tokens = {7};
  back.release = "2.0.0";
  const Applied applied = Apply(*Founded(), 2, Return{back});
  const Member& member = applied.next->members.begin()->second;
  EXPECT_EQ(member.node.internode, back.node.internode);
  EXPECT_EQ(member.release, "2.0.0");
  EXPECT_EQ(member.node.rack, "r1");
  EXPECT_EQ(member.node.tokens, MemberAt(1, "a").node.tokens);
}

// Two statements that were worked out from one schema: the second one must see the first.
TEST(Metadata, OfTwoChangesOfOneSchemaOneIsMadeAgain) {
  const Metadata::Ptr now = Founded();
  const data::Schema& schema = *now->schema;
  const Applied first =
      Apply(*now, 2, ChangeSchema{WithKeyspace(schema, "a").ChangesSince(schema), 1});
  const Applied second =
      Apply(*first.next, 3, ChangeSchema{WithKeyspace(schema, "b").ChangesSince(schema), 1});
  EXPECT_TRUE(first.verdict.ok());
  EXPECT_TRUE(absl::IsAborted(second.verdict));
  const data::Schema& newer = *second.next->schema;
  const Applied again =
      Apply(*second.next, 4,
            ChangeSchema{WithKeyspace(newer, "b").ChangesSince(newer), second.next->schema_epoch});
  EXPECT_TRUE(again.verdict.ok()) << again.verdict;
  EXPECT_NE(again.next->schema->FindKeyspace("a"), nullptr);
  EXPECT_NE(again.next->schema->FindKeyspace("b"), nullptr);
}

TEST(Metadata, AnEntryOfTheLogsOwnMakesAnEpochAndNothingElse) {
  const Metadata::Ptr before = Founded();
  const Metadata::Ptr after = Skip(*before, 2);
  EXPECT_EQ(after->epoch, 2u);
  EXPECT_EQ(after->members, before->members);
  EXPECT_EQ(after->schema_epoch, 1u);
}

std::vector<Change> EveryKind() {
  const data::Schema schema = WithKeyspace(data::Schema(), "ks");
  return {Found{"test", {MemberAt(1, "a"), MemberAt(2, "b")}, schema},
          Join{MemberAt(3, "c"), 9},
          Return{MemberAt(4, "d")},
          ChangeSchema{schema, 12},
          AddSchema{schema},
          Leave{MemberAt(4, "d").node.id, true, true},
          Received{9, MemberAt(4, "d").node.id},
          Settle{9},
          CancelRingChange{9},
          SetMasterKey{7, 12},
          SetStopLease{
              {3, {{MemberAt(4, "d").node.id, 17}}, 600, true, {{MemberAt(1, "a").node.id, 5}}}}};
}

TEST(MetadataCodec, EntriesAndValuesComeBack) {
  base::Uuid id;
  id.bytes[3] = 7;
  for (const Change& change : EveryKind()) {
    const std::string bytes = EncodeEntry({id, change});
    const auto entry = DecodeEntry(bytes);
    ASSERT_TRUE(entry.ok()) << entry.status();
    EXPECT_EQ(entry->id, id);
    EXPECT_EQ(entry->change.index(), change.index());
    EXPECT_EQ(EncodeEntry(*entry), bytes);
  }
  const Metadata::Ptr value = Founded();
  const auto again = Metadata::Decode(value->Encode());
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(again->Encode(), value->Encode());
  EXPECT_EQ(again->members, value->members);
}

TEST(MetadataCodec, WhatIsCutOrNewerIsRefused) {
  for (const Change& change : EveryKind()) {
    const std::string bytes = EncodeEntry({{}, change});
    for (size_t cut = 0; cut < bytes.size(); ++cut) {
      EXPECT_FALSE(DecodeEntry(bytes.substr(0, cut)).ok()) << change.index() << " at " << cut;
    }
  }
  std::string newer = EncodeEntry({{}, AddSchema{}});
  newer[17] = 99;
  EXPECT_TRUE(absl::IsUnimplemented(DecodeEntry(newer).status()));
  const std::string value = Founded()->Encode();
  for (size_t cut = 0; cut < value.size(); ++cut) {
    EXPECT_FALSE(Metadata::Decode(value.substr(0, cut)).ok()) << cut;
  }
}

}  // namespace
}  // namespace tholos::cluster
