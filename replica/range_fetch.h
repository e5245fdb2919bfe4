// RangeFetcher: brings token ranges of a table from another node (range_source.h) into this node's.
//
//   there                                      here
//   SSTables, which may hold more  ── blocks ─>  what is needed of each, as an SSTable of its own
//                                                all of them become part of the table in one step
//
// Every block is checked here against the checksum that it was first written with (sstable/slice_copy.h). What
// breaks off is asked for again, also over a break of the connection. So a fetch that fails, or is stopped,
// leaves nothing behind, and one that is repeated changes nothing.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/event.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/file_system.h"
#include "base/random.h"
#include "base/rate_limiter.h"
#include "replica/bulk_traffic.h"
#include "replica/move_pace.h"
#include "replica/range_messages.h"
#include "rpc/transport.h"
#include "storage/engine.h"
#include "storage/range_sharing.h"

namespace tholos::replica {

// It runs on shard 0, but for what it does on background loops.
class RangeFetcher {
 public:
  struct Deps {
    const base::Clock& clock;
    base::Random& random;
    base::Executor& executor;
    base::FileSystem& fs;
    storage::Engine& engine;
    rpc::Transport& transport;
    BulkTraffic* traffic = nullptr;
  };
  explicit RangeFetcher(Deps deps)
      : deps_(deps),
        sharing_(deps.engine.sharing()),
        file_ids_(deps.random.Stream("range files")) {}

  // What `from` has of the table, in bytes on disk and in memory, roughly.
  base::Task<absl::StatusOr<uint64_t>> SizeOf(base::Endpoint from, data::TableId table) const;

  struct Request {
    base::Endpoint from;
    RangeExport what;
    // The ranges move by the cluster state of this epoch; `from` is to know it first.
    uint64_t epoch = 0;
    // True: end soon (kCancelled).
    std::function<bool()> stop = [] { return false; };
    uint64_t* received = nullptr;  // counts bytes as they come
    uint64_t* rows = nullptr;      // and rows, file by file
    base::Uuid source;  // The host id of `from`. It is nil for restored and imported files.
    std::string* waits_for = nullptr;  // It gets the reason while the source is asked again.
  };
  // OK: durable. kNotFound: there is no such table, there or here; kResourceExhausted: no room here;
  // other errors pass, or not: try again.
  base::Task<absl::Status> Fetch(Request request);
  // Returns when the source knows the request's epoch, and has applied all writes that it admitted before. Nothing is copied.
  base::Task<absl::Status> AwaitEarlierWrites(Request request) const;
  // The last step of a fetch, also for a bulk load: adds the checked and durable files of the incoming
  // directory that `request` names, unless its `stop` is true.
  base::Task<absl::Status> Adopt(const Request& request);
  // Returns when no fetch of these tokens is adding its files to the table. A fetch whose `stop` is true
  // by then adds nothing afterwards.
  base::Task<void> AwaitAdoptions(data::TableId table, sstable::TokenIntervals tokens);

 private:
  class RemoteFile;
  base::Task<absl::StatusOr<std::string>> Ask(const Request& request, rpc::Verb verb,
                                              std::string body, absl::Duration timeout) const;
  base::Task<absl::StatusOr<std::string>> AskPatiently(const Request& request, bool shared) const;
  base::Task<absl::StatusOr<std::vector<ExportedFile>>> FilesFor(const Request& request) const;
  base::Task<absl::Status> CopyAll(const Request& request, std::vector<ExportedFile> files);
  // Returns the number of rows.
  base::Task<absl::StatusOr<uint64_t>> Copy(const Request& request, ExportedFile file,
                                            std::string directory, uint64_t file_id,
                                            base::Loop* home);
  base::Task<absl::StatusOr<std::string>> ReadPiece(const Request& request, RangeRead piece);
  base::Task<absl::StatusOr<std::string>> ReadWithRetries(const Request& request, RangeRead piece);
  base::Task<void> ReadPart(const Request& request, RangeRead part, BulkLink& link,
                            absl::StatusOr<std::string>* bytes, bool* failed);

  const Deps deps_;
  storage::RangeSharing& sharing_;
  base::RandomStream file_ids_;
  base::RateLimiter pace_;
  std::list<RangeExport> adopting_;
  base::Event adopted_;  // pulsed
};

}  // namespace tholos::replica
