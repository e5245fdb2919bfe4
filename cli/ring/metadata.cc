// tholos metadata: who keeps the log of what all nodes agree on, and the way out when they are lost.
#include <CLI/CLI.hpp>
#include <iostream>

#include "cli/connection.h"
#include "cli/json_output.h"
#include "cli/options.h"

namespace tholos::cli {
namespace {

namespace pb = ::tholos::v1;

void Print(const pb::GetMetadataLogResponse& log) {
  ReportJson("metadata", log);
  std::cout << "epoch " << log.epoch() << "\n";
  for (const auto& voter : log.voters()) {
    std::cout << (voter.up() ? "up    " : "down  ") << voter.host_id() << "  "
              << (voter.address().empty() ? "?" : voter.address())
              << (voter.leads() ? "  leads" : "") << "\n";
  }
}

void ShowMetadata(const GlobalOptions& global) {
  Connection connection(global);
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  pb::GetMetadataLogResponse response;
  const grpc::Status status = connection.admin().GetMetadataLog(&context, {}, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  Print(response);
}

void TakeOver(const GlobalOptions& global, bool lost) {
  Connection connection(global);
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  pb::TakeOverMetadataLogRequest request;
  request.set_voters_are_lost(lost);
  pb::GetMetadataLogResponse response;
  const grpc::Status status = connection.admin().TakeOverMetadataLog(&context, request, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  std::cout << "this node keeps the metadata log now; other nodes become voters automatically\n";
  Print(response);
}

}  // namespace

void AddMetadata(CLI::App& app, GlobalOptions& global) {
  CLI::App* metadata = app.add_subcommand(
      "metadata", "Shows the Raft voters of the metadata log, which holds the schema and the ring");
  metadata->require_subcommand(0, 1);
  auto lost = std::make_shared<bool>(false);
  CLI::App* take_over = metadata->add_subcommand(
      "take-over",
      "Makes this node the only voter, after a majority of the voters is permanently lost");
  take_over
      ->add_flag("--voters-are-lost", *lost,
                 "Confirms that they will never return with their data; the node checks only that "
                 "no majority is up")
      ->required();
  take_over->callback([&global, lost] { TakeOver(global, *lost); });
  metadata->callback([metadata, &global] {
    if (metadata->get_subcommands().empty()) ShowMetadata(global);
  });
}

}  // namespace tholos::cli
