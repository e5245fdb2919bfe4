// Bulk loads as programs that import data do them: unlogged batches of the rows of one partition, so
// many of them under way, the next one sent when one is answered; and beside them somebody who sends
// one statement after the other.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/bench/latency.h"

namespace tholos::cluster_test {

struct BulkLoadOptions {
  std::vector<std::string> nodes;  // addresses; connections go to them in turn
  bool grpc = false;               // through the client library, without tries again
  int connections = 2;
  int under_way = 400;  // of all connections together
  int batches = 1000;
  int rows = 50;  // of a batch
  int value_bytes = 20;
  int replication_factor = 1;
};

struct BulkLoadResult {
  int done = 0;
  int refused = 0;  // OVERLOADED
  int failed = 0;   // any other error
  std::string first_error;
  double seconds = 0;
  cli::LatencyHistogram latencies;
  cli::LatencyHistogram alone;  // of the single statements
};

// Makes the table. Ends the program if a node cannot be reached.
void RunBulkLoad(const BulkLoadOptions& options, BulkLoadResult* result);

}  // namespace tholos::cluster_test
