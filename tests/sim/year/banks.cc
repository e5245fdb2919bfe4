#include "tests/sim/year/banks.h"

#include "base/strings.h"

namespace tholos::sim::year {
namespace {

Task<absl::Status> UntilEnded(std::function<void(ReadEnded)> begin) {
  base::Event ended;
  absl::Status result;
  begin([&](const absl::Status& status) {
    result = status;
    ended.Set();
  });
  co_await ended.WaitUntil(base::Deadline::Infinite());
  co_return result;
}

}  // namespace

Banks::Banks(World& world)
    : world_(world),
      transfers_(world.random(), world.report(),
                 {.tables = {"y.cash", "y.savings"},
                  .send =
                      [this](std::string text, cql::QueryOptions options, SimCluster::Done done) {
                        world_.Spawn(Send(std::move(text), std::move(options), std::move(done)));
                      },
                  .now = [this] { return world_.now(); }}) {}

Task<void> Banks::SetUp() {
  (void)co_await world_.Execute(
      base::StrCat("CREATE TABLE IF NOT EXISTS y.cash (", Transfers::kColumns,
                   ") WITH transactional_mode = 'full' AND gc_grace_seconds = ", kGrace / kSecond));
  (void)co_await world_.Execute(base::StrCat("CREATE TABLE IF NOT EXISTS y.savings (",
                                             Transfers::kColumns,
                                             ") WITH gc_grace_seconds = ", kGrace / kSecond));
}

Task<void> Banks::Send(std::string text, cql::QueryOptions options, SimCluster::Done done) {
  World::Page page = co_await world_.SendPage(world_.AnyNode(), std::move(text), std::move(options),
                                              absl::Seconds(3));
  done(std::move(page.result));
}

Task<void> Banks::Use() {
  (co_await UntilEnded(std::bind_front(&Transfers::Act, &transfers_))).IgnoreError();
}

Task<void> Banks::Audit() {
  for (const FinalRead& audit : transfers_.Audits(/*serial=*/true))
    co_await world_.Insist("a read of a bank", [&audit] { return UntilEnded(audit.begin); });
  if (const std::string anomaly = transfers_.Check(); !anomaly.empty()) world_.Violation(anomaly);
}

}  // namespace tholos::sim::year
