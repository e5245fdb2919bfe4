#include "backup/worker.h"

#include <algorithm>
#include <utility>

#include "backup/location.h"
#include "backup/objects.h"
#include "backup/open_transactions.h"
#include "backup/text.h"
#include "base/status_macros.h"

namespace tholos::backup {
namespace {

constexpr size_t kWorksMax = 4096;
// A reply comes after this long, also if the task goes on.
constexpr absl::Duration kReplyWait = absl::Seconds(1);
constexpr absl::Duration kUnaskedMax = absl::Seconds(30);

absl::StatusOr<std::string> EmptyResponse(const absl::Status& status) {
  if (!status.ok()) return status;
  return std::string();
}

template <typename T>
absl::StatusOr<std::string> Encoded(const absl::StatusOr<T>& result) {
  if (!result.ok()) return result.status();
  return EncodeRecord(*result);
}

}  // namespace

Worker::Worker(Context& context, Snapshots& snapshots, LogShipper& shipper,
               std::function<void()> cancel_jobs)
    : context_(context),
      snapshots_(snapshots),
      shipper_(shipper),
      cancel_jobs_(std::move(cancel_jobs)),
      peers_(context,
             [this](Request request) { return Answer(std::move(request), context_.clock.Now()); }),
      pieces_(context, peers_, shipper),
      sent_bytes_(
          context.metrics.AddCounter("tholos_backup_sent_bytes_total",
                                     "Bytes of SSTables that this node has sent to backups")) {}

Peers::Answer Worker::OnMessage(rpc::Incoming message) {
  const base::MonotonicTime arrived = context_.clock.Now();
  THOLOS_CO_ASSIGN_OR_RETURN(Request request,
                             DecodeRecord<Request>(message.body, "a backup request"));
  if (request.receiver != context_.self)
    co_return absl::UnavailableError("another node listens at this address");
  THOLOS_CO_RETURN_IF_ERROR(
      co_await context_.cluster.follower().CatchUp(message.epoch, message.from, message.deadline));
  co_return co_await Answer(std::move(request), arrived);
}

Peers::Answer Worker::Answer(Request request, base::MonotonicTime arrived) {
  if (!context_.started || context_.runner.stopping())
    co_return absl::UnavailableError("the node is starting or stopping");
  const auto kind = static_cast<Step>(request.step);
  if (kind == Step::kProbe) co_return std::string();
  if (kind == Step::kForward) {
    THOLOS_CO_ASSIGN_OR_RETURN(Request inner, DecodeRecord<Request>(request.body, "a request"));
    if (static_cast<Step>(inner.step) == kind)
      co_return absl::InvalidArgumentError("a request is forwarded only once");
    co_return co_await peers_.Call(std::move(inner));
  }
  if (kind == Step::kRead || kind == Step::kCut || kind == Step::kTake) snapshots_.TouchSources();
  if (kind == Step::kRead) {
    THOLOS_CO_ASSIGN_OR_RETURN(ReadStep step, DecodeRecord<ReadStep>(request.body, "a read"));
    auto bytes = co_await Read(std::move(step));
    if (!bytes.ok()) co_return WithoutDiskError(bytes.status());
    co_return bytes;
  }
  const std::string task = request.task;
  if (!works_.contains(task)) {
    if (works_.size() >= kWorksMax)
      co_return absl::UnavailableError("the node has too many backup tasks");
    context_.runner.scope().Spawn(
        RunWork(works_[task] = std::make_shared<Work>(), std::move(request)));
  }
  const std::shared_ptr<Work> work = works_[task];
  work->asked = std::max(work->asked, arrived);
  if (!work->snapshot.empty()) snapshots_.Touch(work->snapshot);
  Reply reply{.done = co_await work->done.WaitUntil(context_.clock.Now() + kReplyWait)};
  reply.progress_bytes = work->progress_bytes;
  if (reply.done) {
    reply.code = static_cast<uint32_t>(work->result.status().code());
    reply.body = work->result.value_or(MessageOf(work->result.status()));
  }
  co_return EncodeRecord(reply);
}

Task<void> Worker::RunWork(std::shared_ptr<Work> work, Request request) {
  work->result = co_await Dispatch(*work, static_cast<Step>(request.step), std::move(request.body));
  if (!work->result.ok()) work->result = WithoutDiskError(work->result.status());
  work->done.Set();
}

Peers::Answer Worker::Dispatch(Work& work, Step step, std::string body) {
  constexpr std::string_view kWhat = "a backup step";
  switch (step) {
    case Step::kSnapshot: {
      THOLOS_CO_ASSIGN_OR_RETURN(auto snapshot, DecodeRecord<SnapshotStep>(body, kWhat));
      co_return co_await TakeSnapshots(std::move(snapshot), [this, &work] {
        return context_.clock.Now() < work.asked + SnapshotStep::kLease
                   ? absl::OkStatus()
                   : absl::AbortedError("the coordinator no longer asks for the snapshot");
      });
    }
    case Step::kSnapshotInPause: {
      THOLOS_CO_ASSIGN_OR_RETURN(auto paused, DecodeRecord<PausedSnapshotStep>(body, kWhat));
      const auto note_cut = [&] { return pauses_.NoteCut(paused.pause); };
      auto result = co_await TakeSnapshots(std::move(paused.snapshot), note_cut);
      // Nobody waits in a pause that has ended.
      if (!result.ok()) note_cut().IgnoreError();
      co_return result;
    }
    case Step::kPauseCommits:
    case Step::kCompleteBatchlog:
    case Step::kAwaitCut:
    case Step::kResumeCommits: {
      THOLOS_CO_ASSIGN_OR_RETURN(auto pause, DecodeRecord<PauseStep>(body, kWhat));
      co_return EmptyResponse(co_await pauses_.Run(step, std::move(pause)));
    }
    case Step::kFinishTransactions: {
      THOLOS_CO_ASSIGN_OR_RETURN(auto snapshot, DecodeRecord<SnapshotStep>(body, kWhat));
      work.snapshot = snapshot.name;
      THOLOS_CO_ASSIGN_OR_RETURN(
          const auto finished,
          co_await FinishOpenTransactions(context_, std::move(snapshot.tables), work.stop));
      co_return EncodeRecord(finished);
    }
    case Step::kRemoveSnapshot: {
      THOLOS_CO_ASSIGN_OR_RETURN(auto find, DecodeRecord<FindStep>(body, kWhat));
      co_return EmptyResponse(co_await RemoveSnapshots(std::move(find)));
    }
    case Step::kFind: {
      THOLOS_CO_ASSIGN_OR_RETURN(const auto find, DecodeRecord<FindStep>(body, kWhat));
      co_return Encoded(co_await snapshots_.FindCopies(find.names, find.snapshot));
    }
    case Step::kUpload: {
      THOLOS_CO_ASSIGN_OR_RETURN(auto upload, DecodeRecord<UploadStep>(body, kWhat));
      co_return EmptyResponse(co_await Upload(std::move(upload), work));
    }
    case Step::kCut: {
      THOLOS_CO_ASSIGN_OR_RETURN(auto cut, DecodeRecord<CutStep>(body, kWhat));
      co_return Encoded(co_await pieces_.Cut(std::move(cut), work.stop));
    }
    case Step::kTake: {
      THOLOS_CO_ASSIGN_OR_RETURN(auto take, DecodeRecord<TakeStep>(body, kWhat));
      co_return EmptyResponse(co_await pieces_.Take(std::move(take), work.stop));
    }
    case Step::kForget:
      co_return EmptyResponse(co_await pieces_.Forget(std::move(body)));
    case Step::kShipLog: {
      const auto stream = base::Uuid::FromBytes(body);
      co_return EmptyResponse(co_await (stream.ok() ? shipper_.ShipTo(*stream) : shipper_.Ship()));
    }
    case Step::kWindow:
      co_return context_.window_error;
    case Step::kCancel:
      cancel_jobs_();
      co_return std::string();
    case Step::kRead:
    case Step::kProbe:
    case Step::kForward:
      break;
  }
  co_return absl::UnimplementedError("only a newer release knows this backup step");
}

void Worker::Start() {
  context_.runner.Start({.name = "backup.abandoned_tasks",
                         .period = kUnaskedMax / 3,
                         .owner = base::WorkOwner::Maintenance()},
                        [this] {
                          std::erase_if(works_, [this](const auto& entry) {
                            Work& work = *entry.second;
                            if (context_.clock.Now() > work.asked + kUnaskedMax) work.stop = true;
                            return work.stop && work.done.is_set();
                          });
                          return pieces_.ForgetAbandoned();
                        });
}

void Worker::BeginStop() {
  for (const auto& [task, work] : works_) work->stop = true;
}

// Steps ------------------------------------------------------------------------------------------

Peers::Answer Worker::Read(ReadStep step) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto file, co_await OpenLocal(context_, step.key));
  const uint64_t length = std::min(step.length, ReadStep::kBytesMax);
  co_await context_.YieldToRequests(length);
  co_return co_await file->Read(step.offset, length);
}

Peers::Answer Worker::TakeSnapshots(SnapshotStep step, std::function<absl::Status()> on_cut) {
  const auto check_ring = [&] {
    const bool same = context_.cluster.log().metadata()->members_epoch == step.ring_epoch &&
                      context_.cluster.metadata()->members_epoch == step.ring_epoch;
    return same ? absl::OkStatus() : absl::AbortedError("the ring has changed");
  };
  const bool for_backup = step.name.starts_with(kBackupSnapshotPrefix);
  THOLOS_CO_RETURN_IF_ERROR(check_ring());
  // A backup goes on without a table that was dropped or truncated meanwhile.
  const auto is_gone = [&](const data::TableId& id) {
    return for_backup && context_.cluster.log().metadata()->schema->FindTable(id) == nullptr;
  };
  if (for_backup) co_await shipper_.BeginChain();
  SnapshotResult result{.began_micros = context_.NowMicros()};
  const ring::ClusterState::Ptr state = context_.ring.Get();
  if (for_backup) snapshots_.Touch(step.name);
  const std::vector<absl::Status> outcomes =
      co_await snapshots_.Take(step.tables, step.name, step.expires_micros, std::move(on_cut));
  if (for_backup) snapshots_.Touch(step.name);
  for (size_t i = 0; i < outcomes.size(); ++i) {
    const absl::Status& taken = outcomes[i];
    if (!taken.ok() && is_gone(step.tables[i])) continue;
    // A backup's snapshot exists only if this node has restarted during the step.
    if (absl::IsNotFound(taken) || (for_backup && absl::IsAlreadyExists(taken)))
      co_return absl::AbortedError(taken.message());
    if (!taken.ok()) co_return taken;
  }
  result.ended_micros = context_.NowMicros();
  result.epoch = context_.cluster.log().metadata()->epoch;
  THOLOS_CO_RETURN_IF_ERROR(check_ring());
  for (const data::TableId& id : step.tables) {
    const auto table = state->schema().FindTable(id);
    auto snapshot = table == nullptr ? absl::NotFoundError("")
                                     : co_await snapshots_.FindLive(*table, step.name);
    absl::StatusOr<Copy> copy = Copy();
    if (snapshot.ok()) copy = co_await snapshots_.Describe(*snapshot);
    if (is_gone(id)) {
      result.epoch = context_.cluster.log().metadata()->epoch;
      result.copies.emplace_back();
      continue;
    }
    if (absl::IsNotFound(snapshot.status())) co_return absl::AbortedError("the schema has changed");
    if (!snapshot.ok()) co_return snapshot.status();
    if (!copy.ok()) co_return copy.status();
    copy->note.metadata.clear();
    result.copies.push_back(*std::move(copy));
  }
  co_return EncodeRecord(result);
}

Task<absl::Status> Worker::RemoveSnapshots(FindStep step) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto snapshots, co_await snapshots_.List());
  absl::Status status = absl::NotFoundError(base::StrCat("there is no snapshot ", step.snapshot));
  for (const LocalSnapshot& snapshot : snapshots) {
    if (snapshot.name != step.snapshot ||
        !Selects(step.names, {.keyspace = snapshot.keyspace, .name = snapshot.table}))
      continue;
    THOLOS_CO_RETURN_IF_ERROR(co_await snapshots_.Remove(snapshot));
    status = absl::OkStatus();
  }
  co_return status;
}

Task<absl::Status> Worker::Upload(UploadStep step, Work& work) {
  constexpr int kUploadsAtOnce = 3;
  work.snapshot = step.snapshot;
  THOLOS_CO_ASSIGN_OR_RETURN(const auto store, context_.OpenStore(step.location, work.stop));
  const absl::Status seen = (co_await store->Get(step.marker, 0, 1)).status();
  if (absl::IsNotFound(seen)) {
    co_return absl::FailedPreconditionError(
        base::StrCat("this node does not see what the coordinator has written to ", step.location,
                     ". A backup directory must be the same shared mount on all nodes"));
  }
  if (!seen.ok()) co_return seen;
  THOLOS_CO_RETURN_IF_ERROR(
      co_await IsInDataDirectory(context_, step.location, step.marker, /*with_logs=*/false));
  std::vector<Task<absl::Status>> uploads;
  uploads.reserve(kUploadsAtOnce);
  for (int i = 0; i < kUploadsAtOnce; ++i) uploads.push_back(UploadEach(step, *store, work));
  absl::Status status;
  for (const absl::Status& each : co_await base::WhenAll(std::move(uploads))) status.Update(each);
  co_return status;
}

// Takes files off the list until it is empty. An error empties it.
Task<absl::Status> Worker::UploadEach(UploadStep& step, Store& store, Work& work) {
  constexpr int kTriesMax = 4;
  while (!step.files.empty()) {
    const UploadStep::File file = std::move(step.files.back());
    step.files.pop_back();
    absl::Status status = absl::AbortedError("not tried yet");
    for (int i = 0; i < kTriesMax && absl::IsAborted(status); ++i)
      status = co_await base::RunOn(context_.executor.background(), UploadFile(file, store, work));
    if (status.ok()) continue;
    step.files.clear();
    co_return status;
  }
  co_return absl::OkStatus();
}

// On a background loop.
Task<absl::Status> Worker::UploadFile(UploadStep::File file, Store& store, Work& work) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto local, co_await OpenLocal(context_, file.local_key));
  const auto pace = [this, &work](uint64_t bytes) {
    work.progress_bytes += bytes;
    sent_bytes_.Add(bytes);
    return context_.YieldToRequests(bytes);
  };
  co_return co_await UploadSSTable(*local, store, std::move(file.key), context_.options.part_bytes,
                                   pace);
}

}  // namespace tholos::backup
