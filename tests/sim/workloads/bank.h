// The CQL half of the `decisions` workload: one partition that takes several reads.
//
// A transfer is a conditional batch. It moves money between two accounts, adds its number to a text and to both ends
// of lists, and leaves a receipt. Others take a lease with a TTL, or exceed the size of a mutation. The checks:
//
//   one state      Every SERIAL page and aggregate adds up to zero.
//   one order      The lists are in the order of the text, and the lease ages with that order.
//   at most once   No number appears twice, also after retries with a request id, and no refused one appears.
//   own fate       Only the oversized statements are invalid.
//   own level      When a transfer at ALL reports success, every replica has its receipt.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <utility>

#include "tests/sim/workloads/workload_base.h"

namespace tholos::sim {

class Bank {
 public:
  static constexpr char kColumns[] =
      "p int, c bigint, balance bigint, pad text, log text STATIC, tail list<bigint> STATIC, "
      "head list<bigint> STATIC, lease bigint STATIC, PRIMARY KEY (p, c)";
  struct Options {
    coordinator::ConsistencyLevel serial;
    bool request_ids = true;
    bool ring_changes = false;
    std::function<int()> pick_node;
    std::function<void(std::string)> violation;
  };
  using Done = std::function<void(const absl::Status&)>;

  Bank(SimCluster& cluster, base::RandomStream& random, Options options)
      : cluster_(cluster), random_(random), options_(std::move(options)) {}

  // The statement that fills the table t.bank.
  static std::string Opening();
  void Act(Done done);
  void Audit(Done done);

 private:
  struct Transfer {
    int64_t number = 0;
    std::string text;
    cql::QueryOptions options;
    int attempts = 0;
  };

  cql::QueryOptions OptionsAt(coordinator::ConsistencyLevel level) const;
  void BeginTransfer(Done done);
  void Send(Transfer transfer, Done done);
  void Sum(Done done);
  void CheckStatics(const Rows& rows, const std::set<int64_t>& applied_before);
  base::Task<void> CheckReceipt(int n, int64_t number);

  SimCluster& cluster_;
  base::RandomStream& random_;
  const Options options_;
  int64_t next_number_ = 1000;
  std::set<int64_t> applied_;
  std::set<int64_t> refused_;
};

}  // namespace tholos::sim
