// Writes with an id that their client has added, and the results that are kept for resent transactions.
#include "base/error_cause.h"
#include "base/errors.h"
#include "gmock/gmock.h"
#include "node/node_options.h"
#include "replica/decisions.h"
#include "tests/sim/scenarios/story.h"

namespace tholos::sim {
namespace {

using base::ErrorCause;
using testing::ElementsAre;
using Level = CqlStory::Level;

// Nodes 0 to 2 are in one datacenter, and 3 to 5 in another.
class Service : public CqlStory {
 public:
  explicit Service(const char* bug = "")
      : CqlStory({{"a"}, {"a"}, {"a"}, {"b"}, {"b"}, {"b"}},
                 "{'class': 'NetworkTopologyStrategy', 'a': 3, 'b': 3}",
                 {.seed = 3, .faults = {bug}}) {
    EXPECT_TRUE(Start());
    for (const char* statement :
         {"CREATE TABLE t.lists (k bigint PRIMARY KEY, l list<bigint>)",
          ("CREATE TABLE t.events (k uuid, at timeuuid, day date, others set<uuid>, "
           "PRIMARY KEY (k, at, day))"),
          "CREATE TABLE t.counts (k bigint PRIMARY KEY, n counter)",
          "CREATE TABLE t.series (k bigint PRIMARY KEY, next bigint, note text)",
          "UPDATE t.series SET next = 100 WHERE k IN (1, 2)"})
      EXPECT_EQ(Run(0, statement, Level::kAll), absl::OkStatus());
    Pass(20);
  }

  void Pass(int seconds) { simulation().RunFor(absl::Seconds(seconds)); }
  // As the clients make them.
  cql::QueryOptions NewCall(Level level) {
    cql::QueryOptions options = AtLevel(level);
    options.request_time = cluster().machine(0).clock().WallMicros();
    options.timestamp = options.request_time;
    options.request_id = base::Uuid::Random(ids_);
    options.attempt = 1;
    return options;
  }
  absl::Status Send(int n, const std::string& text, const cql::QueryOptions& options) {
    return cluster().QueryAndWait(n, text, options).status();
  }
  // The node has its proposal accepted, and dies before it has committed it.
  void Interrupt(int n, const std::string& text, const cql::QueryOptions& options) {
    const std::string name = base::StrCat("n", n);
    cluster().network().SetFilter([&name](const rpc::SimNetwork::Sent& sent) {
      return sent.from == name &&
                     (sent.verb == rpc::Verb::kWrite || sent.verb == rpc::Verb::kForwardWrite) &&
                     !sent.answer
                 ? absl::InfiniteDuration()
                 : absl::ZeroDuration();
    });
    cluster().Query(n, text, options, absl::Seconds(10),
                    [](const auto& result) { EXPECT_FALSE(result.ok()); });
    simulation().RunFor(absl::Milliseconds(900));
    cluster().Kill(n);
    cluster().network().SetFilter(nullptr);
    EXPECT_TRUE(Boot(n));
  }
  std::vector<uint64_t> List(int k) {
    const auto result = cluster().QueryAndWait(
        0, base::StrCat("SELECT l FROM t.lists WHERE k = ", k), AtLevel(Level::kLocalQuorum));
    const std::string list = RowsOf(result.value()).rows.at(0).at(0).value_or("");
    std::vector<uint64_t> elements;
    for (size_t at = 8; at < list.size(); at += 12)
      elements.push_back(base::LoadBigEndian64(&list[at]));
    return elements;
  }

 private:
  base::RandomStream ids_ = simulation().Stream("ids");
};

constexpr char kIncrement[] = "UPDATE t.counts SET n = n + 1 WHERE k = 1";
constexpr char kCount[] = "SELECT n FROM t.counts WHERE k = 1";

TEST(AddedId, WritesApplyOnceWithoutTheOtherDatacenter) {
  Service service;
  for (const int n : {3, 4, 5}) service.cluster().Kill(n);
  service.Pass(30);
  for (const char* text :
       {"INSERT INTO t.lists (k, l) VALUES (1, [8, 2, 9, 3])",
        "UPDATE t.lists SET l[0] = null WHERE k = 1",
        "UPDATE t.lists SET l += [4, 5] WHERE k IN (1, 2)", "DELETE l[1] FROM t.lists WHERE k = 1",
        "BEGIN BATCH UPDATE t.lists SET l = [0, 1] + l WHERE k = 1; UPDATE t.lists SET l += [6] "
        "WHERE k = 2 APPLY BATCH",
        "UPDATE t.lists SET l = l - [2], l = l + [2] WHERE k = 1",
        "BEGIN BATCH UPDATE t.lists SET l = l - [4] WHERE k = 2; UPDATE t.lists SET l += [4] WHERE "
        "k = 2 APPLY BATCH",
        "INSERT INTO t.events (k, at, day, others) VALUES (uuid(), now(), currentDate(), {uuid(), "
        "uuid()})",
        kIncrement}) {
    const cql::QueryOptions call = service.NewCall(Level::kLocalQuorum);
    for (const int n : {0, 1, 2}) EXPECT_EQ(service.Send(n, text, call), absl::OkStatus()) << text;
  }
  EXPECT_THAT(service.List(1), ElementsAre(0, 1, 3, 4, 5, 2));
  EXPECT_THAT(service.List(2), ElementsAre(5, 6, 4));
  EXPECT_THAT(service.Numbers(0, "SELECT cast(collection_count(others) AS bigint) FROM t.events",
                              Level::kLocalQuorum),
              ElementsAre(2));
  EXPECT_THAT(service.Numbers(0, kCount, Level::kLocalQuorum), ElementsAre(1));
}

TEST(AddedId, ARefusalSaysWhenTheIdMayBeItsCause) {
  Service service;
  const auto cause = [&service](const char* text, Level level) {
    const absl::Status status = service.Send(0, text, service.NewCall(level));
    EXPECT_FALSE(status.ok()) << text;
    return base::CauseOf(status);
  };
  EXPECT_EQ(
      cause("BEGIN COUNTER BATCH DELETE FROM t.counts WHERE k = 2 APPLY BATCH", Level::kQuorum),
      ErrorCause::kRequestId);
  EXPECT_EQ(cause("UPDATE t.lists SET l[0] = 1 WHERE k IN (1, 2)", Level::kLocalQuorum),
            ErrorCause::kRequestId);
  for (int n = 1; n < 6; ++n) service.cluster().Kill(n);
  service.Pass(30);
  for (const Level level : {Level::kOne, Level::kLocalOne}) {
    EXPECT_EQ(service.Send(0, "UPDATE t.lists SET l += [1] WHERE k = 1", service.NewCall(level)),
              absl::OkStatus());
    EXPECT_EQ(cause(kIncrement, level), ErrorCause::kRequestId);
  }
  EXPECT_EQ(cause(kIncrement, Level::kLocalQuorum), ErrorCause::kUnspecified);
  EXPECT_EQ(cause("UPDATE t.series SET next = 1 WHERE k = 1 IF EXISTS", Level::kOne),
            ErrorCause::kUnspecified);
}

TEST(AddedId, DatacentersThatAreCutOffBothCount) {
  for (const bool bug : {false, true}) {
    Service service(bug ? "datacenters_share_a_shard" : "");
    EXPECT_EQ(service.Send(0, kIncrement, service.NewCall(Level::kQuorum)), absl::OkStatus());
    EXPECT_EQ(service.Send(3, kIncrement, service.NewCall(Level::kQuorum)), absl::OkStatus());
    service.cluster().CutDatacenters(0, 1);
    service.cluster().CutDatacenters(1, 0);
    service.Pass(30);
    for (int n = 0; n < 6; ++n)
      EXPECT_EQ(service.Send(n, kIncrement, service.NewCall(Level::kLocalQuorum)),
                absl::OkStatus());
    service.cluster().network().HealAll();
    service.Pass(30);
    EXPECT_EQ(service.Numbers(0, kCount) == std::vector<uint64_t>{8}, !bug);
  }
}

TEST(AddedId, AFoldKeepsAnIncrementThatIsOpenInAnotherDatacenter) {
  for (const bool bug : {false, true}) {
    Service service(bug ? "fold_ignores_local_proposals" : "");
    const cql::QueryOptions call = service.NewCall(Level::kLocalQuorum);
    service.Interrupt(3, kIncrement, call);
    service.Pass(3);
    // After its restart, node 0 counts in a seventh shard, which is one too many.
    for (int n = 0; n < 6; ++n)
      EXPECT_EQ(service.Run(n, kIncrement, Level::kAll), absl::OkStatus());
    service.Kill(0);
    ASSERT_TRUE(service.Boot(0));
    service.Pass(10);
    EXPECT_EQ(service.Run(0, kIncrement, Level::kAll), absl::OkStatus());
    service.Pass(60);
    EXPECT_EQ(service.Send(4, kIncrement, call), absl::OkStatus());
    EXPECT_THAT(service.Numbers(0, kCount), ElementsAre(bug ? 7 : 8));
  }
}

std::string Draw(const char* keys) {
  return base::StrCat(
      "BEGIN TRANSACTION LET s = (SELECT next, note FROM t.series WHERE k = 1); SELECT s.next, "
      "s.note; "
      "UPDATE t.series SET next += 1 WHERE k IN (",
      keys, "); COMMIT TRANSACTION");
}

// The number that the transaction has read.
absl::StatusOr<uint64_t> Drawn(Service& service, int n, const std::string& text,
                               const cql::QueryOptions& call) {
  const auto result = service.cluster().QueryAndWait(n, text, call);
  if (!result.ok()) return result.status();
  return BigintAt(RowsOf(*result), 0, 1).value_or(0);
}

TEST(KeptResult, IsReturnedToEachRetryOnAnyNode) {
  Service service;
  uint64_t next = 100;
  for (const char* keys : {"1", "1, 2"}) {
    const cql::QueryOptions call = service.NewCall(Level::kQuorum);
    EXPECT_EQ(Drawn(service, 0, Draw(keys), call).value_or(0), next);
    EXPECT_EQ(Drawn(service, 1, Draw(keys), service.NewCall(Level::kQuorum)).value_or(0), next + 1);
    EXPECT_EQ(Drawn(service, 4, Draw(keys), call).value_or(0), next);
    cql::QueryOptions stranger = call;
    stranger.who.role = "other";
    EXPECT_EQ(base::CauseOf(Drawn(service, 4, Draw(keys), stranger).status()),
              ErrorCause::kApplied);

    const cql::QueryOptions interrupted = service.NewCall(Level::kQuorum);
    service.Interrupt(2, Draw(keys), interrupted);
    EXPECT_EQ(Drawn(service, 1, Draw(keys), service.NewCall(Level::kQuorum)).value_or(0), next + 3);
    EXPECT_EQ(Drawn(service, 5, Draw(keys), interrupted).value_or(0), next + 2);
    next += 4;
  }
}

TEST(KeptResult, ThatIsTooLargeGivesAnErrorThatSaysApplied) {
  Service service;
  const std::string note(4096, 'x');
  ASSERT_TRUE(service.Run(0, "UPDATE t.series SET note = '" + note + "' WHERE k = 1").ok());
  for (const char* keys : {"1", "1, 2"}) {
    const cql::QueryOptions call = service.NewCall(Level::kQuorum);
    EXPECT_TRUE(Drawn(service, 0, Draw(keys), call).ok());
    const absl::Status again = Drawn(service, 1, Draw(keys), call).status();
    EXPECT_EQ(base::CauseOf(again), ErrorCause::kApplied) << again;
    EXPECT_TRUE(absl::IsDeadlineExceeded(again));
  }
  EXPECT_THAT(service.Numbers(0, "SELECT next FROM t.series WHERE k = 1"), ElementsAre(102));
}

}  // namespace
}  // namespace tholos::sim
