#include "cli/watch/watch.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <thread>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "base/release.h"
#include "base/status_macros.h"
#include "cli/connection.h"
#include "cli/consistency.h"
#include "cli/watch/debezium.h"
#include "cli/watch/watch_output.h"
#include "client/remote_watcher.h"
#include "sstable/compaction/token_interval.h"

namespace tholos::cli {
namespace {

struct WatchArguments {
  std::string table;
  std::string columns = "*";
  std::string where;
  std::string part;
  std::string cursor_file;
  std::string consistency = "QUORUM";
  std::string format = "tholos";
  std::string output;
  std::vector<std::string> skipped;
  uint32_t row_bytes_max = 0;
  bool snapshot = false;
  bool once = false;

  bool is_strict() const { return format == "debezium"; }
};

std::string ConditionOfPart(const GlobalOptions& global, const WatchArguments& arguments) {
  const std::vector<std::string> numbers = absl::StrSplit(arguments.part, '/');
  uint32_t index = 0;
  uint32_t count = 0;
  if (numbers.size() != 2 || !absl::SimpleAtoi(numbers[0], &index) ||
      !absl::SimpleAtoi(numbers[1], &count) || index < 1 || index > count)
    Fail("--part takes I/N with I from 1 to N, such as 2/4");
  // The first response of a watch names the partition key.
  Connection connection(global);
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  v1::WatchRequest request;
  request.set_query("SELECT * FROM " + arguments.table);
  request.set_consistency(ToProtoConsistency(arguments.consistency));
  v1::WatchResponse response;
  const auto reader = connection.cql().Watch(&context, request);
  if (!reader->Read(&response)) Fail(connection.Explain(reader->Finish()));
  context.TryCancel();
  std::string key;
  for (int i = 0; i < std::min<int>(response.partition_key_size(), response.columns_size()); ++i)
    base::StrAppend(&key, i == 0 ? "" : ", ", data::QuoteName(response.columns(i).name()));
  const sstable::TokenInterval tokens = sstable::PartOfTokens(index - 1, count);
  return base::StrCat("token(", key, ") >= ", tokens.first, " AND token(", key,
                      ") <= ", tokens.last);
}

[[noreturn]] void FailWatch(const absl::Status& status, const WatchArguments& arguments) {
  const bool has_file = absl::IsOutOfRange(status) && !arguments.cursor_file.empty();
  Fail(base::StrCat(CodeName(static_cast<int>(status.code())), ": ", status.message(),
                    has_file ? ": remove " + arguments.cursor_file + " and add --snapshot" : "",
                    has_file && arguments.is_strict()
                        ? ". Empty the consumer's copy first, because no event does"
                        : ""));
}

// Returns the error of the first change that the format cannot express.
absl::Status PrintBatch(const client::ChangeBatch& batch, const WatchArguments& arguments,
                        WatchOutput& output) {
  if (arguments.is_strict() && !batch.static_columns.empty())
    return StrictDebezium::RefuseStatic(batch.static_columns[0]);
  const StrictDebezium strict{arguments.where.empty() && arguments.part.empty(), arguments.skipped,
                              base::Release()};
  const int64_t now_millis = absl::ToUnixMillis(absl::Now());
  std::string lines;
  for (const client::Change& change : batch.changes) {
    // An earlier cursor might not repeat the snapshot.
    if (change.kind == client::Change::Kind::kReset) output.Store();
    THOLOS_ASSIGN_OR_RETURN(
        const std::string line,
        arguments.is_strict()
            ? strict.Line(batch, change, arguments.snapshot && output.is_blank() && lines.empty(),
                          now_millis)
            : absl::StatusOr<std::string>(ToDebezium(batch, change, now_millis)));
    if (!line.empty()) base::StrAppend(&lines, line, "\n");
  }
  output.Print(lines);
  if (!batch.cursor.empty()) output.Advance(batch.cursor);
  return absl::OkStatus();
}

void PrintChanges(client::Watcher& watcher, const WatchArguments& arguments, WatchOutput& output) {
  absl::Time saved = absl::InfinitePast();
  while (true) {
    const absl::StatusOr<client::ChangeBatch> batch = watcher.Next();
    const bool was_blank = output.is_blank();
    const absl::Status printed =
        batch.ok() ? PrintBatch(*batch, arguments, output) : batch.status();
    const absl::Time now = absl::Now();
    if (!printed.ok() || batch->caught_up || (was_blank && !batch->cursor.empty()) ||
        absl::AbsDuration(now - saved) > absl::Seconds(1)) {
      output.Store();
      saved = now;
    }
    if (batch.ok() && !printed.ok()) Fail(std::string(printed.message()));
    if (absl::IsCancelled(batch.status()) && !arguments.once) return;
    if (!batch.ok()) FailWatch(batch.status(), arguments);
    if (arguments.once && batch->caught_up) return;
  }
}

void RunWatch(const GlobalOptions& global, const WatchArguments& arguments) {
  if (arguments.table.find('.') == std::string::npos)
    Fail("name the table with its keyspace, as in KEYSPACE." + arguments.table);
  if (!arguments.skipped.empty() && !arguments.is_strict()) Fail("--skip needs --format debezium");
  WatchOutput output({arguments.cursor_file, arguments.output, arguments.is_strict()});
  const std::string where =
      arguments.part.empty() ? arguments.where : ConditionOfPart(global, arguments);
  client::Statement select(base::StrCat("SELECT ", arguments.columns, " FROM ", arguments.table,
                                        where.empty() ? "" : " WHERE ", where));
  select.consistency =
      static_cast<client::Consistency>(ToProtoConsistency(arguments.consistency) - 1);
  select.keyspace = "";
  select.timeout = global.timeout();
  const auto watcher = client::WatchRemotely(
      {CompleteTarget(global.host)}, LoginOf(global), std::move(select),
      {.cursor = output.cursor(),
       .snapshot = arguments.snapshot,
       .row_bytes_max = arguments.row_bytes_max},
      [](const absl::Status& why) {
        std::fputs(base::StrCat("resuming after: ", why.message(), "\n").c_str(), stderr);
      });
  if (!watcher.ok()) FailWatch(watcher.status(), arguments);

  // The first signal ends the output after a whole batch. A second one has its usual effect.
  static std::atomic<bool> signalled = false;
  struct sigaction action = {};
  action.sa_handler = [](int) { signalled = true; };
  action.sa_flags = SA_RESTART | SA_RESETHAND;
  for (const int signal : {SIGINT, SIGTERM}) sigaction(signal, &action, nullptr);
  const std::jthread canceller([&watcher](const std::stop_token& stop) {
    while (!stop.stop_requested() && !signalled) absl::SleepFor(absl::Milliseconds(50));
    (*watcher)->Cancel();
  });
  PrintChanges(**watcher, arguments, output);
}

}  // namespace

void AddWatch(CLI::App& app, GlobalOptions& global) {
  const auto arguments = std::make_shared<WatchArguments>();
  CLI::App* command = app.add_subcommand("watch", "Prints the changes of a table as JSON lines");
  command->add_option("table", arguments->table, "KEYSPACE.TABLE; it needs the option cdc = true")
      ->required();
  auto* cursor = command->add_option("--cursor", arguments->cursor_file,
                                     "File that keeps the position; the next run resumes there");
  command
      ->add_option("--output", arguments->output,
                   "File for the lines, which is kept in step with the cursor")
      ->needs(cursor);
  command
      ->add_option("--format", arguments->format,
                   "With debezium, only events that Debezium's consumers can read")
      ->check(CLI::IsMember({"tholos", "debezium"}))
      ->capture_default_str();
  command
      ->add_option("--skip", arguments->skipped,
                   "What --format debezium leaves out instead of failing")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember({"reset", "delete_range", "delete_partition", "expiry", "too_large"}));
  command->add_option("--row-bytes-max", arguments->row_bytes_max,
                      "Print only the key of a larger row");
  command->add_flag("--snapshot", arguments->snapshot,
                    "Begin with the current rows, unless there is a cursor");
  auto* where = command->add_option("--where", arguments->where,
                                    "CQL condition for one partition or a token() range");
  command
      ->add_option("--part", arguments->part,
                   "I/N: the I-th of N equal token ranges, for N consumers")
      ->excludes(where);
  command
      ->add_option("--columns", arguments->columns,
                   "Columns beside the primary key, separated by commas")
      ->capture_default_str();
  command->add_option("--consistency", arguments->consistency, "QUORUM or LOCAL_QUORUM")
      ->capture_default_str();
  command->add_flag("--once", arguments->once, "Exit when all changes so far are printed");
  command->callback([arguments, &global] { RunWatch(global, *arguments); });
}

}  // namespace tholos::cli
