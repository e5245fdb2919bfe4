#include "cli/watch.h"

#include <unistd.h>
#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <fstream>
#include <thread>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "cli/connection.h"
#include "cli/consistency.h"
#include "cli/debezium.h"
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
  bool snapshot = false;
  bool once = false;
};

std::string ReadCursorFile(const std::string& path) {
  constexpr size_t kBytesMax = 2 << 20;
  std::ifstream in(path);
  if (!in && errno == ENOENT) return "";
  if (!in) Fail(CannotOpen("read", path));
  std::string text(kBytesMax, '\0');
  text.resize(in.read(text.data(), kBytesMax).gcount());
  std::string cursor;
  if (!absl::Base64Unescape(absl::StripAsciiWhitespace(text), &cursor) || cursor.empty())
    Fail(path + " holds no cursor. Remove it to start again, or name another file");
  return cursor;
}

// The output becomes durable first. Syncing a pipe or a terminal fails with EINVAL.
void WriteCursorFile(const std::string& path, const std::string& cursor) {
  if (fdatasync(STDOUT_FILENO) != 0 && errno != EINVAL && errno != EROFS)
    Fail(CannotOpen("sync", "the output"));
  const std::string temporary = path + ".tmp";
  FILE* file = std::fopen(temporary.c_str(), "w");
  if (file == nullptr || std::fprintf(file, "%s\n", absl::Base64Escape(cursor).c_str()) < 0 ||
      std::fflush(file) != 0 || fdatasync(fileno(file)) != 0 || std::fclose(file) != 0 ||
      std::rename(temporary.c_str(), path.c_str()) != 0) {
    Fail(CannotOpen("write", path));
  }
}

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
                    has_file ? ": remove " + arguments.cursor_file + " and add --snapshot" : ""));
}

void PrintChanges(client::Watcher& watcher, const WatchArguments& arguments) {
  std::string unsaved;
  absl::Time saved = absl::InfinitePast();
  while (true) {
    const absl::StatusOr<client::ChangeBatch> batch = watcher.Next();
    const absl::Time now = absl::Now();
    if (batch.ok()) {
      // An earlier cursor might not repeat the snapshot.
      if (!unsaved.empty() && std::ranges::count(batch->changes, client::Change::Kind::kReset,
                                                 &client::Change::kind) > 0)
        WriteCursorFile(arguments.cursor_file, std::exchange(unsaved, ""));
      for (const client::Change& change : batch->changes)
        std::puts(ToDebezium(*batch, change, absl::ToUnixMillis(now)).c_str());
      if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0)
        Fail(CannotOpen("write", "the output"));
      if (!batch->cursor.empty() && !arguments.cursor_file.empty()) unsaved = batch->cursor;
    }
    if (!unsaved.empty() &&
        (!batch.ok() || batch->caught_up || absl::AbsDuration(now - saved) > absl::Seconds(1))) {
      WriteCursorFile(arguments.cursor_file, std::exchange(unsaved, ""));
      saved = now;
    }
    if (absl::IsCancelled(batch.status()) && !arguments.once) return;
    if (!batch.ok()) FailWatch(batch.status(), arguments);
    if (arguments.once && batch->caught_up) return;
  }
}

void RunWatch(const GlobalOptions& global, const WatchArguments& arguments) {
  if (arguments.table.find('.') == std::string::npos)
    Fail("name the table with its keyspace, as in KEYSPACE." + arguments.table);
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
      {.cursor = arguments.cursor_file.empty() ? "" : ReadCursorFile(arguments.cursor_file),
       .snapshot = arguments.snapshot},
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
  PrintChanges(**watcher, arguments);
}

}  // namespace

void AddWatch(CLI::App& app, GlobalOptions& global) {
  const auto arguments = std::make_shared<WatchArguments>();
  CLI::App* command = app.add_subcommand("watch", "Prints the changes of a table as JSON lines");
  command->add_option("table", arguments->table, "KEYSPACE.TABLE; it needs the option cdc = true")
      ->required();
  command->add_option("--cursor", arguments->cursor_file,
                      "File that keeps the position; the next run resumes there");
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
