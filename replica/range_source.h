// RangeSource: gives token ranges of this node's tables to nodes that will keep them.
//
//   them                                        this node
//   kRangeExport  table, ranges         ─────>  links the SSTables that hold them, beside the table, or
//                                               writes them to files of their own (for nodes of an earlier
//                                               version); while it does, the answer is kUnavailable: ask again
//   kRangeRead    file, offset, length  ─────>  (many times, in any order)
//   kRangeRelease                       ─────>  removes the files
//
// What is exported has every write that this node accepted before, and the cluster state by which the
// other one asks is in force here first: writes that were planned by an older one are refused from then
// on (replica.h), so none can slip past both nodes.
//
// What nobody releases is removed after kUnusedMax, or at the next start.
//
// Shard 0 only.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/event.h"
#include "base/async/scope.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/file_system.h"
#include "base/rate_limiter.h"
#include "replica/bulk_traffic.h"
#include "replica/move_pace.h"
#include "replica/range_messages.h"
#include "replica/replica.h"
#include "rpc/transport.h"
#include "storage/engine.h"
#include "storage/range_sharing.h"

namespace tholos::replica {

class RangeSource {
 public:
  static constexpr absl::Duration kUnusedMax = absl::Minutes(15);
  static constexpr uint64_t kFileBytesMax = 256u << 20;
  // One kRangeRead gives at most so much.
  static constexpr uint64_t kPieceBytesMax = 4u << 20;

  struct Deps {
    const base::Clock& clock;
    base::FileSystem& fs;
    storage::Engine& engine;
    const ring::ClusterStateHolder& cluster;
    CatchUp catch_up;
    ring::NodeId self;
    const RepairState* repair = nullptr;  // null: the node does not repair
    BulkTraffic* traffic = nullptr;
    // Whether this process has streamed all the ranges that the running ring change gives it.
    std::function<bool()> has_streamed = [] { return false; };
  };
  explicit RangeSource(Deps deps) : deps_(std::move(deps)), sharing_(deps_.engine.sharing()) {}

  // Before the transport starts.
  void RegisterWith(rpc::Transport& transport);
  // Call this about once a minute.
  base::Task<void> RemoveUnused();
  // Before the transport stops.
  base::Task<void> Stop();

 private:
  struct File {
    std::string path;
    std::shared_ptr<base::File> open;  // until another file is read
  };
  struct Export {
    std::map<uint64_t, File> files;  // by generation
    absl::StatusOr<std::string> answer = absl::UnavailableError("the ranges are being written");
    base::Event done;
    base::MonotonicTime used;
  };
  using Key = std::pair<data::TableId, std::string>;
  using Answered = base::Task<absl::StatusOr<std::string>>;

  Answered OnSize(rpc::Incoming message);
  Answered OnExport(rpc::Incoming message);
  Answered OnRead(rpc::Incoming message);
  Answered OnRelease(rpc::Incoming message);
  base::Task<void> Remove(Key key);
  base::Task<void> Write(std::shared_ptr<Export> out, RangeExport what);
  Answered Share(Export* out, const RangeExport& what);
  Answered Copy(Export* out, const RangeExport& what);

  const Deps deps_;
  storage::RangeSharing& sharing_;
  std::map<Key, std::shared_ptr<Export>> exports_;
  base::RateLimiter pace_;
  bool stopping_ = false;
  base::Scope scope_;
};

}  // namespace tholos::replica
