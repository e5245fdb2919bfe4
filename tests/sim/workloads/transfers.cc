#include "tests/sim/workloads/transfers.h"

#include <numeric>

#include "absl/strings/str_join.h"
#include "base/errors.h"
#include "base/strings.h"

namespace tholos::sim {
namespace {

constexpr int kAccountsOfBank = 5;
constexpr size_t kOperationsOfBank = 40;

// A list is a count in four bytes, and for each element a length in four bytes and the value.
AccountState AccountAt(const std::vector<data::Value>& row, size_t column) {
  AccountState state{row.at(column) ? data::DecodeBigint(row[column].value_or("")) : -1, {}};
  const std::string list = row.at(column + 1).value_or("");
  for (size_t at = 8; at < list.size(); at += 12)
    state.entries.push_back(data::DecodeBigint(list.substr(at, 8)));
  return state;
}

std::vector<int> AllAccounts() {
  std::vector<int> accounts(kAccountsOfBank);
  std::iota(accounts.begin(), accounts.end(), 0);
  return accounts;
}

std::string InTransaction(const std::string& body) {
  return "BEGIN TRANSACTION " + body + " COMMIT TRANSACTION";
}

}  // namespace

std::string Transfers::Select(size_t bank, int account) const {
  return base::StrCat("SELECT v, l FROM ", options_.tables[account % options_.tables.size()],
                      " WHERE p = ", (10 * bank) + account);
}

std::string Transfers::Update(size_t bank, int account, const std::string& assignments) const {
  return base::StrCat("UPDATE ", options_.tables[account % options_.tables.size()], " SET ",
                      assignments, " WHERE p = ", (10 * bank) + account);
}

Transfers::Call Transfers::Begin(size_t bank, std::vector<int> reads) {
  banks_[bank].history.push_back({.began = options_.now()});
  return {bank, banks_[bank].history.size() - 1, std::move(reads), "",
          AtLevel(coordinator::ConsistencyLevel::kQuorum)};
}

std::string Transfers::Lets(const Call& call) const {
  std::string text;
  std::vector<std::string> columns;
  for (const int account : call.reads) {
    base::StrAppend(&text, "LET a", account, " = (", Select(call.bank, account), "); ");
    columns.push_back(base::StrCat("a", account, ".v, a", account, ".l"));
  }
  return text + "SELECT " + absl::StrJoin(columns, ", ") + "; ";
}

std::string Transfers::Append(const Call& call, int account, int64_t amount) {
  banks_[call.bank].history[call.number].added[account] = amount;
  return Update(
      call.bank, account,
      base::StrCat("l += [", call.number, "]", amount == 0 ? "" : base::StrCat(", v += ", amount)));
}

void Transfers::Open(size_t bank, const ReadEnded& ended) {
  std::string body = "LET a = (" + Select(bank, 0) + "); IF a IS NULL THEN ";
  for (const int account : AllAccounts())
    body += Update(bank, account, base::StrCat("v = ", AccountState::kOpening)) + "; ";
  options_.send(InTransaction(body + "END IF"), AtLevel(coordinator::ConsistencyLevel::kQuorum),
                [=, this](const auto& result) {
                  banks_[bank].open |= result.ok();
                  if (absl::IsInvalidArgument(result.status()))
                    refusal_ = result.status().ToString();
                  ended(result.status());
                });
}

void Transfers::Act(const ReadEnded& ended) {
  if (banks_.size() == retired_ || banks_.back().history.size() >= kOperationsOfBank)
    banks_.emplace_back();
  const size_t bank = banks_.size() - 1;
  if (!banks_[bank].open) return Open(bank, ended);
  std::vector<int> some = AllAccounts();
  for (size_t i = 1; i < some.size(); ++i) std::swap(some[i], some[random_.Below(i + 1)]);
  some.resize(random_.Between(2, 4));
  const uint64_t kind = random_.Below(options_.orders_reads ? 14 : 12);
  Call call = Begin(bank, kind < 7 ? some : std::vector<int>());
  if (kind < 4) {
    const int64_t amount = random_.Between(1, 70);
    call.text = InTransaction(base::StrCat(Lets(call), "IF a", some[0], ".v >= ", amount, " THEN ",
                                           Append(call, some[0], -amount), "; ",
                                           Append(call, some[1], amount), "; END IF"));
  } else if (kind < 7) {
    call.text = InTransaction(Lets(call) + (kind == 4 ? Append(call, some[0], 0) + ";" : ""));
  } else if (kind == 7) {
    call.text = "BEGIN BATCH " + Append(call, 0, 0) + "; " +
                Append(call, std::ranges::max(some), 0) + "; APPLY BATCH";
  } else if (kind == 8) {
    call.text = Append(call, 0, 0);
  } else if (kind == 9) {
    call.text = Append(call, some[0], 0) + " IF EXISTS";
  } else if (kind >= 12) {
    const int other = kind == 12 ? 0 : static_cast<int>(options_.tables.size());
    call.reads = other == 0 ? std::vector{0} : std::vector{0, other};
    call.text = base::StrCat("SELECT v, l FROM ", options_.tables[0], " WHERE p IN (", 10 * bank,
                             ", ", (10 * bank) + other, ")");
    call.options.consistency = coordinator::ConsistencyLevel::kOne;
  } else {
    call.reads = {some[0]};
    call.text = Select(bank, some[0]);
    call.options.consistency = coordinator::ConsistencyLevel::kSerial;
  }
  if (kind < 10 && random_.Chance(0.4)) call.options.request_id = base::Uuid::Random(random_);
  const bool is_transaction = kind < 9 && !banks_[bank].history[call.number].added.empty();
  if (options_.resends && is_transaction && !call.options.request_id.has_value())
    return SendTwice(std::move(call), ended);
  Send(std::move(call), ended);
}

void Transfers::Send(Call call, const ReadEnded& ended) {
  options_.send(
      call.text, call.options,
      [this, call, ended](const absl::StatusOr<cql::QueryResult>& result) mutable {
        using enum base::RequestErrorKind;
        if (call.bank < retired_) return ended(result.status());
        const auto kind = base::GetRequestError(result.status())
                              .value_or(base::RequestError{.kind = kTimeout})
                              .kind;
        if (result.ok()) {
          Record(call, *result);
        } else if (absl::IsInvalidArgument(result.status())) {
          refusal_ = call.text + ": " + result.status().ToString();
        } else if ((kind == kUnavailable || kind == kOverloaded) && call.unknown_attempts == 0) {
          banks_[call.bank].history[call.number].outcome = BankOperation::Outcome::kNotApplied;
        } else if (call.options.request_id.has_value() && ++call.unknown_attempts < 3) {
          return Send(call, ended);
        }
        ended(result.status());
      });
}

// The application may get the result of either copy, so only one may have a result.
void Transfers::SendTwice(Call call, const ReadEnded& ended) {
  call.options.timestamp = options_.now();
  const auto results = std::make_shared<int>(0);
  const auto send = [this, call, results](uint64_t connection, const ReadEnded& then) {
    cql::QueryOptions query = call.options;
    query.connection = {.number = connection};
    options_.send(call.text, query, [this, call, results, then](const auto& result) {
      if (result.ok() && ++*results == 1) Record(call, *result);
      if (*results > 1) refusal_ = "both copies have run: " + call.text;
      if (absl::IsInvalidArgument(result.status()))
        refusal_ = call.text + ": " + result.status().ToString();
      then(result.status());
    });
  };
  if (random_.Chance(0.5)) return send(1, [send, ended](const absl::Status&) { send(2, ended); });
  send(1, [](const absl::Status&) {});
  send(2, ended);
}

void Transfers::Record(const Call& call, const cql::QueryResult& result) {
  BankOperation& operation = banks_[call.bank].history[call.number];
  std::vector<data::Value> row = {data::EncodeBoolean(true)};
  if (std::holds_alternative<cql::RowsResult>(result.result)) {
    const Rows rows = RowsOf(result);
    row.clear();
    for (const auto& each : rows.rows) row.insert(row.end(), each.begin(), each.end());
    row.resize(std::max(row.size(), 2 * call.reads.size()));
  }
  const bool writes = !operation.added.empty();
  const bool applied = writes && row[0] == data::EncodeBoolean(true);
  // An earlier attempt may still be on its way.
  if (!applied && call.unknown_attempts > 0) return;
  operation.ended = options_.now();
  operation.outcome =
      applied ? BankOperation::Outcome::kApplied : BankOperation::Outcome::kNotApplied;
  ++(applied ? report_.acknowledged : report_.reads);
  for (size_t i = 0; i < call.reads.size(); ++i)
    operation.read[call.reads[i]] = AccountAt(row, (2 * i) + (writes ? 1 : 0));
}

void Transfers::ReadPlainly(size_t bank, BankOperation read, const ReadEnded& ended) {
  const int account = static_cast<int>(read.read.size());
  if (account == kAccountsOfBank) {
    banks_[bank].history.push_back(std::move(read));
    return ended(absl::OkStatus());
  }
  options_.send(Select(bank, account), AtLevel(coordinator::ConsistencyLevel::kQuorum),
                [=, this](const auto& result) mutable {
                  if (!result.ok()) return ended(result.status());
                  const Rows rows = RowsOf(*result);
                  read.read[account] =
                      AccountAt(rows.rows.empty() ? std::vector<data::Value>(2) : rows.rows[0], 0);
                  ReadPlainly(bank, read, ended);
                });
}

std::vector<FinalRead> Transfers::Audits(bool serial) {
  std::vector<FinalRead> audits;
  for (size_t bank = retired_; bank < banks_.size(); ++bank) {
    if (!banks_[bank].open || banks_[bank].audited == banks_[bank].history.size()) continue;
    audits.push_back({"a bank", [=, this](const ReadEnded& ended) {
                        if (!serial) return ReadPlainly(bank, {.began = options_.now()}, ended);
                        Call call = Begin(bank, AllAccounts());
                        call.text = InTransaction(Lets(call));
                        banks_[bank].audited = call.number + 1;
                        Send(std::move(call), ended);
                      }});
  }
  return audits;
}

std::string Transfers::Check() const {
  for (size_t bank = 0; bank < banks_.size(); ++bank) {
    const std::string anomaly = CheckStrictlySerializable(banks_[bank].history);
    if (!anomaly.empty()) return base::StrCat("bank ", bank, ": ", anomaly);
  }
  return refusal_;
}

}  // namespace tholos::sim
