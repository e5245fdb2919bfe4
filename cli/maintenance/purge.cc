// tholos purge: follows a purge to its end, and lists what it leaves.
#include <CLI/CLI.hpp>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "backup/text.h"
#include "base/words.h"
#include "cli/connection.h"
#include "cli/interrupt.h"
#include "cli/json_output.h"
#include "cli/maintenance/privacy.h"

namespace tholos::cli {
namespace {

constexpr absl::Duration kProgressInterval = absl::Seconds(15);

struct PurgeArguments {
  std::string name;
  int64_t id = 0;
  bool dropped = false;
  uint32_t count = 10;
};

void PrintRemains(const std::string& name, const v1::PurgeResponse& purge) {
  std::cout << "Values of " << name << " that were deleted, overwritten, expired or dropped before "
            << backup::ShowTime(purge.id()) << " are gone from the live files of "
            << base::Counted(purge.nodes(), "node") << ".\nThese can still hold older data:\n";
  for (const v1::PurgeResponse::Remains& each : purge.remains()) {
    std::cout << "  - " << each.text();
    if (std::cmp_less(each.nodes_size(), purge.nodes()))
      std::cout << " (" << absl::StrJoin(each.nodes(), ", ") << ")";
    std::cout << "\n";
  }
}

void Purge(const GlobalOptions& global, const PurgeArguments& arguments) {
  Connection connection(global);
  v1::PurgeRequest request;
  request.set_id(arguments.id);
  request.add_names(arguments.name);
  request.set_dropped(arguments.dropped);
  const auto fail = [&](const std::string& why) {
    if (request.id() == 0) Fail(why);
    Fail(absl::StrCat(why, "\nThe purge is not complete. Go on with: tholos purge ", arguments.name,
                      arguments.dropped ? " --dropped" : "", " --resume ", request.id()));
  };
  CatchInterrupts();
  absl::Time printed = absl::InfinitePast();
  v1::PurgeResponse purge;
  for (uint32_t step = 0; purge.steps() == 0 || purge.steps_done() < purge.steps();) {
    if (Interrupted()) fail("interrupted");
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(absl::Now() + global.timeout() + absl::Seconds(25)));
    const grpc::Status status = connection.admin().Purge(&context, request, &purge);
    if (status.error_code() == grpc::INVALID_ARGUMENT) Fail(connection.Explain(status));
    if (!status.ok()) fail(connection.Explain(status));
    request.set_id(purge.id());
    ReportJson("purge", purge);
    const bool is_new_step = std::exchange(step, purge.steps_done()) != purge.steps_done();
    if (purge.doing().empty() || (!is_new_step && absl::Now() < printed + kProgressInterval))
      continue;
    printed = absl::Now();
    const std::map<std::string, std::string> doing(purge.doing().begin(), purge.doing().end());
    std::cout << "Step " << step + 1 << " of " << purge.steps() << ", "
              << purge.nodes() - doing.size() << " of " << base::Counted(purge.nodes(), "node")
              << " done: " << doing.begin()->first << " " << doing.begin()->second << '\n'
              << std::flush;
  }
  PrintRemains(arguments.name, purge);
}

void ListPurges(const GlobalOptions& global, const std::string& name, uint32_t count) {
  Connection connection(global);
  v1::ListPurgesRequest request;
  if (!name.empty()) request.add_names(name);
  request.set_count(count);
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  v1::ListPurgesResponse response;
  const grpc::Status status = connection.admin().ListPurges(&context, request, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  ReportJson("purges", response);
  if (response.purges().empty()) std::cout << "This node has no report of such a purge.\n";
  for (const v1::PurgeResponse& purge : response.purges())
    PrintRemains(absl::StrJoin(purge.names(), ", "), purge);
}

}  // namespace

void AddPurge(CLI::App& app, GlobalOptions& global) {
  const auto arguments = std::make_shared<PurgeArguments>();
  CLI::App* purge = app.add_subcommand(
      "purge",
      "Erases deleted, overwritten, expired and dropped values from the files of all nodes");
  purge->add_option("name", arguments->name, "KEYSPACE or KEYSPACE.TABLE")->required();
  purge->add_option("--resume", arguments->id, "The id of a purge that did not complete")
      ->check(CLI::PositiveNumber);
  purge->add_flag("--dropped", arguments->dropped, "The keyspace or the table has been dropped");
  purge->callback([&global, arguments] { Purge(global, *arguments); });
  CLI::App* list =
      app.add_subcommand("purges", "Prints the reports of finished purges, the newest last");
  list->add_option("name", arguments->name, "KEYSPACE or KEYSPACE.TABLE; default: all");
  list->add_option("--last", arguments->count, "How many")
      ->check(CLI::Range(1, 100))
      ->capture_default_str();
  list->callback([&global, arguments] { ListPurges(global, arguments->name, arguments->count); });
}

}  // namespace tholos::cli
