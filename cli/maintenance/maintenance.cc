// tholos flush, compact, metrics: one node's housekeeping.
#include <CLI/CLI.hpp>
#include <iostream>

#include "base/words.h"
#include "cli/connection.h"
#include "cli/json_output.h"
#include "cli/options.h"
#include "cli/table_names.h"

namespace tholos::cli {
namespace {

namespace pb = ::tholos::v1;

// Housekeeping takes as long as there is data: no deadline.
void Flush(const GlobalOptions& global, const std::string& name) {
  Connection connection(global);
  // A request without a table flushes the system tables too.
  for (const NamedTable& table :
       name.empty() ? std::vector<NamedTable>(1) : ResolveTables(connection, name)) {
    grpc::ClientContext context;
    pb::FlushResponse response;
    const grpc::Status status =
        connection.admin().Flush(&context, table.As<pb::FlushRequest>(), &response);
    if (!status.ok()) Fail(connection.Explain(status));
  }
}

void Compact(const GlobalOptions& global, const std::string& name) {
  Connection connection(global);
  for (const NamedTable& table : ResolveTables(connection, name)) {
    grpc::ClientContext context;
    pb::CompactResponse response;
    const grpc::Status status =
        connection.admin().Compact(&context, table.As<pb::CompactRequest>(), &response);
    if (!status.ok()) Fail(connection.Explain(status));
    ReportJsonOf("compaction", table.ToString(), response);
    if (table.ToString() != name) std::cout << table.ToString() << ": ";
    std::cout << base::Counted(response.sstables_before(), "SSTable") << " became "
              << response.sstables_after() << std::endl;
  }
}

void Metrics(const GlobalOptions& global) {
  Connection connection(global);
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  pb::GetMetricsResponse response;
  const grpc::Status status = connection.admin().GetMetrics(&context, {}, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  std::cout << response.prometheus_text();
}

}  // namespace

void AddMaintenance(CLI::App& app, GlobalOptions& global) {
  auto table = std::make_shared<std::string>();
  CLI::App* flush = app.add_subcommand("flush", "Flushes this node's memtables to SSTables");
  flush->add_option("table", *table, "KEYSPACE or KEYSPACE.TABLE; default: all tables");
  flush->callback([&global, table] { Flush(global, *table); });
  CLI::App* compact = app.add_subcommand("compact", "Runs a major compaction on this node");
  compact->add_option("table", *table, "KEYSPACE or KEYSPACE.TABLE")->required();
  compact->callback([&global, table] {
    if (table->empty()) Fail("the name is empty");
    Compact(global, *table);
  });
  CLI::App* metrics =
      app.add_subcommand("metrics", "Prints this node's metrics in the Prometheus format");
  metrics->callback([&global] { Metrics(global); });
}

}  // namespace tholos::cli
