// Runs the commands of tests/clients/scenarios_test.py with the C++ client. The arguments are contact points. A command is a line of
// fields between tabs, and its answer is "ok" or "error", followed by such fields.
//
//   execute TEXT INTEGER...   the rows of the first page, each with commas between its values
//   open PAGE_SIZE TEXT       begins a query
//   next COUNT                at most this many of its rows
//   copy SELECT INSERT        binds the decoded values of each row
//   watch SELECT              begins a watch with a snapshot
//   changes [NUMBER]          the rows of the next response of the first watch, or of another
//
// AGENT_LEVEL may be LOCAL_QUORUM or LOCAL_ONE. With AGENT_CA, it uses TLS and logs in as `web` with the contents of AGENT_PASSWORD_FILE.
#include <cstdlib>
#include <fstream>
#include <iostream>

#include "absl/strings/str_split.h"
#include "base/status_macros.h"
#include "client/client.h"

namespace tholos::client {
namespace {

std::string FieldOf(const Row& row) {
  std::string field;
  for (size_t i = 0; i < row.size(); ++i) field += (i == 0 ? "\t" : ",") + row.ToCql(i);
  return field;
}

Value NativeValueOf(const Row& row, size_t column) {
  using enum data::TypeId;
  if (!row.raw(column).has_value()) return Value::Null();
  switch (row.columns()[column].type.id()) {
    case kBoolean:
      return row.At<bool>(column);
    case kTinyint:
    case kSmallint:
    case kInt:
    case kBigint:
    case kCounter:
    case kTime:
      return row.At<int64_t>(column);
    case kFloat:
    case kDouble:
      return row.At<double>(column);
    case kUuid:
    case kTimeuuid:
      return row.At<base::Uuid>(column);
    case kTimestamp:
    case kDate:
      return row.At<absl::Time>(column);
    case kBlob:
      return Value::Blob(row.At<std::string>(column));
    default:
      return row.At<std::string>(column);
  }
}

class Agent {
 public:
  explicit Agent(Client& client) : client_(client) {}

  absl::Status Run(const std::vector<std::string>& words, std::string* out) {
    if (words[0] == "execute") return Execute(words, out);
    if (words[0] == "copy") return Copy(words.at(1), words.at(2));
    if (words[0] == "next") return Next(std::stoi(words.at(1)), out);
    if (words[0] == "open") {
      Statement statement(words.at(2));
      statement.page_size = std::stoi(words[1]);
      rows_ = std::make_unique<Rows>(client_.Query(statement));
    } else if (words[0] == "watch") {
      THOLOS_ASSIGN_OR_RETURN(auto watcher, client_.Watch(words.at(1), {.snapshot = true}));
      watchers_.push_back(std::move(watcher));
    } else {
      Watcher& watcher = *watchers_.at(words.size() > 1 ? std::stoul(words[1]) : 0);
      THOLOS_ASSIGN_OR_RETURN(const ChangeBatch batch, watcher.Next());
      for (const Change& change : batch.changes) *out += FieldOf(change.row());
    }
    return absl::OkStatus();
  }

 private:
  absl::Status Execute(const std::vector<std::string>& words, std::string* out) {
    Statement statement(words.at(1));
    for (size_t i = 2; i < words.size(); ++i) statement.values.emplace_back(std::stol(words[i]));
    THOLOS_ASSIGN_OR_RETURN(const Result result, client_.Execute(statement).Get());
    for (const Row& row : result) *out += FieldOf(row);
    return absl::OkStatus();
  }

  absl::Status Next(int count, std::string* out) {
    for (; count > 0; --count) {
      const Row* row = rows_->Next();
      if (row == nullptr) break;
      *out += FieldOf(*row);
    }
    return rows_->status();
  }

  absl::Status Copy(const std::string& select, const std::string& insert) {
    Rows rows = client_.Query(select);
    while (const Row* row = rows.Next()) {
      Statement statement(insert);
      for (size_t i = 0; i < row->size(); ++i) statement.values.push_back(NativeValueOf(*row, i));
      THOLOS_RETURN_IF_ERROR(client_.Execute(statement).Get().status());
    }
    return rows.status();
  }

  Client& client_;
  std::unique_ptr<Rows> rows_;
  std::vector<std::unique_ptr<Watcher>> watchers_;
};

std::string Variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

Options OptionsOfEnvironment(std::vector<std::string> contact_points) {
  Options options{.contact_points = std::move(contact_points), .request_ids = true};
  if (Variable("AGENT_LEVEL") == "LOCAL_QUORUM") options.consistency = Consistency::kLocalQuorum;
  if (Variable("AGENT_LEVEL") == "LOCAL_ONE") options.consistency = Consistency::kLocalOne;
  options.tls.authority = Variable("AGENT_CA");
  if (options.tls.authority.empty()) return options;
  options.user = "web";
  options.password_source = [path = Variable("AGENT_PASSWORD_FILE")] {
    std::string password;
    std::ifstream(path) >> password;
    return password;
  };
  return options;
}

}  // namespace
}  // namespace tholos::client

int main(int count, char** arguments) {
  const auto client = tholos::client::Client::Connect(
      tholos::client::OptionsOfEnvironment({arguments + 1, arguments + count}));
  THOLOS_CHECK(client.ok()) << client.status().ToString();
  tholos::client::Agent agent(**client);
  for (std::string line; std::getline(std::cin, line);) {
    std::string fields;
    const absl::Status status = agent.Run(absl::StrSplit(line, '\t'), &fields);
    const std::string error =
        tholos::client::WasApplied(status) ? "applied" : std::string(status.message());
    std::cout << (status.ok() ? "ok" + fields : "error\t" + error) << '\n' << std::flush;
  }
}
