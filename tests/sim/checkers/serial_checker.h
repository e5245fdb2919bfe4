// Checks a history of transfers and list appends for strict serializability. It includes nothing of the product.
//
// Each account's list shows the order of its writes. The checker derives the dependencies between operations from that,
// adds their order in real time, and looks for a cycle (Kingsbury and Alvaro, "Elle", VLDB 2021).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace tholos::sim {

struct AccountState {
  static constexpr int64_t kOpening = 100;
  int64_t balance = kOpening;
  std::vector<int64_t> entries;  // the numbers of the operations that have written it
};

struct BankOperation {
  enum class Outcome : uint8_t { kUnknown, kApplied, kNotApplied };
  int64_t began = 0;
  int64_t ended = INT64_MAX;  // unless the outcome is unknown
  Outcome outcome = Outcome::kUnknown;
  std::map<int, AccountState> read = {};
  std::map<int, int64_t> added =
      {};  // If it is applied, it adds these amounts and appends its number.
};

// An operation's number is its index. Returns the first anomaly, or the empty string.
std::string CheckStrictlySerializable(const std::vector<BankOperation>& history);

}  // namespace tholos::sim
