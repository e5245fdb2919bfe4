// Clients of transactions over several partitions, mixed with lightweight transactions, SERIAL reads and ordinary writes.
// A bank is a few accounts, each a partition, that all clients use until its history is full (serial_checker.h).
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/checkers/serial_checker.h"
#include "tests/sim/workloads/workload_base.h"

namespace tholos::sim {

class Transfers {
 public:
  static constexpr char kColumns[] = "p bigint PRIMARY KEY, v bigint, l list<bigint>";
  struct Options {
    std::vector<std::string> tables;  // Qualified names. The first has a transactional_mode.
    std::function<void(std::string statement, cql::QueryOptions options, SimCluster::Done done)>
        send;
    std::function<int64_t()> now;
    // Transactions without a request id are sent twice, as by a driver that has lost an answer or speculates.
    bool resends = false;
    bool orders_reads = true;  // That mode is 'full'.
  };
  Transfers(base::RandomStream& random, RunReport& report, Options options)
      : random_(random), report_(report), options_(std::move(options)) {}

  // One operation of a client.
  void Act(const ReadEnded& ended);
  // One read of all accounts for each bank that has changed. Without `serial` these are ordinary reads, which must
  // find no half of a transaction once its guards have had their time.
  std::vector<FinalRead> Audits(bool serial);
  // The banks so far are not used or audited any more.
  void Retire() { retired_ = banks_.size(); }
  // The first anomaly, or the empty string.
  std::string Check() const;

 private:
  struct Bank {
    bool open = false;
    size_t audited = 0;
    std::vector<BankOperation> history;
  };
  struct Call {
    size_t bank = 0;
    size_t number = 0;
    std::vector<int> reads;
    std::string text;
    cql::QueryOptions options;
    int unknown_attempts = 0;
  };

  std::string Select(size_t bank, int account) const;
  std::string Update(size_t bank, int account, const std::string& assignments) const;
  Call Begin(size_t bank, std::vector<int> reads);
  std::string Lets(const Call& call) const;
  std::string Append(const Call& call, int account, int64_t amount);
  void Open(size_t bank, const ReadEnded& ended);
  void Send(Call call, const ReadEnded& ended);
  void SendTwice(Call call, const ReadEnded& ended);
  void Record(const Call& call, const cql::QueryResult& result);
  void ReadPlainly(size_t bank, BankOperation read, const ReadEnded& ended);

  base::RandomStream& random_;
  RunReport& report_;
  const Options options_;
  std::deque<Bank> banks_;
  size_t retired_ = 0;
  std::string refusal_;
};

}  // namespace tholos::sim
