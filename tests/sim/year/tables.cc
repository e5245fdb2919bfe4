// What the three tables have in common: sending, decoding, emptying and auditing.
#include "tests/sim/year/tables.h"

#include <utility>

#include "base/async/when_all.h"
#include "base/errors.h"
#include "base/strings.h"
#include "tests/sim/year/watchers.h"

namespace tholos::sim::year {
namespace {

// The elements of a collection as the native protocol has them: a count, and then each element
// behind its length. All of ours are bigints.
std::vector<int64_t> ElementsOf(std::string_view bytes) {
  std::vector<int64_t> elements;
  for (size_t at = 8; at + 8 <= bytes.size(); at += 12)
    elements.push_back(NumberOf(bytes.substr(at, 8)));
  return elements;
}

// A list's element is named by its value, and counts how often the list has it.
void AddColumn(int64_t row, char column, std::string_view bytes, Cells* cells) {
  if (column == 'v' || column == 's') {
    (*cells)[{column == 's' ? kStaticRow : row, column}] = NumberOf(bytes);
  } else if (column == 'n') {
    auto sum = static_cast<uint64_t>(NumberOf(bytes));
    for (int64_t digit = 0; sum != 0; ++digit, sum /= 4)
      if (sum % 4 != 0) (*cells)[{row, column, digit}] = static_cast<int64_t>(sum % 4);
  } else if (column == 'm') {
    const std::vector<int64_t> elements = ElementsOf(bytes);
    for (size_t i = 0; i + 1 < elements.size(); i += 2)
      (*cells)[{row, column, elements[i]}] = elements[i + 1];
  } else {
    for (const int64_t element : ElementsOf(bytes)) ++(*cells)[{row, column, element}];
  }
}

}  // namespace

std::string DefinitionOf(const std::string& table) {
  std::string columns = "v bigint";
  if (table == "counters") columns = "n counter";
  if (table == "cells")
    columns += ", s bigint STATIC, m map<bigint, bigint>, e set<bigint>, l list<bigint>";
  // An audit reads the ledger at ONE to learn what the coordinator itself has.
  return base::StrCat("CREATE TABLE IF NOT EXISTS y.", table, " (p bigint, c bigint, ", columns,
                      ", PRIMARY KEY (p, c)) WITH gc_grace_seconds = ", kGrace / kSecond,
                      table == "ledger" ? " AND speculative_retry = 'NEVER'" : "");
}

std::string TableOptions(const World& world) {
  std::string options = ChangeLogOption(world);
  if (world.Has(Feature::kTimeWindows)) {
    options +=
        " AND compaction = {'class': 'TimeWindowCompactionStrategy', 'compaction_window_unit': "
        "'MINUTES', 'compaction_window_size': 1}";
  } else if (world.Has(Feature::kLeveled)) {
    options += " AND compaction = {'class': 'LeveledCompactionStrategy'}";
  }
  return options;
}

int64_t NumberOf(std::string_view bytes) {
  uint64_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<unsigned char>(byte);
  return static_cast<int64_t>(number);
}

Tables::Tables(World& world) : world_(world) {
  for (int64_t p = 0; p < kCellPartitions; ++p) cells_.emplace_back(world.timeline(), "cells");
  for (int64_t p = 0; p < kLedgerPartitions; ++p) ledger_.emplace_back(world.timeline(), "ledger");
  for (size_t p = 0; p < 3; ++p) {
    counters_.push_back({CellModel(world.timeline(), "counters")});
    hot_counters_.push_back(p);
  }
}

Level Tables::WriteLevel() {
  if (!world_.Sometimes(Feature::kOtherLevels, 0.6)) return Level::kQuorum;
  return world_.Pick<Level>(
      {Level::kAny, Level::kOne, Level::kLocalQuorum, Level::kEachQuorum, Level::kAll});
}

Level Tables::ReadLevel() {
  if (!world_.Sometimes(Feature::kOtherLevels, 0.6)) return Level::kQuorum;
  return world_.Pick<Level>({Level::kOne, Level::kLocalQuorum, Level::kAll});
}

std::optional<Micros> Tables::ClientTimestamp() {
  if (!world_.Sometimes(Feature::kClientTimestamps, 0.5)) return std::nullopt;
  return world_.now() - (world_.Chance(0.2) ? world_.random().Between(0, kSecond) : 0);
}

Tables::Partitions Tables::CellsOf(const Answer& answer) {
  Partitions partitions;
  for (const auto& row : answer.rows) {
    Cells& cells = partitions[NumberOf(row[0].value_or(""))];
    for (size_t i = 2; i < row.size(); ++i)
      if (row[i].has_value())
        AddColumn(NumberOf(row[1].value_or("")), answer.columns[i][0], *row[i], &cells);
  }
  return partitions;
}

void Tables::Report(const std::string& where, const std::string& wrong) {
  if (!wrong.empty()) world_.Violation(base::StrCat(where, ": ", wrong));
}

// A fault never makes a statement invalid, but a table that is being dropped does.
void Tables::CheckValid(const std::string& table, const Request& request,
                        const absl::Status& status) {
  const auto error = base::GetRequestError(status);
  if (!error.has_value() || error->kind != base::RequestErrorKind::kInvalid) return;
  for (const Wipe& wipe : world_.timeline().WipesOf(table))
    if (!wipe.IsBefore(request)) return;
  world_.Violation("a valid statement was refused: " + request.ToString());
}

Task<void> Tables::Modify(RequestPtr request, std::vector<Modification> parts,
                          SendOptions options) {
  for (Modification& part : parts) {
    for (CellChange& change : part.changes) {
      change.request = request;
      if (!change.timestamp.has_value()) change.timestamp = options.timestamp;
      part.model->Add(std::move(change));
    }
  }
  const Answer answer = co_await world_.Send(request, options);
  if (options.timestamp.has_value())
    base::StrAppend(&request->answer, " (timestamp ", TimeText(*options.timestamp), ")");
  if (answer.status.ok()) ++world_.report().acknowledged;
  CheckValid(parts.front().model->table(), *request, answer.status);
}

Task<absl::Status> Tables::ReadPartition(RequestPtr request, CellModel* model, CellRange range,
                                         SendOptions options) {
  const Answer answer = co_await world_.Send(request, options);
  CheckValid(model->table(), *request, answer.status);
  if (!answer.status.ok()) co_return answer.status;
  ++world_.report().reads;
  const Partitions found = CellsOf(answer);
  Report(model->table(),
         model->Observe(request, range, found.empty() ? Cells() : found.begin()->second));
  co_return absl::OkStatus();
}

Task<void> Tables::EmptyTable() {
  const bool drops = !world_.Has(Feature::kTruncate) || world_.Sometimes(Feature::kRecreate, 0.5);
  const auto table =
      world_.Pick<std::string>({"cells", "cells", "ledger", "ledger", "counters", "locks"});
  // Writes that were acknowledged without one replica are still on their way to it.
  Links::Handle slow;
  if (world_.Sometimes(Feature::kSlowWrites, 0.7)) {
    slow = world_.links().Add({.to = Only(world_.AnyNode()),
                               .verbs = {rpc::Verb::kWrite, rpc::Verb::kRepairWrite},
                               .delay = world_.Millis(300, 1200)});
    co_await base::SleepFor(absl::Milliseconds(400));
  }
  const std::string text = (drops ? "DROP TABLE IF EXISTS y." : "TRUNCATE y.") + table;
  world_.Note(text);
  std::vector<Wipe>& wipes = world_.timeline().wipes[table];
  wipes.push_back({.began = world_.now(), .drops = drops});
  const bool has_views = drops && table == "cells" && world_.Has(Feature::kViews);
  if (has_views) co_await DropWithViews(world_, table);
  const RequestPtr first = world_.NewRequest(world_.AnyNode(), Level::kQuorum, text);
  Answer answer = co_await world_.Send(first, {.timeout = absl::Seconds(5)});
  slow.reset();
  if (first->result == Result::kNotApplied && !has_views) {
    wipes.pop_back();
    world_.Note(text + " was not applied");
    co_return;
  }
  if (!answer.status.ok()) answer = co_await world_.Execute(text);
  if (drops) answer = co_await world_.Execute(DefinitionOf(table) + TableOptions(world_));
  wipes.back().ended = world_.now();
  wipes.back().epoch = answer.epoch;
}

void Tables::CheckCopy(const std::string& table, const Request& read, const Answer& rows) {
  Partitions found = CellsOf(rows);
  const size_t count = table == "cells"    ? cells_.size()
                       : table == "ledger" ? ledger_.size()
                                           : counters_.size();
  for (size_t p = 0; p < count; ++p) {
    const CellModel& model = table == "cells"    ? cells_[p]
                             : table == "ledger" ? ledger_[p]
                                                 : counters_[p].model;
    Report(base::StrCat("the copy of ", table, ", partition ", p),
           model.Check(read, {}, found[static_cast<int64_t>(p)]));
  }
}

Task<void> Tables::Audit() {
  std::vector<Task<void>> audits;
  audits.reserve(kLedgerPartitions);
  for (int64_t p = 0; p < kLedgerPartitions; ++p) audits.push_back(AuditLedgerPartition(p));
  for (int64_t p = 0; p < kCellPartitions; ++p) {
    audits.push_back(world_.Insist("a read of cells", [this, p] {
      const std::string text =
          base::StrCat("SELECT p, c, v, s, m, e, l FROM y.cells WHERE p = ", p);
      return ReadPartition(world_.NewRequest(world_.AnyNode(), Level::kQuorum, text),
                           &cells_[static_cast<size_t>(p)], {}, {});
    }));
  }
  for (size_t p = 0; p < counters_.size() && world_.Has(Feature::kCounters); ++p) {
    audits.push_back(
        world_.Insist("a read of counters", [this, p] { return ReadCounters(p, Level::kQuorum); }));
  }
  co_await base::WhenAll(std::move(audits));
  co_await AuditBatches();
  for (const CellModel& model : cells_) Report("cells", model.CheckRefusals());
  for (const CellModel& model : ledger_) Report("ledger", model.CheckRefusals());
  for (const Counters& counters : counters_) Report("counters", counters.model.CheckRefusals());
}

}  // namespace tholos::sim::year
