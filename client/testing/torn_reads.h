// Reads a partition while batches move money between its first and its last row.
#pragma once

#include <atomic>
#include <string>
#include <thread>

#include "client/result.h"
#include "client/statement.h"
#include "gtest/gtest.h"

namespace tholos::client {

// `execute` returns the future of a statement, and may be called from two threads. The keyspace k exists.
// Returns how many reads had balances that do not add up to 0.
template <typename Execute>
int TornReadsOfOnePartition(const Execute& execute) {
  constexpr int kAccounts = 30;
  const auto run = [&execute](const Statement& statement) {
    auto result = execute(statement).Get();
    EXPECT_TRUE(result.ok()) << statement.text << ": " << result.status();
    return result.value_or(Result());
  };
  run("CREATE TABLE k.t (bank int, account int, balance int, note text, PRIMARY KEY (bank, "
      "account))");
  for (int account = 0; account < kAccounts; ++account)
    run({"INSERT INTO k.t (bank, account, balance, note) VALUES (1, ?, 0, ?)",
         {account, std::string(2000, 'x')}});
  std::atomic<bool> done = false;
  std::thread teller([&] {
    for (int amount = 1; !done; ++amount)
      run(
          {"BEGIN BATCH UPDATE k.t SET balance = ? WHERE bank = 1 AND account = 0; "
           "UPDATE k.t SET balance = ? WHERE bank = 1 AND account = ?; APPLY BATCH",
           {amount, -amount, kAccounts - 1}});
  });
  int torn = 0;
  for (int read = 0; read < 100; ++read) {
    // These keep the node's guess of a result's size small.
    for (int i = 0; i < 15; ++i) run("SELECT * FROM k.t WHERE bank = 1 AND account = -1");
    int sum = 0;
    int accounts = 0;
    for (const Row& row : run("SELECT * FROM k.t WHERE bank = 1")) {
      sum += row.At<int>("balance");
      ++accounts;
    }
    EXPECT_EQ(accounts, kAccounts);
    torn += sum == 0 ? 0 : 1;
  }
  done = true;
  teller.join();
  return torn;
}

}  // namespace tholos::client
