// Worker: runs the steps that coordinators ask of this node (messages.h). Confined to shard 0.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "backup/commit_pause.h"
#include "backup/pieces.h"

namespace tholos::backup {

class Worker {
 public:
  Worker(Context& context, Snapshots& snapshots, LogShipper& shipper,
         std::function<void()> cancel_jobs);

  Peers& peers() { return peers_; }
  Peers::Answer OnMessage(rpc::Incoming message);
  // From then on it stops tasks that nobody asks for.
  void Start();
  void BeginStop();

 private:
  struct Work {
    std::atomic<bool> stop = false;
    std::atomic<uint64_t> progress_bytes = 0;
    base::MonotonicTime asked;
    std::string snapshot;  // It is kept as long as the task is asked for.
    base::Event done;
    absl::StatusOr<std::string> result;
  };

  Peers::Answer Answer(Request request, base::MonotonicTime arrived);
  Task<void> RunWork(std::shared_ptr<Work> work, Request request);
  Peers::Answer Dispatch(Work& work, Step step, std::string body);
  Peers::Answer Read(ReadStep step);
  Peers::Answer TakeSnapshots(SnapshotStep step, std::function<absl::Status()> on_cut);
  Task<absl::Status> RemoveSnapshots(FindStep step);
  Task<absl::Status> Upload(UploadStep step, Work& work);
  Task<absl::Status> UploadEach(UploadStep& step, Store& store, Work& work);
  Task<absl::Status> UploadFile(UploadStep::File file, Store& store, Work& work);

  Context& context_;
  Snapshots& snapshots_;
  LogShipper& shipper_;
  const std::function<void()> cancel_jobs_;
  Peers peers_;
  Pieces pieces_;
  CommitPauses pauses_{context_};
  base::Counter& sent_bytes_;
  std::map<std::string, std::shared_ptr<Work>> works_;
};

}  // namespace tholos::backup
