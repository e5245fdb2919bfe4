#include "tests/sim/checkers/serial_checker.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace tholos::sim {
namespace {

class DependencyGraph {
 public:
  explicit DependencyGraph(const std::vector<BankOperation>& history)
      : history_(history), later_(history.size()) {}

  std::string Check() {
    for (const BankOperation& operation : history_)
      for (const auto& [account, state] : operation.read)
        if (state.entries.size() >= orders_[account].size()) orders_[account] = state.entries;
    for (const auto& [account, order] : orders_) AddWrites(account, order);
    if (!anomaly_.empty()) return anomaly_;
    for (int64_t i = 0; i < std::ssize(history_); ++i)
      if (history_[i].outcome == BankOperation::Outcome::kApplied) applied_.insert(i);
    for (int64_t i = 0; i < std::ssize(history_); ++i) {
      for (const auto& [account, state] : history_[i].read) AddRead(i, account, state);
      for (int64_t j = 0; j < std::ssize(history_); ++j)
        if (history_[i].ended < history_[j].began) later_[i].insert(j);
    }
    for (int64_t i = 0; i < std::ssize(history_); ++i) Visit(i);
    return anomaly_;
  }

 private:
  void AddWrites(int account, const std::vector<int64_t>& order) {
    for (size_t at = 0; at < order.size(); ++at) {
      const int64_t i = order[at];
      if (i < 0 || i >= std::ssize(history_) || !history_[i].added.contains(account) ||
          history_[i].outcome == BankOperation::Outcome::kNotApplied ||
          std::ranges::count(order, i) > 1) {
        anomaly_ = absl::StrCat("account ", account, " has operation ", i,
                                " twice, or although it was not applied");
        return;
      }
      applied_.insert(i);
      if (at > 0) later_[order[at - 1]].insert(i);
    }
  }

  void AddRead(int64_t reader, int account, const AccountState& state) {
    const std::vector<int64_t>& order = orders_[account];
    if (!std::equal(state.entries.begin(), state.entries.end(), order.begin())) {
      anomaly_ = absl::StrCat("account ", account, " was both ", absl::StrJoin(state.entries, " "),
                              " and ", absl::StrJoin(order, " "));
      return;
    }
    int64_t balance = AccountState::kOpening;
    for (const int64_t writer : state.entries) {
      balance += history_[writer].added.at(account);
      later_[writer].insert(reader);
    }
    if (balance != state.balance || balance < 0)
      anomaly_ = absl::StrCat("operation ", reader, " found ", state.balance, " in account ",
                              account, ", whose entries add up to ", balance);
    for (const int64_t writer : applied_)
      if (writer != reader && history_[writer].added.contains(account) &&
          std::ranges::count(state.entries, writer) == 0)
        later_[reader].insert(writer);
  }

  void Visit(int64_t i) {
    if (!anomaly_.empty()) return;
    if (const auto at = std::ranges::find(path_, i); at != path_.end())
      anomaly_ = "these operations each come before the next, in a cycle: " +
                 absl::StrJoin(at, path_.end(), " ");
    if (!visited_.insert(i).second) return;
    path_.push_back(i);
    for (const int64_t next : later_[i]) Visit(next);
    path_.pop_back();
  }

  const std::vector<BankOperation>& history_;
  std::map<int, std::vector<int64_t>> orders_;  // the longest list of each account
  std::set<int64_t> applied_;
  std::vector<std::set<int64_t>> later_;
  std::set<int64_t> visited_;
  std::vector<int64_t> path_;
  std::string anomaly_;
};

}  // namespace

std::string CheckStrictlySerializable(const std::vector<BankOperation>& history) {
  return DependencyGraph(history).Check();
}

}  // namespace tholos::sim
