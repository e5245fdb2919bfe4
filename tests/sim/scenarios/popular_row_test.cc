// Many requests for one partition: they go to one proposer, and commit in groups.
#include <functional>
#include <map>
#include <set>

#include "absl/strings/str_replace.h"
#include "base/errors.h"
#include "gmock/gmock.h"
#include "rpc/verbs/forward_statement.h"
#include "tests/sim/scenarios/story.h"

namespace tholos::sim {
namespace {

constexpr uint64_t kStock = 1'000'000;

class Shop : public CqlStory {
 public:
  using CqlStory::CqlStory;
  using Outcome = absl::StatusOr<cql::QueryResult>;

  bool Open() {
    return Start() && CreateTable("stock", "item int PRIMARY KEY, n bigint") &&
           CreateTable("orders", "id bigint PRIMARY KEY, saw bigint") &&
           Execute(base::StrCat("INSERT INTO t.stock (item, n) VALUES (0, ", kStock, ")")) &&
           Execute(
               "BEGIN TRANSACTION UPDATE t.stock SET n = 0 WHERE item = 1; DELETE FROM t.orders "
               "WHERE id = -1; COMMIT TRANSACTION");
  }

  // Both return the stock that they saw.
  static std::string Take(uint64_t /*order*/) { return Selling(""); }
  static std::string Checkout(uint64_t order) {
    return Selling(base::StrCat("INSERT INTO t.orders (id, saw) VALUES (", order, ", goods.n); "));
  }

  void Send(int n, const std::string& statement, const cql::QueryOptions& how,
            const std::function<void(const Outcome&)>& then) {
    ++open_;
    cluster().Query(n, statement, how, absl::Seconds(2), [this, then](const Outcome& outcome) {
      --open_;
      then(outcome);
    });
  }
  // One buyer on node `n`, who orders again after each answer until Close.
  void Buy(int n, const std::function<std::string(uint64_t)>& statement) {
    if (is_closed_) return;
    Send(n, statement(++orders_), options, [=, this](const Outcome& outcome) {
      Note(outcome);
      Buy(n, statement);
    });
  }
  void Note(const Outcome& outcome) {
    if (outcome.ok()) {
      seen.insert(BigintAt(RowsOf(*outcome), 0, 1).value_or(0));
    } else {
      errors.push_back(outcome.status());
    }
  }
  void Close() {
    is_closed_ = true;
    EXPECT_TRUE(Await([this] { return open_ == 0; }, absl::Seconds(10), "the answers"));
    cluster().network().SetFilter(nullptr);
  }

  void LoseRepliesToForwards() {
    cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
      return sent.verb == rpc::kForwardStatementVerb && sent.answer ? absl::InfiniteDuration()
                                                                    : absl::ZeroDuration();
    });
  }

  uint64_t Sold(int n = 0) {
    return kStock - Numbers(n, "SELECT n FROM t.stock WHERE item = 0", Level::kSerial).at(0);
  }
  // Every answer has seen another stock, and nothing else was sold.
  bool AddsUp(int n = 0) {
    return Sold(n) == seen.size() && std::set(seen.begin(), seen.end()).size() == seen.size();
  }
  uint64_t Count(const std::string& counter) {
    uint64_t sum = 0;
    for (int n = 0; n < cluster().size(); ++n)
      if (cluster().serving(n)) sum += cluster().Counter(n, counter);
    return sum;
  }
  // Lets two buyers on each node compete, and returns the node that the forwards go to.
  int FindProposer(const std::function<std::string(uint64_t)>& statement) {
    std::string proposer;
    cluster().network().SetFilter([&proposer](const rpc::SimNetwork::Sent& sent) {
      if (sent.verb == rpc::kForwardStatementVerb && !sent.answer) proposer = sent.to;
      return absl::ZeroDuration();
    });
    for (int i = 0; i < 2 * cluster().size(); ++i) Buy(i / 2, statement);
    simulation().RunFor(absl::Milliseconds(300));
    Close();
    is_closed_ = false;
    int n = 0;
    while (n + 1 < cluster().size() && cluster().name(n) != proposer) ++n;
    return n;
  }

  cql::QueryOptions options = AtLevel(Level::kQuorum);
  std::multiset<uint64_t> seen;
  std::vector<absl::Status> errors;

 private:
  static std::string Selling(const std::string& more) {
    return "BEGIN TRANSACTION LET goods = (SELECT n FROM t.stock WHERE item = 0); SELECT goods.n; "
           "IF goods.n > 0 THEN UPDATE t.stock SET n -= 1 WHERE item = 0; " +
           more + "END IF COMMIT TRANSACTION";
  }

  uint64_t orders_ = 0;
  int open_ = 0;
  bool is_closed_ = false;
};

using testing::IsEmpty;

TEST(PopularRow, FailsNoRequestBetweenRegions) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    Shop shop(3, 3, {.seed = seed});
    ASSERT_TRUE(shop.Open());
    shop.cluster().network().SetFilter([](const auto&) { return absl::Milliseconds(50); });
    for (int buyer = 0; buyer < 15; ++buyer) shop.Buy(buyer % 3, Shop::Take);
    shop.simulation().RunFor(absl::Seconds(10));
    shop.Close();
    EXPECT_THAT(shop.errors, IsEmpty()) << seed;
    EXPECT_TRUE(shop.AddsUp()) << seed;
    EXPECT_GT(shop.seen.size(), 150) << seed;
  }
}

TEST(PopularRow, CheckoutsCommitInGroupsAndKeepTheirOwnResults) {
  for (const bool seeded : {false, true}) {
    Shop shop(3, 3, {.seed = 3, .faults = {seeded ? "members_decide_blindly" : ""}});
    ASSERT_TRUE(shop.Open());
    for (int buyer = 0; buyer < 48; ++buyer) shop.Buy(buyer % 3, Shop::Checkout);
    shop.simulation().RunFor(absl::Seconds(1));
    shop.Close();
    EXPECT_EQ(shop.AddsUp(), !seeded);
    if (seeded) continue;
    EXPECT_THAT(shop.errors, IsEmpty());
    EXPECT_GT(shop.Count("tholos_transactions_grouped_total"), shop.seen.size() * 3 / 4);
    // Each order has a timestamp of its own, in the order of the sales.
    const auto orders =
        shop.cluster().QueryAndWait(0, "SELECT writetime(saw), saw FROM t.orders", shop.options);
    ASSERT_TRUE(orders.ok());
    const Rows rows = RowsOf(*orders);
    std::map<uint64_t, uint64_t> by_time;
    for (size_t i = 0; i < rows.rows.size(); ++i)
      by_time[BigintAt(rows, i, 0).value_or(0)] = BigintAt(rows, i, 1).value_or(0);
    ASSERT_EQ(by_time.size(), shop.seen.size());
    uint64_t stock = kStock;
    for (const auto& [time, saw] : by_time) ASSERT_EQ(saw, stock--);
  }
}

TEST(PopularRow, AMemberKeepsItsErrorAndACopyAppliesOnce) {
  Shop shop(1, 1);
  ASSERT_TRUE(shop.Open());
  base::RandomStream random(1);
  int refused = 0;
  for (uint64_t order = 0; order < 40; ++order) {
    cql::QueryOptions how = shop.options;
    how.request_id = base::Uuid::Random(random);
    const auto results = std::make_shared<std::set<uint64_t>>();
    for (int copy = 0; copy < 2; ++copy)
      shop.Send(0, Shop::Checkout(order), how, [&shop, results](const Shop::Outcome& outcome) {
        if (!outcome.ok() || results->insert(BigintAt(RowsOf(*outcome), 0, 1).value_or(0)).second)
          shop.Note(outcome);
      });
    shop.Send(0,
              "BEGIN TRANSACTION UPDATE t.stock SET n = 1 WHERE item = 0; UPDATE t.stock SET n = 2 "
              "WHERE item = 0; DELETE FROM t.orders WHERE id = -1; COMMIT TRANSACTION",
              shop.options, [&refused](const Shop::Outcome& outcome) {
                refused += absl::IsInvalidArgument(outcome.status()) ? 1 : 0;
              });
  }
  shop.Close();
  EXPECT_THAT(shop.errors, IsEmpty());
  EXPECT_EQ(refused, 40);
  EXPECT_EQ(shop.seen.size(), 40);
  EXPECT_TRUE(shop.AddsUp());
  EXPECT_GT(shop.Count("tholos_transactions_grouped_total"), 40);
}

TEST(PopularRow, ASilentPartitionFailsOnlyItsOwnTransactions) {
  Shop shop(3, 1);
  ASSERT_TRUE(shop.Open());
  const int proposer = shop.FindProposer(Shop::Take);
  const std::string silent = shop.cluster().name((proposer + 1) % 3);
  // Gossip goes on, so the node is not taken for dead.
  shop.cluster().network().SetFilter([&silent](const rpc::SimNetwork::Sent& sent) {
    const bool is_lost = sent.to == silent &&
                         (sent.verb == rpc::Verb::kPrepare || sent.verb == rpc::Verb::kReadData);
    return is_lost ? absl::InfiniteDuration() : absl::ZeroDuration();
  });
  std::map<uint64_t, bool> sold;
  for (uint64_t order = 0; order < 24; ++order)
    shop.Send(proposer, Shop::Checkout(order), shop.options,
              [&, order](const Shop::Outcome& outcome) {
                sold[order] = outcome.ok();
                shop.Note(outcome);
              });
  shop.simulation().RunFor(absl::Seconds(3));
  for (const auto& [order, is_sold] : sold)
    EXPECT_EQ(is_sold,
              shop.Run(proposer, base::StrCat("SELECT * FROM t.orders WHERE id = ", order)).ok())
        << order;
  shop.Close();
  EXPECT_THAT(shop.errors, testing::Not(IsEmpty()));
  EXPECT_TRUE(shop.AddsUp());
}

// Returns whether every request has succeeded and has sold one.
bool SurvivesLostForwards(uint64_t seed, const base::SeededBugs& faults) {
  Shop shop(3, 3, {.seed = seed, .faults = faults});
  EXPECT_TRUE(shop.Open());
  const auto statement = seed % 2 == 0 ? Shop::Take : Shop::Checkout;
  const int proposer = shop.FindProposer(statement);
  const int other = (proposer + 1) % 3;
  for (int buyer = 0; buyer < 8; ++buyer) shop.Buy((proposer + 1 + (buyer % 2)) % 3, statement);
  shop.simulation().RunFor(absl::Microseconds(50'000 + (seed * 3'700)));
  if (seed % 4 < 2) {
    shop.cluster().Kill(proposer);
  } else {
    shop.LoseRepliesToForwards();
  }
  shop.simulation().RunFor(absl::Milliseconds(1600));
  shop.Close();
  EXPECT_GT(shop.Count("tholos_cql_forwards_run_again_total"), 0);
  EXPECT_THAT(shop.errors, IsEmpty()) << seed;
  return shop.AddsUp(other);
}

TEST(PopularRow, ADeadOrSilentProposerCostsNoRequest) {
  for (uint64_t seed = 0; seed < 12; ++seed) EXPECT_TRUE(SurvivesLostForwards(seed, {})) << seed;
  EXPECT_FALSE(SurvivesLostForwards(2, {"forward_notes_ignored"}));
  EXPECT_FALSE(SurvivesLostForwards(3, {"forward_notes_ignored"}));
}

// The forward is applied and its answer is lost. By the time of the second run, one of its tables is gone.
TEST(PopularRow, ALostForwardIsNeverReportedAsNotApplied) {
  for (const bool seeded : {false, true}) {
    Shop shop(3, 3, {.seed = 3, .faults = {seeded ? "lost_forward_not_applied" : ""}});
    ASSERT_TRUE(shop.Open());
    const int proposer = shop.FindProposer(Shop::Take);
    const int origin = (proposer + 1) % 3;
    shop.LoseRepliesToForwards();
    shop.Send(origin, Shop::Checkout(1000), shop.options, std::bind_front(&Shop::Note, &shop));
    shop.simulation().RunFor(absl::Milliseconds(100));
    ASSERT_TRUE(shop.Run(origin, "DROP TABLE t.orders").ok());
    shop.Close();
    ASSERT_EQ(shop.errors.size(), 1);
    EXPECT_EQ(absl::IsDeadlineExceeded(shop.errors[0]), !seeded) << shop.errors[0];
    EXPECT_EQ(shop.Sold(), shop.seen.size() + 1);
  }
}

TEST(PopularRow, ASecondRunTakesValuesThatWereBoundByName) {
  Shop shop(3, 3);
  ASSERT_TRUE(shop.Open());
  const int origin = (shop.FindProposer(Shop::Take) + 1) % 3;
  shop.LoseRepliesToForwards();
  shop.options.values = {{.value = data::EncodeInt(0), .name = "item"}};
  shop.Send(origin, absl::StrReplaceAll(Shop::Take(0), {{"item = 0", "item = :item"}}),
            shop.options, std::bind_front(&Shop::Note, &shop));
  shop.Close();
  EXPECT_EQ(shop.cluster().Counter(origin, "tholos_cql_forwards_run_again_total"), 1);
  EXPECT_THAT(shop.errors, IsEmpty());
  EXPECT_TRUE(shop.AddsUp());
}

TEST(PopularRow, ASecondRunDoesNotApplyAfterATruncate) {
  for (const char* more : {"", "DELETE FROM t.orders WHERE id = -1; "}) {
    Shop shop(3, 3);
    ASSERT_TRUE(shop.Open());
    const int origin = (shop.FindProposer(Shop::Take) + 1) % 3;
    shop.LoseRepliesToForwards();
    shop.Send(origin,
              base::StrCat("BEGIN TRANSACTION UPDATE t.stock SET n = 7 WHERE item = 0; ", more,
                           "COMMIT TRANSACTION"),
              shop.options, [](const Shop::Outcome& outcome) {
                EXPECT_TRUE(absl::IsDeadlineExceeded(outcome.status()));
              });
    shop.simulation().RunFor(absl::Milliseconds(100));
    ASSERT_TRUE(shop.Run(origin, "TRUNCATE t.orders").ok() &&
                shop.Run(origin, "TRUNCATE t.stock").ok());
    shop.Close();
    EXPECT_THAT(shop.Numbers(origin, "SELECT n FROM t.stock"), IsEmpty());
  }
}

TEST(PopularRow, LocalOneNeedsNoReplicaInTheDatacenterOfTheClient) {
  Shop shop({{"dc1"}, {"dc1"}, {"dc2"}}, "{'class': 'NetworkTopologyStrategy', 'dc1': 2}");
  ASSERT_TRUE(shop.Open());
  shop.options.consistency = Shop::Level::kLocalOne;
  shop.FindProposer(Shop::Checkout);
  EXPECT_GT(shop.cluster().Counter(2, "tholos_cql_forwards_total"), 0);
  EXPECT_THAT(shop.errors, IsEmpty());
  EXPECT_TRUE(shop.AddsUp());
}

// The proposer's quorum is in its own datacenter, and its writes take long to the other.
TEST(PopularRow, ALocalLevelIsMetInTheDatacenterOfTheClient) {
  for (const bool is_checkout : {false, true}) {
    Shop shop({{"dc2"}, {"dc2"}, {"dc1"}},
              "{'class': 'NetworkTopologyStrategy', 'dc1': 1, 'dc2': 2}", {.seed = 4});
    ASSERT_TRUE(shop.Open());
    const auto statement = is_checkout ? Shop::Checkout : Shop::Take;
    const int proposer = shop.FindProposer(statement);
    ASSERT_NE(proposer, 2);
    shop.cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
      const bool is_write = sent.verb == rpc::Verb::kWrite || sent.verb == rpc::Verb::kForwardWrite;
      return absl::Seconds(is_write && sent.to == "n2" && !sent.answer ? 5 : 0);
    });
    const uint64_t forwards = shop.cluster().Counter(2, "tholos_cql_forwards_total");
    const uint64_t sold = shop.seen.size();
    ASSERT_EQ(shop.Run(2, statement(1000), Shop::Level::kLocalQuorum), absl::OkStatus());
    EXPECT_EQ(shop.cluster().Counter(2, "tholos_cql_forwards_total"), forwards + 1);
    EXPECT_THAT(shop.Numbers(2, "SELECT n FROM t.stock WHERE item = 0", Shop::Level::kLocalOne),
                testing::ElementsAre(kStock - sold - 1));
  }
}

}  // namespace
}  // namespace tholos::sim
