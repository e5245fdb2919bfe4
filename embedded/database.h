// A database inside a program: it opens a directory and runs CQL there, without a server. The link
// target is tholos::embedded; this header is all that a program includes.
//
//   auto database = embedded::Database::Open({.directory = "/var/lib/shop"});
//   if (!database.ok()) ...
//   auto result = (*database)->Execute({"SELECT name FROM shop.goods WHERE id = ?", {42}}).Get();
//   for (const client::Row& row : *result) Print(row.At<std::string>("name"));
//
// It is a whole node of a cluster of one: storage engine, query processor and schema are those of
// the server, and an acknowledged write is on disk. Statements, values, results and the three ways
// to wait for them are those of the client library (client/client.h), so a program goes from one to
// the other by changing a line. It opens no port and talks to nobody.
//
// The directory has the server's format: `tholosd --data DIRECTORY` serves it when the program has
// closed it, and a server of one node leaves one that a program can open. One process at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/log.h"
#include "client/future.h"
#include "client/result.h"
#include "client/statement.h"
#include "client/watch.h"

namespace tholos::embedded {

struct Options {
  std::string directory;  // made if it is not there
  std::string keyspace;   // of names without one
  // What the database takes under load, at least 256 MiB (node/memory.h); idle it takes a few.
  uint64_t memory = 256u << 20;
  int shards = 1;  // threads that own data; 0: one a core
  absl::Duration timeout = absl::Seconds(10);
  std::string cluster_name = "tholos";  // of the directory
  base::Log* log = nullptr;             // outlives the database; null: nothing is logged
  // A file of `tholos encryption create-key`, with plain keys. Empty: nothing is encrypted.
  std::string master_key = {};
};

// Thread-safe, but for Close.
class Database {
 public:
  // Blocks while data are recovered. Errors name the cause: another process has the directory, a
  // corrupt file, a directory that belongs to a cluster of several nodes.
  static absl::StatusOr<std::unique_ptr<Database>> Open(Options options);
  // Close, if it was not called.
  ~Database();

  // All rows, up to 64 MiB, or one page if the statement has a page_size or a paging_state; Result::paging_state leads to
  // the next one. Consistency levels mean nothing here. Errors are the server's (base/errors.h).
  client::Future<absl::StatusOr<client::Result>> Execute(client::Statement statement);
  // All of them or none.
  client::Future<absl::StatusOr<client::Result>> Execute(client::Batch batch);
  // The changes of what a SELECT names (client/watch.h). Blocks until the watch has its starting position.
  // After Close, the watcher returns kCancelled.
  absl::StatusOr<std::unique_ptr<client::Watcher>> Watch(client::Statement statement,
                                                         client::WatchOptions options = {});

  // Reads the key file again, rewrites the files that are plain or under an old master key, and blocks until that is done.
  absl::Status Reencrypt();

  // Waits for what is under way and closes the files. Nothing is lost without it: the next Open
  // recovers. New calls end with kCancelled.
  void Close();

 private:
  class Impl;
  explicit Database(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace tholos::embedded
