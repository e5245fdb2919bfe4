// The step function in stories of a few nodes, where what is delivered is chosen by hand. Random ones
// are in raft_pool_test.cc.
#include "cluster/raft/raft.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace tholos::cluster::raft {
namespace {

NodeId Id(int n) {
  NodeId id;
  id.bytes[15] = static_cast<uint8_t>(n);
  return id;
}

std::vector<NodeId> Ids(const std::vector<int>& numbers) {
  std::vector<NodeId> ids;
  for (const int n : numbers) ids.push_back(Id(n));
  return ids;
}

class Story {
 public:
  using Passes = std::function<bool(const Message&)>;

  Story(int nodes, std::vector<int> voters, base::SeededBugs faults = {}) {
    for (int n = 1; n <= nodes; ++n) {
      RaftOptions options{.self = Id(n), .append_bytes_max = 1, .faults = faults};
      nodes_[n] =
          std::make_unique<Raft>(options, base::RandomStream(static_cast<uint64_t>(n)), Stored());
      nodes_[n]->Tick(now_);
      nodes_[n]->Found(Id(100), Ids(voters));
    }
  }
  Raft& operator[](int n) { return *nodes_.at(n); }

  // These nodes write and talk until there is nothing more to say; all else is lost.
  void Talk(const std::set<int>& among, const Passes& passes) {
    for (bool said = true; said;) {
      said = false;
      std::vector<Message> messages;
      for (auto& [n, node] : nodes_) {
        while (node->BeginWrite().has_value()) node->Written();
        for (Message& message : node->TakeMessages()) {
          if (among.contains(n) && among.contains(message.to.bytes[15]) && passes(message)) {
            messages.push_back(std::move(message));
          }
        }
      }
      for (const Message& message : messages) {
        said = true;
        nodes_.at(message.to.bytes[15])->Receive(message);
      }
    }
  }
  void Talk(const std::set<int>& among) {
    Talk(among, [](const Message&) { return true; });
  }
  // Time passes until all have lost patience, but only node n is heard, until it leads.
  void Elect(int n, const std::set<int>& among) {
    for (int i = 0; i < 10 && !nodes_.at(n)->is_leader(); ++i) {
      Pass(absl::Seconds(3));
      Talk(among, [n](const Message& message) {
        return (message.kind == MessageKind::kVote && message.from == Id(n)) ||
               (message.kind == MessageKind::kVoted && message.to == Id(n));
      });
    }
    ASSERT_TRUE(nodes_.at(n)->is_leader()) << n;
    // Its first entry got lost above; it comes again with the next heartbeat.
    now_ = now_ + absl::Milliseconds(200);
    nodes_.at(n)->Tick(now_);
  }
  void Pass(absl::Duration span) {
    now_ = now_ + span;
    for (auto& [n, node] : nodes_) node->Tick(now_);
  }

 private:
  base::MonotonicTime now_{1};
  std::map<int, std::unique_ptr<Raft>> nodes_;
};

// Whether the leader `leader` has another entry, or none, where `by` has a committed one.
bool LostCommitted(Story& story, int by, int leader) {
  const uint64_t commit = story[by].state().commit;
  return story[leader].log().TermAt(commit) != story[by].log().TermAt(commit);
}

// Figure 8 of the paper, with three nodes: an entry of term 1 reaches a majority in term 3, and a
// leader of term 4 that has another one, of term 2, replaces it.
bool FigureEight(base::SeededBugs faults) {
  Story story(3, {1, 2, 3}, faults);
  story.Elect(1, {1, 2, 3});
  story.Talk({1, 2, 3});
  (void)story[1].Propose("old");  // on node 1 alone
  story.Talk({1});
  story.Elect(2, {2, 3});
  story.Talk({2});
  story.Elect(1, {1, 3});
  story.Talk({1, 3}, [&](const Message& message) {
    return message.kind != MessageKind::kAppend || story[3].log().last_index() < 2;
  });
  EXPECT_EQ(story[3].log().last_index(), 2u) << "the old entry, and not that of the new term";
  story.Elect(2, {2, 3});
  return LostCommitted(story, 1, 2);
}

TEST(Raft, AMajorityCommitsNoEntryOfAnOlderTerm) {
  EXPECT_FALSE(FigureEight({}));
  EXPECT_TRUE(FigureEight({"commit_of_older_term"})) << "the story does not test it";
}

// Two leaders that change the voters in turn, each by one node, neither knowing of the other's step:
// {1, 2, 3, 4, 5} and {1, 2, 3} have majorities without a common node.
bool TwoFirstSteps(base::SeededBugs faults) {
  Story story(5, {1, 2, 3, 4}, faults);
  story.Elect(1, {1, 2, 3, 4});
  story.Talk({1, 2, 3, 4});
  EXPECT_TRUE(story[1].ChangeVoters(Ids({1, 2, 3, 4, 5})).has_value());
  story.Talk({1, 5});
  story.Elect(2, {2, 3, 4});
  (void)story[2].ChangeVoters(Ids({1, 2, 3}));
  story.Talk({2, 3});
  story.Elect(1, {1, 4, 5});
  return LostCommitted(story, 2, 1);
}

TEST(Raft, ANewLeaderChangesNoVotersBeforeItHasCommitted) {
  EXPECT_FALSE(TwoFirstSteps({}));
  EXPECT_TRUE(TwoFirstSteps({"voters_changed_at_once"})) << "the story does not test it";
}

TEST(Raft, ANodeThatWasCutOffDisturbsNobody) {
  Story story(3, {1, 2, 3});
  story.Elect(1, {1, 2, 3});
  story.Talk({1, 2, 3});
  for (int i = 0; i < 100; ++i) {
    story.Pass(absl::Milliseconds(200));
    story.Talk({1, 2});
  }
  const uint64_t term = story[1].state().term;
  for (int i = 0; i < 10; ++i) {
    story.Pass(absl::Milliseconds(200));
    story.Talk({1, 2, 3});
  }
  EXPECT_TRUE(story[1].is_leader());
  EXPECT_EQ(story[3].state().term, term);
  EXPECT_EQ(story[3].leader(), Id(1));
}

TEST(Raft, ALeaderWithoutAMajorityResigns) {
  Story story(3, {1, 2, 3});
  story.Elect(1, {1, 2, 3});
  story.Talk({1, 2, 3});
  for (int i = 0; i < 11; ++i) {
    story.Pass(absl::Milliseconds(200));
    story.Talk({1});
  }
  EXPECT_FALSE(story[1].is_leader());
}

TEST(Raft, AReadWaitsForAMajority) {
  Story story(3, {1, 2, 3});
  story.Elect(1, {1, 2, 3});
  story.Talk({1, 2, 3});
  ASSERT_TRUE(story[1].AskRead().has_value());
  story.Talk({1});
  EXPECT_THAT(story[1].TakeReads(), testing::IsEmpty());
  story.Pass(absl::Milliseconds(200));
  story.Talk({1, 3});
  const auto reads = story[1].TakeReads();
  ASSERT_EQ(reads.size(), 1u);
  EXPECT_EQ(reads[0].index, story[1].state().commit);
  EXPECT_FALSE(story[2].AskRead().has_value());
}

TEST(Raft, ALeaderThatIsRemovedSeesItThroughAndHandsOver) {
  Story story(3, {1, 2, 3});
  story.Elect(3, {1, 2, 3});
  story.Talk({1, 2, 3});
  ASSERT_TRUE(story[3].ChangeVoters(Ids({1, 2})).has_value());
  story.Talk({1, 2, 3});
  EXPECT_EQ(story[1].log().voters(), Ids({1, 2}));
  EXPECT_TRUE(story[1].voters_settled());
  EXPECT_FALSE(story[3].is_leader());
  EXPECT_TRUE(story[1].is_leader() || story[2].is_leader());
  EXPECT_EQ(story[3].next_tick(), base::MonotonicTime::Infinite());
}

TEST(Raft, WhatOthersCommittedIsTakenWhereItFollows) {
  Story story(3, {1, 2, 3});
  const auto entry = [](uint64_t index, uint64_t term) {
    return std::make_shared<const Entry>(Entry{index, term, EntryKind::kData, "x"});
  };
  EXPECT_TRUE(absl::IsInvalidArgument(story[1].TakeCommitted({entry(2, 1)})));
  EXPECT_TRUE(story[1].TakeCommitted({entry(1, 1), entry(2, 1)}).ok());
  EXPECT_TRUE(story[1].TakeCommitted({entry(2, 1), entry(3, 4)}).ok());
  EXPECT_EQ(story[1].state().commit, 3u);
  EXPECT_EQ(story[1].state().term, 4u);
  EXPECT_TRUE(absl::IsDataLoss(story[1].TakeCommitted({entry(3, 5)})));
}

}  // namespace
}  // namespace tholos::cluster::raft
