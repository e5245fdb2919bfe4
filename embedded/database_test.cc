#include "embedded/database.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <thread>

#include "client/testing/torn_reads.h"
#include "encryption/key_file.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::embedded {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class EmbeddedDatabase : public ::testing::Test {
 protected:
  EmbeddedDatabase() {
    char name[] = "/tmp/tholos-embedded-XXXXXX";
    directory_ = mkdtemp(name);
    Open();
  }
  ~EmbeddedDatabase() override {
    database_.reset();
    std::filesystem::remove_all(directory_);
  }
  void Open() {
    auto database = Database::Open({.directory = directory_, .keyspace = "shop", .shards = 2});
    ASSERT_TRUE(database.ok()) << database.status();
    database_ = *std::move(database);
  }
  absl::StatusOr<client::Result> Run(client::Statement statement) {
    return database_->Execute(std::move(statement)).Get();
  }
  void MakeTable() {
    ASSERT_TRUE(Run("CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', "
                    "'replication_factor': 1}")
                    .ok());
    ASSERT_TRUE(
        Run("CREATE TABLE goods (shelf int, id int, name text, PRIMARY KEY (shelf, id))").ok());
  }
  std::vector<std::string> Names() {
    std::vector<std::string> names;
    client::Statement all("SELECT name FROM goods WHERE shelf = 1");
    all.page_size = 2;
    do {
      const auto page = Run(all);
      EXPECT_TRUE(page.ok()) << page.status();
      if (!page.ok()) break;
      for (const client::Row& row : *page) names.push_back(row.At<std::string>("name"));
      all.paging_state = page->paging_state;
    } while (!all.paging_state.empty());
    return names;
  }

  std::string directory_;
  std::unique_ptr<Database> database_;
};

TEST_F(EmbeddedDatabase, AReadOfOnePartitionSeesWholeBatches) {
  ASSERT_TRUE(Run("CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', "
                  "'replication_factor': 1}")
                  .ok());
  EXPECT_EQ(client::TornReadsOfOnePartition(
                [this](client::Statement each) { return database_->Execute(std::move(each)); }),
            0);
}

TEST_F(EmbeddedDatabase, AResultHasAllRowsUnlessAPageIsAskedFor) {
  MakeTable();
  for (int shelf = 0; shelf < 60; ++shelf) {
    client::Batch batch;
    for (int id = 0; id < 100; ++id)
      batch.statements.push_back({"INSERT INTO goods (shelf, id) VALUES (?, ?)", {shelf, id}});
    ASSERT_TRUE(database_->Execute(batch).Get().ok());
  }
  const auto all = Run("SELECT id FROM goods");
  ASSERT_TRUE(all.ok()) << all.status();
  int sum = 0;
  for (const client::Row& row : *all) sum += row.At<int32_t>("id") + 1;
  EXPECT_EQ(sum, 60 * 5050);
  EXPECT_EQ(all->paging_state, "");
}

TEST_F(EmbeddedDatabase, EncryptsItsFilesWithAMasterKey) {
  const auto is_in_clear = [this](const std::string& text) {
    return std::ranges::any_of(std::filesystem::recursive_directory_iterator(directory_),
                               [&](const auto& file) {
                                 std::stringstream bytes;
                                 if (file.is_regular_file())
                                   bytes << std::ifstream(file.path()).rdbuf();
                                 return bytes.str().find(text) != std::string::npos;
                               });
  };
  MakeTable();
  ASSERT_TRUE(Run("INSERT INTO goods (shelf, id, name) VALUES (1, 1, 'earlier')").ok());
  database_.reset();
  ASSERT_TRUE(is_in_clear("earlier"));
  const std::string key_file = directory_ + "/master.key";
  std::ofstream(key_file) << encryption::FormatKeyFile(
      {encryption::KeyLine::Plain(std::string(32, 'k'))});
  std::filesystem::permissions(key_file, std::filesystem::perms::owner_read);
  database_ =
      Database::Open({.directory = directory_, .keyspace = "shop", .master_key = key_file}).value();
  ASSERT_TRUE(Run("INSERT INTO goods (shelf, id, name) VALUES (1, 2, 'afterwards')").ok());
  EXPECT_FALSE(is_in_clear("afterwards"));
  std::filesystem::remove(key_file);
  std::ofstream(key_file) << encryption::FormatKeyFile(
      {encryption::KeyLine::Plain(std::string(32, 'n'))});
  std::filesystem::permissions(key_file, std::filesystem::perms::owner_read);
  EXPECT_EQ(database_->Reencrypt(), absl::OkStatus());
  database_.reset();
  database_ =
      Database::Open({.directory = directory_, .keyspace = "shop", .master_key = key_file}).value();
  EXPECT_THAT(Names(), ElementsAre("earlier", "afterwards"));
  database_.reset();
  EXPECT_FALSE(is_in_clear("earlier"));
  EXPECT_THAT(Database::Open({.directory = directory_}).status().ToString(),
              HasSubstr("master key"));
}

TEST_F(EmbeddedDatabase, KeepsWhatItWasGiven) {
  MakeTable();
  const client::Statement insert("INSERT INTO goods (shelf, id, name) VALUES (1, ?, ?)");
  for (int id = 0; id < 3; ++id) {
    client::Statement one = insert;
    one.values = {id, "thing " + std::to_string(id)};
    ASSERT_TRUE(Run(one).ok());
  }
  EXPECT_THAT(Names(), ElementsAre("thing 0", "thing 1", "thing 2"));
  database_.reset();
  Open();
  EXPECT_THAT(Names(), ElementsAre("thing 0", "thing 1", "thing 2"));
}

TEST_F(EmbeddedDatabase, TakesBatches) {
  MakeTable();
  client::Batch batch;
  batch.statements = {{"INSERT INTO goods (shelf, id, name) VALUES (?, 1, 'a')", {1}},
                      "INSERT INTO goods (shelf, id, name) VALUES (1, 2, 'b')"};
  const auto written = database_->Execute(batch).Get();
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_THAT(Names(), ElementsAre("a", "b"));
}

// Searches that are under way together do not mix up what they look for.
TEST_F(EmbeddedDatabase, EachOfManySearchesFindsItsOwnVector) {
  MakeTable();
  ASSERT_TRUE(Run("CREATE TABLE photos (id int PRIMARY KEY, look vector<float, 64>)").ok());
  ASSERT_TRUE(
      Run("CREATE CUSTOM INDEX ON photos (look) USING 'sai' WITH OPTIONS = {'similarity_function': "
          "'euclidean'}")
          .ok());
  const auto look = [](int id) {
    std::string text = "[";
    for (int i = 0; i < 64; ++i) text += (i == 0 ? "" : ", ") + std::to_string(id * (i + 1) % 97);
    return text + "]";
  };
  for (int id = 1; id < 97; ++id) {
    ASSERT_TRUE(
        Run("INSERT INTO photos (id, look) VALUES (" + std::to_string(id) + ", " + look(id) + ")")
            .ok());
  }
  for (int round = 0; round < 10; ++round) {
    std::vector<client::Future<absl::StatusOr<client::Result>>> searches;
    for (int id = 1; id < 97; ++id) {
      searches.push_back(database_->Execute(client::Statement(
          "SELECT id FROM photos ORDER BY look ANN OF " + look(id) + " LIMIT 1")));
    }
    for (int id = 1; id < 97; ++id) {
      const auto found = std::move(searches[static_cast<size_t>(id - 1)]).Get();
      ASSERT_TRUE(found.ok()) << found.status();
      std::vector<int> ids;
      for (const client::Row& row : *found) ids.push_back(row.At<int32_t>("id"));
      EXPECT_THAT(ids, ElementsAre(id));
    }
  }
}

TEST_F(EmbeddedDatabase, ErrorsAreTheServers) {
  MakeTable();
  EXPECT_THAT(std::string(Run("SELECT * FROM goodss").status().message()), HasSubstr("goodss"));
  EXPECT_THAT(std::string(Run({"SELECT * FROM goods WHERE shelf = ?", {"x"}}).status().message()),
              HasSubstr("value 1 (shelf): 'x' is no int"));
  const auto second = Database::Open({.directory = directory_});
  EXPECT_THAT(std::string(second.status().message()), HasSubstr("another"));
  EXPECT_FALSE(Database::Open({}).ok());
}

// A statement that was prepared before goes by the table as it is.
TEST_F(EmbeddedDatabase, FollowsChangesOfTheSchema) {
  MakeTable();
  const client::Statement insert("INSERT INTO goods (shelf, id, name) VALUES (1, ?, 'x')", {7});
  ASSERT_TRUE(Run(insert).ok());
  ASSERT_TRUE(Run("DROP TABLE goods").ok());
  ASSERT_TRUE(
      Run("CREATE TABLE goods (shelf int, id text, name text, PRIMARY KEY (shelf, id))").ok());
  EXPECT_FALSE(Run(insert).ok());
  ASSERT_TRUE(Run({"INSERT INTO goods (shelf, id, name) VALUES (1, ?, 'x')", {"seven"}}).ok());
  EXPECT_THAT(Names(), ElementsAre("x"));
}

TEST_F(EmbeddedDatabase, TakesNothingWhenItIsClosed) {
  database_->Close();
  EXPECT_EQ(Run("SELECT * FROM system.local").status().code(), absl::StatusCode::kCancelled);
}

TEST_F(EmbeddedDatabase, AWatchResumesAfterReopening) {
  MakeTable();
  ASSERT_TRUE(Run("ALTER TABLE goods WITH cdc = true").ok());
  const client::Statement select("SELECT name FROM goods WHERE shelf = ?", {1});
  std::string cursor;
  const auto next_name = [&cursor](client::Watcher& watcher) {
    while (true) {
      const auto batch = watcher.Next();
      if (!batch.ok()) return batch.status().ToString();
      cursor = batch->cursor;
      if (!batch->changes.empty()) return batch->changes[0].row().At<std::string>("name");
    }
  };
  const auto first = database_->Watch(select);
  ASSERT_TRUE(first.ok()) << first.status();
  ASSERT_TRUE(Run("INSERT INTO goods (shelf, id, name) VALUES (1, 1, 'tea')").ok());
  EXPECT_EQ(next_name(**first), "tea");
  ASSERT_TRUE(Run("INSERT INTO goods (shelf, id, name) VALUES (1, 2, 'rice')").ok());
  database_.reset();
  EXPECT_EQ(next_name(**first), "CANCELLED: the database is closed");

  Open();
  const auto second = database_->Watch(select, {.cursor = cursor});
  ASSERT_TRUE(second.ok()) << second.status();
  EXPECT_EQ(next_name(**second), "rice");
  const std::jthread canceller([&second] { (*second)->Cancel(); });
  EXPECT_EQ(next_name(**second), "CANCELLED: the watch was cancelled");
}

}  // namespace

}  // namespace tholos::embedded
