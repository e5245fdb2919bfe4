// Statements: how they are run and shown, from scripts and from the terminal.
#include "cli/shell/shell.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <iostream>
#include <sstream>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "absl/time/clock.h"
#include "base/uuid.h"
#include "cli/consistency.h"
#include "cli/interrupt.h"
#include "cli/load/text_source.h"
#include "cli/shell/error_place.h"
#include "cli/shell/line_editor.h"
#include "cli/shell/result_printer.h"
#include "cli/table.h"
#include "cql/lexer.h"
#include "cql/limits.h"
#include "data/types/duration.h"

namespace tholos::cli {
namespace {

namespace pb = ::tholos::v1;

constexpr uint32_t kPageRowsScript = 1000;
constexpr uint32_t kPageRowsTerminal = 100;

std::string HistoryFile() {
  const char* home = getenv("HOME");
  return home == nullptr ? "" : absl::StrCat(home, "/.tholos_history");
}

// "line L:C message" of the server, counted within its statement.
bool TakePlace(const std::string& message, cql::Position* place, std::string* rest) {
  unsigned line = 0;
  unsigned column = 0;
  int used = 0;
  if (std::sscanf(message.c_str(), "line %u:%u %n", &line, &column, &used) != 2 || used == 0) {
    return false;
  }
  *place = {line, column};
  *rest = message.substr(static_cast<size_t>(used));
  return true;
}

// The longest USING TIMEOUT of a statement, or zero.
absl::Duration TimeoutIn(std::string_view statement) {
  int64_t nanos = 0;
  cql::Lexer lexer(statement);
  for (cql::Token token = lexer.Next();
       token.kind != cql::TokenKind::kEnd && token.kind != cql::TokenKind::kInvalid;) {
    const bool follows = std::exchange(token, lexer.Next()).keyword == cql::Keyword::kTimeout;
    if (follows && token.kind == cql::TokenKind::kDuration)
      nanos = std::max(nanos, data::ParseDuration(token.text).value_or(data::Duration()).nanos);
  }
  return absl::Nanoseconds(nanos);
}

// Whether Enter ends this input. Commands of the shell and DESCRIBE need no semicolon, nor does an empty line.
bool IsComplete(const std::string& input) {
  const cql::Script script = cql::SplitScript(input, {}, EndsWithLine);
  if (script.open != cql::Script::Open::kStatement)
    return script.open == cql::Script::Open::kNothing;
  if (!IsShellCommand(script.tail.text)) return IsDescribe(script.tail.text);
  const auto words = SplitShellWords(script.tail.text);
  return words.ok() && (!(*words)[0].Is("COPY") || ParseCopy(*words).ok());
}

}  // namespace

Shell::Shell(const GlobalOptions& global, Options options)
    : global_(global),
      connection_(global),
      options_(std::move(options)),
      page_rows_(options_.interactive ? kPageRowsTerminal : kPageRowsScript),
      standard_(&std::cout) {
  ToProtoConsistency(options_.consistency);
}

bool Shell::Fail(const std::string& message) {
  std::cerr << message << "\n";
  exit_code_ = kExitStatementFailed;
  return false;
}

bool Shell::Run(const cql::ScriptStatement& statement, const std::string& name) {
  if (!IsShellCommand(statement.text)) return Execute(statement, name);
  const auto words = SplitShellWords(statement.text);
  return words.ok() ? RunCommand(*words) : Fail(std::string(words.status().message()));
}

grpc::Status Shell::Call(const pb::ExecuteRequest& request, pb::ExecuteResponse* response) {
  grpc::ClientContext context;
  connection_.SetDeadline(&context);
  if (const absl::Duration timeout = TimeoutIn(request.query()); timeout > global_.timeout())
    context.set_deadline(absl::ToChronoTime(absl::Now() + std::min(timeout, absl::Hours(1))));
  grpc::Status status;
  absl::Notification done;
  connection_.cql().async()->Execute(&context, &request, response, [&](grpc::Status ended) {
    status = std::move(ended);
    done.Notify();
  });
  while (!done.WaitForNotificationWithTimeout(absl::Milliseconds(50))) {
    if (Interrupted()) context.TryCancel();
  }
  return status;
}

bool Shell::Execute(const cql::ScriptStatement& statement, const std::string& name) {
  pb::ExecuteRequest request;
  request.set_query(std::string(statement.text));
  request.set_keyspace(options_.keyspace);
  request.set_consistency(ToProtoConsistency(options_.consistency));
  request.set_serial_consistency(ToProtoConsistency(serial_consistency_));
  request.set_page_size(page_rows_);
  request.set_row_format(pb::ROW_FORMAT_RAW);
  request.set_tracing(tracing_);
  pb::ExecuteResponse response;
  const grpc::Status status = Call(request, &response);
  if (!status.ok()) {
    PrintError(status, statement, name);
    return false;
  }
  for (const std::string& warning : response.warnings()) {
    if (warning.starts_with(cql::kShortPageWarning)) continue;  // The shell reads all pages.

    std::cerr << "warning: " << warning << "\n";
  }
  if (response.has_set_keyspace()) options_.keyspace = response.set_keyspace();
  if (response.has_schema_change()) schema_read_ = absl::InfinitePast();
  const std::string trace = response.tracing_id();
  request.set_tracing(false);
  if (response.has_rows() && !PrintPages(std::move(request), std::move(response))) return false;
  if (trace.empty()) return true;
  const auto id = base::Uuid::FromBytes(trace);
  if (id.ok()) PrintTrace(id->ToString());
  return true;
}

bool Shell::PrintPages(pb::ExecuteRequest request, pb::ExecuteResponse response) {
  uint64_t rows = 0;
  // Statements are all there is to see of it: they can be run again as they stand.
  const bool counts = !IsDescription(response.rows());
  while (true) {
    const pb::RowsPage& page = response.rows();
    const auto text = RenderPage(page, expanded_);
    if (!text.ok()) return Fail(std::string(text.status().message()));
    rows += page.row_count();
    const std::string next = page.paging_state();
    if (page.row_count() > 0 || (rows == 0 && next.empty())) out() << *text;
    if (next.empty() || !out()) break;
    // A page may be empty without being the last.
    const bool pauses = options_.interactive && pauses_ && !capture_.is_open();
    if (pauses && page.row_count() > 0 && !PauseBetweenPages()) break;
    request.set_paging_state(next);
    response.Clear();
    const grpc::Status status = Call(request, &response);
    if (!status.ok()) return Fail(connection_.Explain(status));
  }
  if (counts) out() << "(" << FormatCount(rows) << (rows == 1 ? " row)" : " rows)") << "\n";
  return out().flush() || Fail("cannot write the result, so the output is incomplete");
}

bool Shell::PauseBetweenPages() {
  std::cout << "--- Enter: more, q: quit ---" << std::flush;
  std::string line;
  // Ctrl-C is enough, too: it leaves the line unread.
  if (!std::getline(std::cin, line)) {
    std::cin.clear();
    return false;
  }
  return line.empty() || (line[0] != 'q' && line[0] != 'Q');
}

void Shell::PrintError(const grpc::Status& status, const cql::ScriptStatement& statement,
                       const std::string& name) {
  exit_code_ = kExitStatementFailed;
  if (status.error_code() == grpc::StatusCode::CANCELLED && Interrupted()) {
    std::cerr << "cancelled; a write may have been applied\n";
    exit_code_ = kExitInterrupted;
    return;
  }
  if (status.error_code() == grpc::StatusCode::UNAVAILABLE && status.error_details().empty()) {
    exit_code_ = kExitUnreachable;
  }
  cql::Position place;
  std::string message;
  if (!TakePlace(status.error_message(), &place, &message)) {
    if (!name.empty()) std::cerr << name << ":" << statement.start.line << ": ";
    const std::string error = connection_.Explain(status);
    std::cerr << error << AdviceOnConsistency(options_.consistency, error)
              << (status.error_code() == grpc::DEADLINE_EXCEEDED
                      ? ". --request-timeout or USING TIMEOUT allows more time"
                      : "")
              << "\n";
    return;
  }
  const uint32_t line = statement.start.line + place.line - 1;
  const uint32_t column =
      place.line == 1 ? statement.start.column + place.column - 1 : place.column;
  if (!name.empty()) std::cerr << name << ":";
  std::string shown = ShowPlace(statement.text, place);
  shown.insert(shown.find('\n') + 1, "  ");
  std::cerr << line << ":" << column << ": " << message << "\n  " << shown << "\n";
}

bool Shell::GoesOn() const {
  return options_.continues && exit_code_ == kExitStatementFailed && !Interrupted();
}

bool Shell::RunScript(std::string_view text, const std::string& name) {
  bool all_ok = true;
  cql::Script script = cql::SplitScript(text, {}, EndsWithLine);
  for (size_t i = 0; i < script.statements.size();) {
    const cql::ScriptStatement statement = script.statements[i++];
    const auto offset = static_cast<size_t>(statement.text.data() - text.data());
    const std::string_view behind = text.substr(offset + statement.text.size());
    script_rest_ = behind;
    const bool ok = Run(statement, name);
    const std::string_view rest = std::exchange(script_rest_, {});
    all_ok &= ok;
    if ((!ok && !GoesOn()) || exit_) return all_ok;
    if (rest.size() == behind.size()) continue;
    // The quotes and semicolons of the rows that were taken have confused the splitting.
    const auto lines = std::count(statement.text.data(), rest.data(), '\n');
    script = cql::SplitScript(rest, {statement.start.line + static_cast<uint32_t>(lines), 1},
                              EndsWithLine);
    i = 0;
  }
  // The last statement may do without its semicolon.
  return (script.tail.text.empty() || Run(script.tail, name)) && all_ok;
}

bool Shell::RunFile(const std::string& path) {
  errno = 0;
  std::ifstream in(path, std::ios::binary);
  // A folder opens, and cannot be read.
  if (!in || (in.peek() == std::ifstream::traits_type::eof() && errno != 0)) {
    return Fail(CannotOpen("read", path));
  }
  in.clear();
  return RunStream(in, path);
}

bool Shell::RunStream(std::istream& in, const std::string& name) {
  const absl::StatusOr<std::string> text = ReadText(in, options_.encoding);
  if (text.ok()) return RunScript(*text, name);
  return Fail(
      absl::StrCat(name, name.empty() ? "" : ": ", text.status().message(),
                   absl::IsDataLoss(text.status()) ? "" : " (--encoding names another encoding)"));
}

CompletionSchema& Shell::SchemaForCompletion() {
  if (absl::Now() - schema_read_ > absl::Seconds(5)) {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(1));
    pb::GetSchemaResponse fresh;
    if (connection_.admin().GetSchema(&context, {}, &fresh).ok()) schema_.tables = std::move(fresh);
    const auto types = Ask("SELECT keyspace_name, type_name FROM system_schema.types");
    if (types.ok()) {
      schema_.types.clear();
      for (const auto& type : *types) schema_.types.emplace_back(type[0], type[1]);
    }
    schema_read_ = absl::Now();
  }
  return schema_;
}

bool Shell::RunInput(const std::string& input) {
  const cql::Script script = cql::SplitScript(input, {}, EndsWithLine);
  for (const cql::ScriptStatement& statement : script.statements) {
    if (!Run(statement, "")) return false;
    if (exit_) return true;
  }
  return script.tail.text.empty() || Run(script.tail, "");
}

void Shell::Interact() {
  LineEditor editor(HistoryFile(), {.complete =
                                        [this](const std::string& before, const std::string& word) {
                                          return CompleteCql(SchemaForCompletion(),
                                                             options_.keyspace, before, word);
                                        },
                                    .is_complete = IsComplete});
  std::cout << "Connected to " << connection_.target()
            << ". HELP lists the commands; Tab completes.\n";
  while (!exit_) {
    const auto input = editor.Read(
        options_.keyspace.empty() ? "cql> " : absl::StrCat("cql:", options_.keyspace, "> "));
    if (!input.has_value()) break;
    if (input->find_first_not_of(" \t\n;") == std::string::npos) continue;
    editor.AddHistory(*input);
    ClearInterrupt();
    RunInput(*input);
    std::cout << std::flush;
  }
}

}  // namespace tholos::cli
