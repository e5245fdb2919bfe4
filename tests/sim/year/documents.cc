#include "tests/sim/year/documents.h"

#include "base/strings.h"
#include "tests/sim/year/tables.h"

namespace tholos::sim::year {
namespace {

// It compresses badly, and the largest nearly fills a mutation.
std::string BodyOf(int64_t number) {
  base::RandomStream random(static_cast<uint64_t>(number));
  std::string body(1 + random.Below(random.Chance(0.3) ? 14'000 : 2'000), 'a');
  for (char& letter : body) letter = static_cast<char>('a' + random.Below(26));
  return body;
}

}  // namespace

Task<void> Documents::SetUp() {
  (void)co_await world_.Execute("CREATE TYPE IF NOT EXISTS y.part (n bigint, body text)");
  (void)co_await world_.Execute(
      base::StrCat("CREATE TABLE IF NOT EXISTS y.documents (p bigint, c bigint, n bigint, parts "
                   "part, whole frozen<part>, PRIMARY KEY (p, c)) WITH gc_grace_seconds = ",
                   kGrace / kSecond, TableOptions(world_)));
}

Task<void> Documents::Use() {
  const int64_t partition = world_.random().Between(0, 3);
  return world_.Chance(0.4) ? Write(partition) : Read(partition);
}

// Two writes with one timestamp would be merged column by column, so each has its own.
Task<void> Documents::Write(int64_t partition) {
  const int64_t row = world_.random().Between(0, 2);
  const int64_t number = world_.NextValue();
  written_.emplace(partition, row, number);
  const std::string text = base::StrCat(
      "INSERT INTO y.documents (p, c, n, parts, whole) VALUES (", partition, ", ", row, ", ",
      number, ", {n: ", number, ", body: '", BodyOf(number), "'}, {n: ", number, ", body: 'b'})");
  (void)co_await world_.Send(world_.NewRequest(world_.AnyNode(), Level::kQuorum, text),
                             {.timestamp = world_.now()});
}

Task<void> Documents::Read(int64_t partition) {
  const RequestPtr request = world_.NewRequest(
      world_.AnyNode(), world_.Chance(0.3) ? Level::kOne : Level::kQuorum,
      base::StrCat("SELECT c, n, parts.n, whole.n, parts.body FROM y.documents WHERE p = ",
                   partition));
  const Answer answer =
      co_await world_.Send(request, {.page_size = world_.Chance(0.3) ? 1u : 100u});
  for (const auto& row : answer.rows) {
    const int64_t number = NumberOf(row[1].value_or(""));
    if (!written_.contains({partition, NumberOf(row[0].value_or("")), number}) ||
        row[2] != row[1] || row[3] != row[1] || row[4] != BodyOf(number))
      world_.Violation(base::StrCat("a document is not as it was written, with the number ", number,
                                    ": ", request->ToString()));
  }
}

}  // namespace tholos::sim::year
