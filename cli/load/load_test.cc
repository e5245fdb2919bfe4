// Loads into a node that only counts what it is given.
#include <grpcpp/server_builder.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "cli/load/copy.h"
#include "cli/load/row_loader.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cli {
namespace {

namespace pb = ::tholos::v1;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// This stand-in for a node has one table, ks.t (id int, name text). The first row named "busy" is refused
// as overloaded, and every row named "invalid" for good.
class Node : public pb::Tholos::Service, public pb::Admin::Service {
 public:
  Node() {
    grpc::ServerBuilder builder;
    int port = 0;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    builder.RegisterService(static_cast<pb::Tholos::Service*>(this));
    builder.RegisterService(static_cast<pb::Admin::Service*>(this));
    server_ = builder.BuildAndStart();
    options_.host = absl::StrCat("127.0.0.1:", port);
  }
  const GlobalOptions& options() const { return options_; }

  // The ids of the rows that came since it was asked last.
  std::vector<int32_t> TakeIds() {
    absl::MutexLock lock(&mutex_);
    return std::exchange(ids_, {});
  }

  std::map<int32_t, std::string> names() {
    absl::MutexLock lock(&mutex_);
    return names_;
  }
  // The number of rows that were written in batches.
  size_t batched() {
    absl::MutexLock lock(&mutex_);
    return batched_;
  }
  void set_batch_rows_max(size_t rows) {
    absl::MutexLock lock(&mutex_);
    batch_rows_max_ = rows;
  }

  grpc::Status GetSchema(grpc::ServerContext*, const pb::GetSchemaRequest*,
                         pb::GetSchemaResponse* response) override {
    pb::SchemaKeyspace* keyspace = response->add_keyspaces();
    keyspace->set_name("ks");
    pb::SchemaTable* table = keyspace->add_tables();
    table->set_name("t");
    table->set_id("id-of-t");
    pb::SchemaColumn* key = table->add_columns();
    key->set_name("id");
    key->set_kind("partition_key");
    return grpc::Status::OK;
  }
  grpc::Status Prepare(grpc::ServerContext*, const pb::PrepareRequest* request,
                       pb::PrepareResponse* response) override {
    const bool reads = request->query().starts_with("SELECT");
    auto* columns = reads ? response->mutable_result_columns() : response->mutable_parameters();
    const std::pair<const char*, data::TypeId> both[] = {{"id", data::TypeId::kInt},
                                                         {"name", data::TypeId::kText}};
    for (const auto& [name, type] : both) {
      pb::Column* column = columns->Add();
      column->set_name(name);
      column->set_type(static_cast<uint32_t>(type));
    }
    return grpc::Status::OK;
  }
  grpc::Status Session(
      grpc::ServerContext*,
      grpc::ServerReaderWriter<pb::SessionResponse, pb::SessionRequest>* stream) override {
    for (pb::SessionRequest request; stream->Read(&request);) {
      pb::SessionResponse response;
      for (const pb::SessionCall& call : request.calls()) {
        pb::SessionAnswer* answer = response.add_answers();
        answer->set_id(call.id());
        absl::MutexLock lock(&mutex_);
        Answer(RowsOf(call), answer);
      }
      stream->Write(response);
    }
    return grpc::Status::OK;
  }

 private:
  using Rows = std::vector<std::pair<int32_t, std::string>>;

  static Rows RowsOf(const pb::SessionCall& call) {
    if (call.has_execute()) {
      return {{data::DecodeInt(call.execute().values(0).cql()), call.execute().values(1).cql()}};
    }
    Rows rows;
    for (const pb::BatchStatement& statement : call.batch().statements()) {
      const std::string& raw = statement.raw_values();
      rows.emplace_back(data::DecodeInt(raw.substr(4, 4)), raw.substr(12));
    }
    return rows;
  }

  void Answer(const Rows& rows, pb::SessionAnswer* answer) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const auto has = [&](const char* name) {
      return std::ranges::count(rows, name, &Rows::value_type::second) > 0;
    };
    if (has("busy") && std::exchange(busy_, false)) {
      answer->mutable_error()->set_code(grpc::StatusCode::RESOURCE_EXHAUSTED);
    } else if (has("invalid")) {
      answer->mutable_error()->set_code(grpc::StatusCode::INVALID_ARGUMENT);
    } else if (rows.size() > batch_rows_max_) {
      answer->mutable_error()->set_code(grpc::StatusCode::INVALID_ARGUMENT);
      answer->mutable_error()->mutable_detail()->set_cause(v1::ErrorDetail::BATCH_TOO_LARGE);
      answer->mutable_error()->mutable_detail()->set_kind(v1::ErrorDetail::INVALID);
    } else {
      answer->mutable_execute();
      // The rows of a call have one timestamp, so of two with one key the larger value wins.
      Rows sorted = rows;
      std::ranges::sort(sorted);
      for (const auto& [id, name] : sorted) {
        ids_.push_back(id);
        names_[id] = name;
      }
      if (rows.size() > 1) batched_ += rows.size();
    }
  }

  GlobalOptions options_;
  std::unique_ptr<grpc::Server> server_;
  absl::Mutex mutex_;
  std::vector<int32_t> ids_ ABSL_GUARDED_BY(mutex_);
  std::map<int32_t, std::string> names_ ABSL_GUARDED_BY(mutex_);
  size_t batched_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t batch_rows_max_ ABSL_GUARDED_BY(mutex_) = 1000;
  bool busy_ ABSL_GUARDED_BY(mutex_) = true;
};

class LoadTest : public ::testing::Test {
 protected:
  void SetUp() override {
    folder_ = testing::TempDir() + "/tholos-load-XXXXXX";
    ASSERT_NE(mkdtemp(folder_.data()), nullptr);
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  std::string Path(const std::string& name) const { return folder_ + "/" + name; }
  void Write(const std::string& name, const std::string& text) {
    std::ofstream(Path(name), std::ios::binary) << text;
  }
  std::string Read(const std::string& name) const {
    std::ifstream in(Path(name), std::ios::binary);
    std::ostringstream out;
    out << in.rdbuf();
    return out.str();
  }
  // What COPY ks.t FROM says in the end.
  std::string Copy(const std::string& names, const std::string& with) {
    const auto command =
        ParseCopy(*SplitShellWords(absl::StrCat("COPY ks.t FROM '", Path(names), "'", with)));
    EXPECT_TRUE(command.ok()) << command.status();
    Connection connection(node_.options());
    return std::string(
        RunCopy(node_.options(), connection, *command, "ONE", &std::cin, &std::cout).message());
  }

  // Whether `tholos load` did.
  bool Load(const std::vector<std::string>& names, const std::string& with) {
    std::vector<std::string> words = {"load", "--table", "ks.t", "--with", with};
    for (const std::string& name : names) words.push_back(Path(name));
    std::reverse(words.begin(), words.end());  // as CLI11 has them
    CLI::App app;
    GlobalOptions options = node_.options();
    AddLoad(app, options);
    try {
      app.parse(words);
    } catch (const CLI::RuntimeError&) {
      return false;
    }
    return true;
  }

  std::string folder_;
  Node node_;
};

TEST_F(LoadTest, ACopyOfSeveralFilesGoesOnWhereItStopped) {
  Write("a.csv", "1,a\nx,b\n");
  Write("b.csv", "2,a\ny,b\nz,c\n3,d\n");
  Write("c.csv", "4,a\n");
  for (const std::string& errors : {Path("errors"), std::string()}) {
    const std::string with =
        errors.empty() ? " WITH MAXERRORS=1" : " WITH MAXERRORS=1 AND ERRFILE='" + errors + "'";
    EXPECT_THAT(Copy("*.csv", with), HasSubstr("more than 1 bad rows"));
    EXPECT_THAT(node_.TakeIds(), ElementsAre(1, 2));
    EXPECT_THAT(Copy("*.csv", with), HasSubstr("3 rows were not loaded"));
    EXPECT_THAT(node_.TakeIds(), ElementsAre(3, 4));
    const std::string kept =
        errors.empty() ? Read("a.csv.bad") + Read("b.csv.bad") : Read("errors");
    for (const char* row : {"x,b,", "y,b,", "z,c,"}) EXPECT_THAT(kept, HasSubstr(row));
    // It is done, so the next one is another.
    for (const char* name : {"a.csv", "b.csv", "c.csv"}) {
      EXPECT_FALSE(std::filesystem::exists(Path(name) + ".tholos-load")) << name;
    }
  }
}

TEST_F(LoadTest, ACopyOfSeveralFilesCountsTheRowsOfEarlierRuns) {
  Write("a.csv", "0,skipped\n1,a\n2,b\n");
  Write("b.csv", "0,skipped\nx,a\n3,b\n4,c\n5,d\n");
  const std::string with = " WITH SKIPROWS=1 AND MAXROWS=5 AND MAXERRORS=0";
  EXPECT_THAT(Copy("*.csv", with), HasSubstr("more than 0 bad rows"));
  EXPECT_THAT(node_.TakeIds(), ElementsAre(1, 2));
  EXPECT_THAT(Copy("*.csv", with), HasSubstr("1 row was not loaded"));
  EXPECT_THAT(node_.TakeIds(), ElementsAre(3, 4));
}

// What another load says of a file means nothing to a COPY of several.
TEST_F(LoadTest, ACopyOfSeveralFilesLoadsWhatWasLoadedAlone) {
  Write("a.csv", "1,a\n");
  Write("b.csv", "2,a\n");
  const auto load = [&](uint64_t max_rows) {
    std::ifstream in(Path("a.csv"));
    Connection connection(node_.options());
    return LoadRows(node_.options(), connection, in,
                    {.table = {"ks", "t"},
                     .max_rows = max_rows,
                     .file_bytes = 4,
                     .progress_file = Path("a.csv.tholos-load"),
                     .once = true});
  };
  // Rows that were left out are loaded later.
  EXPECT_EQ(load(0)->loaded, 0u);
  EXPECT_EQ(load(9)->loaded, 1u);
  EXPECT_TRUE(load(9)->loaded_before);
  EXPECT_THAT(node_.TakeIds(), ElementsAre(1));
  EXPECT_EQ(Copy("*.csv", ""), "");
  EXPECT_THAT(node_.TakeIds(), ElementsAre(1, 2));
}

// Before the first row a file is read whole to see what its backslashes are.
TEST_F(LoadTest, InterruptedBeforeTheFirstRowItLeavesWhatWasThere) {
  Write("a.csv", "1,a\\b\n2,b\n");
  Write("a.csv.tholos-load", "of an earlier run");
  Write("a.csv.bad", "of an earlier run");
  std::ifstream in(Path("a.csv"));
  Connection connection(node_.options());
  const auto report = LoadRows(node_.options(), connection, in,
                               {.table = {"ks", "t"},
                                .progress_file = Path("a.csv.tholos-load"),
                                .bad_file = Path("a.csv.bad"),
                                .interrupted = [] { return true; }});
  EXPECT_TRUE(report->interrupted);
  EXPECT_EQ(Read("a.csv.tholos-load"), "of an earlier run");
  EXPECT_EQ(Read("a.csv.bad"), "of an earlier run");
}

TEST_F(LoadTest, TheLastRowIsRetriedToo) {
  Write("a.csv", "1,a\n2,busy\n");
  EXPECT_EQ(Copy("a.csv", ""), "");
  EXPECT_THAT(node_.TakeIds(), ElementsAre(1, 2));
}

std::string NumberedRows(int first, int end, const std::string& name) {
  std::string text;
  for (int id = first; id < end; ++id) absl::StrAppend(&text, id, ",", name, "\n");
  return text;
}

TEST_F(LoadTest, ABadRowOfABatchIsTheOnlyOneLeftOut) {
  Write("a.csv", NumberedRows(0, 5000, "a") + "5000,invalid\n" + NumberedRows(5001, 20000, "a") +
                     "20000,busy\n" + NumberedRows(20001, 21000, "a"));
  Copy("a.csv", "");
  EXPECT_EQ(node_.TakeIds().size(), 20999u);
  EXPECT_EQ(node_.names().size(), 20999u);
  EXPECT_GT(node_.batched(), 2000u);
  EXPECT_EQ(Read("a.csv.bad"), "5000,invalid,\"line 5001: INVALID_ARGUMENT: \"\n");
}

TEST_F(LoadTest, TheLastRowOfAKeyWinsAlsoWhenBatchesFail) {
  std::string text;
  std::map<int32_t, std::string> last;
  for (int i = 0; i < 20000; ++i) {
    // Keys repeat within a window and across windows, each time with a smaller value.
    const int id = i % 5 == 0 ? i / 100 : i % 3001;
    const std::string name = i % 1500 == 1499 ? "invalid" : absl::StrCat(99999 - i);
    absl::StrAppend(&text, id, ",", name, "\n");
    if (name != "invalid") last[id] = name;
  }
  Write("a.csv", text);
  Copy("a.csv", "");
  EXPECT_TRUE(node_.names() == last);
  EXPECT_GT(node_.batched(), 1000u);
}

TEST_F(LoadTest, BatchesShrinkToWhatTheNodeAccepts) {
  node_.set_batch_rows_max(150);
  Write("a.csv", NumberedRows(0, 20000, std::string(200, 'a')));
  EXPECT_EQ(Copy("a.csv", ""), "");
  EXPECT_EQ(node_.TakeIds().size(), 20000u);
  EXPECT_GT(node_.batched(), 10000u);
}

TEST_F(LoadTest, ALoadThatStopsBetweenBatchesResumesWithoutGapOrRepeat) {
  Write("a.csv", NumberedRows(0, 5000, "a") + "x,a\n" + NumberedRows(5000, 9000, "a"));
  EXPECT_THAT(Copy("a.csv", " WITH MAXERRORS=0"), HasSubstr("more than 0 bad rows"));
  EXPECT_EQ(node_.TakeIds().size(), 5000u);
  EXPECT_THAT(Copy("a.csv", " WITH MAXERRORS=0"), HasSubstr("1 row was not loaded"));
  EXPECT_EQ(node_.TakeIds().size(), 4000u);
  EXPECT_EQ(node_.names().size(), 9000u);
}

TEST_F(LoadTest, ARowThatTheClusterFailsIsNoBadRow) {
  Write("a.csv", "1,busy\n");
  EXPECT_THAT(Copy("a.csv", " WITH MAXATTEMPTS=1"), HasSubstr("again to resume"));
  EXPECT_FALSE(std::filesystem::exists(Path("a.csv.bad")));
  EXPECT_EQ(Copy("a.csv", " WITH MAXATTEMPTS=1"), "");
  EXPECT_THAT(node_.TakeIds(), ElementsAre(1));
}

TEST_F(LoadTest, AFolderIsLoadedAgainWhereItsContentsHaveChanged) {
  Write("a.csv", "id,name\n1,a\nx,b\n");
  Write("b.csv", "id,name\n2,a\n");
  Write("empty.csv", "");
  EXPECT_FALSE(Load({"*"}, "NULL = '-'"));
  EXPECT_THAT(node_.TakeIds(), ElementsAre(1, 2));
  Write("b.csv", "id,name\n3,a\n");
  EXPECT_FALSE(Load({"*"}, "NULL = '-'")) << "a row is still missing";
  EXPECT_THAT(node_.TakeIds(), ElementsAre(3));
  Write("a.csv", "id,name\n1,a\n4,b\n");
  EXPECT_TRUE(Load({"*"}, "NULL = '-'"));
  EXPECT_THAT(node_.TakeIds(), ElementsAre(1, 4));
}

TEST_F(LoadTest, ALoadOfRefusedRowsStopsEarly) {
  Write("a.csv", NumberedRows(0, 20000, "invalid"));
  EXPECT_THAT(Copy("a.csv", " WITH MAXINSERTERRORS=5"), HasSubstr("more than 5 bad rows"));
  EXPECT_LT(std::ranges::count(Read("a.csv.bad"), '\n'), 1000);
}

TEST_F(LoadTest, OneRowInFlightKeepsTheOrderOfTheFile) {
  Write("a.csv", NumberedRows(0, 1200, "a"));
  EXPECT_EQ(Copy("a.csv", " WITH INFLIGHT=1"), "");
  const std::vector<int32_t> ids = node_.TakeIds();
  EXPECT_EQ(ids.size(), 1200u);
  EXPECT_TRUE(std::ranges::is_sorted(ids));
  EXPECT_EQ(node_.batched(), 0u);
}

TEST_F(LoadTest, TheLoadCommandTakesTheOptionsOfCopy) {
  Write("a.csv", "id,name\n1,a\nx,b\n");
  Write("b.csv", "id,name\ny,a\nz,b\n2,c\n");
  Write("cqlshrc", "[copy-from]\nmaxerrors = 1\nerrfile = " + Path("errors") + "\n");
  EXPECT_FALSE(Load({"a.csv", "b.csv"}, "CONFIGFILE = '" + Path("cqlshrc") + "'"));
  EXPECT_THAT(node_.TakeIds(), ElementsAre(1));
  for (const char* row : {"x,b,", "y,a,", "z,b,"}) EXPECT_THAT(Read("errors"), HasSubstr(row));
  EXPECT_FALSE(std::filesystem::exists(Path("a.csv.bad")));
  // Without them.
  EXPECT_FALSE(Load({"b.csv"}, "NULL = '-'"));
  EXPECT_THAT(node_.TakeIds(), ElementsAre(2));
  EXPECT_THAT(Read("b.csv.bad"), HasSubstr("z,b,"));
}

}  // namespace
}  // namespace tholos::cli
