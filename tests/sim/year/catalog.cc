#include "tests/sim/year/catalog.h"

#include <span>

#include "absl/strings/str_replace.h"
#include "base/strings.h"

namespace tholos::sim::year {
namespace {

// A '#' stands for the number of the round.
struct CatalogStep {
  const char* statement;
  const char* listing;
  const char* text;  // that the statement adds to the listing, or takes from it
  bool adds;
};

// clang-format off
constexpr CatalogStep kSchemaSteps[] = {
    {"CREATE KEYSPACE k#_ WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
     "DESCRIBE KEYSPACES", "k#_", true},
    {"CREATE TYPE k#_.pair (one int)", "DESCRIBE KEYSPACE k#_", "one int", true},
    {"ALTER TYPE k#_.pair ADD two int", "DESCRIBE KEYSPACE k#_", "two int", true},
    {"DROP TYPE k#_.pair", "DESCRIBE KEYSPACE k#_", "one int", false},
    {"DROP FUNCTION IF EXISTS k#_.f", "DESCRIBE KEYSPACES", "k#_", true},
    {"USE k#_", "DESCRIBE KEYSPACES", "k#_", true},
    {"DROP KEYSPACE k#_", "DESCRIBE KEYSPACES", "k#_", false},
    {"ALTER TABLE y.ledger ADD extra#_ int", "DESCRIBE KEYSPACE y", "extra#_ int", true},
    {"ALTER TABLE y.ledger DROP extra#_", "DESCRIBE KEYSPACE y", "extra#_ int", false},
};
constexpr CatalogStep kRoleSteps[] = {
    {"CREATE ROLE reader#_", "LIST ROLES", "reader#_", true},
    {"CREATE ROLE web#_", "LIST ROLES", "web#_", true},
    {"ALTER ROLE web#_ WITH LOGIN = true", "LIST ROLES", "web#_", true},
    {"GRANT SELECT ON KEYSPACE y TO reader#_", "LIST ALL PERMISSIONS OF reader#_", "SELECT", true},
    {"GRANT reader#_ TO web#_", "LIST ROLES OF web#_", "reader#_", true},
    {"REVOKE reader#_ FROM web#_", "LIST ROLES OF web#_", "reader#_", false},
    {"CREATE SERVICE LEVEL slow#_ WITH shares = 100", "LIST ALL SERVICE LEVELS", "slow#_", true},
    {"ATTACH SERVICE LEVEL slow#_ TO web#_", "LIST ALL ATTACHED SERVICE LEVELS", "web#_", true},
    {"DROP SERVICE LEVEL slow#_", "LIST ALL ATTACHED SERVICE LEVELS", "web#_", false},
    {"CANCEL STATEMENTS OF web#_", "LIST ROLES", "web#_", true},
    {"DROP ROLE reader#_", "LIST ROLES", "reader#_", false},
    {"DROP ROLE web#_", "LIST ROLES", "web#_", false},
};
// clang-format on

// Nothing: the listing failed.
Task<std::optional<bool>> IsListed(World& world, int n, std::string listing, std::string text) {
  const Answer answer = co_await world.Send(world.NewRequest(n, Level::kQuorum, listing));
  if (!answer.status.ok()) co_return std::nullopt;
  for (const auto& row : answer.rows) {
    for (const auto& value : row)
      if (value.has_value() && value->find(text) != std::string::npos) co_return true;
  }
  co_return false;
}

Task<void> RunCatalogSteps(World& world, bool roles) {
  const int n = world.AnyNode();
  const std::string round = base::StrCat(world.NextValue());
  const auto fill = [&round](const char* text) {
    return absl::StrReplaceAll(text, {{"#", round}});
  };
  const Micros began = world.now();
  using Steps = std::span<const CatalogStep>;
  for (const CatalogStep& step : roles ? Steps(kRoleSteps) : Steps(kSchemaSteps)) {
    const auto before = co_await IsListed(world, n, fill(step.listing), fill(step.text));
    const RequestPtr request = world.NewRequest(n, Level::kQuorum, fill(step.statement));
    (void)co_await world.Send(request);
    if (request->result == Result::kUnknown) co_return;
    const auto after = co_await IsListed(world, n, fill(step.listing), fill(step.text));
    const bool done = request->result == Result::kDone;
    // The ledger loses added columns when it is created anew.
    const std::vector<Wipe>& wipes = world.timeline().WipesOf("ledger");
    const bool excused = !roles && !wipes.empty() && wipes.back().ended >= began;
    const std::optional<bool> expected = done ? std::optional(step.adds) : before;
    if (!excused && after.has_value() && expected.has_value() && after != expected) {
      world.Violation(base::StrCat("catalog: ", fill(step.listing), *after ? " has " : " lacks ",
                                   fill(step.text), " after ", request->ToString()));
    }
    if (!done) co_return;
  }
}

}  // namespace

Task<void> UseCatalog(World& world) {
  // The doctor must answer by its deadline, whichever nodes are away.
  (void)co_await world.Send(
      world.NewRequest(world.AnyNode(), Level::kOne, "SELECT * FROM system_views.findings"));
  co_await RunCatalogSteps(world, /*roles=*/false);
  co_await RunCatalogSteps(world, /*roles=*/true);
}

}  // namespace tholos::sim::year
