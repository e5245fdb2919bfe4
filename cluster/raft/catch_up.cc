// How a node gets what others know to be committed, and gives it to them.
#include <algorithm>
#include <utility>

#include "base/checksum.h"
#include "base/clock.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/raft/replicated_log.h"

namespace tholos::cluster::raft {
namespace {

// A snapshot that others fetch in pieces is forgotten so long after the last one.
constexpr absl::Duration kServedFor = absl::Seconds(30);
// One call may take this long, because a piece of a snapshot may take a while.
constexpr absl::Duration kFetchTimeout = absl::Seconds(5);

}  // namespace

base::Task<absl::Status> ReplicatedLog::CatchUp(uint64_t index, base::Endpoint from,
                                                base::Deadline deadline) {
  while (applied_ < index || !exists()) {
    if (stopping()) co_return absl::UnavailableError("this node is stopping");
    if (!refused_.ok()) co_return refused_;
    if (Now() >= deadline) {
      co_return absl::DeadlineExceededError(
          base::StrCat("the metadata log is at entry ", applied_, ", not ", index, " yet"));
    }
    // What is known to be committed is on its way to the disk.
    if (fetching_.contains(from) ||
        (exists() ? raft_.state().commit >= index : !fetching_.empty())) {
      co_await news_.WaitUntil(deadline);
      continue;
    }
    // A local request must not wait for a fetch from a datacenter that is slow or cut off.
    constexpr absl::Duration kFetchPatience = absl::Milliseconds(100);
    if (!fetching_.empty() && Now() < fetch_overdue_) {
      co_await news_.WaitUntil(std::min(deadline, fetch_overdue_));
      continue;
    }
    fetch_overdue_ = Now() + kFetchPatience;
    fetching_.insert(from);
    const absl::Status fetched =
        co_await Fetch(index, from, std::min(deadline, Now() + kFetchTimeout));
    fetching_.erase(from);
    news_.Pulse();
    THOLOS_CO_RETURN_IF_ERROR(fetched);
  }
  co_return absl::OkStatus();
}

// One exchange: some entries, or a whole snapshot.
base::Task<absl::Status> ReplicatedLog::Fetch(uint64_t index, base::Endpoint from,
                                              base::Deadline deadline) {
  FetchRequest request{.log = id(), .after = raft_.state().commit, .wanted = index};
  const uint64_t life = life_;
  std::string snapshot;
  for (;;) {
    THOLOS_CO_ASSIGN_OR_RETURN(
        const std::string bytes,
        co_await deps_.transport.Call(
            {.to = from, .verb = rpc::Verb::kLogFetch, .body = Encode(request)}, deadline));
    absl::StatusOr<FetchAnswer> answer = DecodeFetchAnswer(bytes);
    if (!answer.ok()) malformed_.Add();
    THOLOS_CO_RETURN_IF_ERROR(answer);
    if (life != life_ || stopping()) co_return absl::UnavailableError("the log was given up");
    if (!raft_.IsVoter(options_.self)) known_leader_ = answer->leader;
    if (const std::optional<SnapshotPiece>& piece = answer->snapshot; piece.has_value()) {
      // Another snapshot than the one that was begun starts from its beginning.
      if (piece->offset != snapshot.size() || piece->info.last.index != request.snapshot) {
        snapshot.clear();
      }
      request.snapshot = piece->info.last.index;
      if (piece->offset == snapshot.size()) snapshot += piece->piece;
      request.offset = snapshot.size();
      deadline = std::max(deadline, Now() + kFetchTimeout);
      if (snapshot.size() < piece->bytes) continue;
      if (base::Checksum64(snapshot) != piece->checksum) {
        co_return absl::DataLossError(
            base::StrCat("the snapshot from ", from.ToString(), " is damaged"));
      }
    } else if (answer->entries.empty() && raft_.state().commit < index) {
      co_return absl::UnavailableError(base::StrCat(from.ToString(), " has the metadata log up to ",
                                                    answer->commit, ", not ", index));
    }
    const uint64_t got = answer->snapshot.has_value() ? answer->snapshot->info.last.index
                         : answer->entries.empty()    ? raft_.state().commit
                                                      : answer->entries.back()->index;
    THOLOS_CO_RETURN_IF_ERROR(TakeFetched(*std::move(answer), std::move(snapshot)));
    co_await WaitApplied(std::min(got, std::max<uint64_t>(index, 1)), deadline);
    co_return absl::OkStatus();
  }
}

absl::Status ReplicatedLog::TakeFetched(FetchAnswer answer, std::string snapshot) {
  Tick();
  if (!exists()) raft_.Found(answer.log, std::move(answer.first_voters));
  absl::Status taken;
  if (answer.log != id()) {
    taken = absl::FailedPreconditionError(base::StrCat(
        "this node has the metadata log ", id().ToString(), ", not ", answer.log.ToString()));
  } else if (answer.snapshot.has_value()) {
    if (raft_.TakeSnapshot(answer.snapshot->info)) {
      incoming_ = {std::move(answer.snapshot->info), std::move(snapshot)};
    }
  } else {
    taken = raft_.TakeCommitted(answer.entries);
    if (absl::IsDataLoss(taken)) {
      deps_.log.Error("cluster",
                      base::StrCat("the metadata log has split: ", base::ToStd(taken.message())));
    }
  }
  Go();
  return taken;
}

// A node that another voter, or the leader, found to be behind.
base::Task<void> ReplicatedLog::FetchInBackground(Raft::Behind behind) {
  const std::optional<base::Endpoint> from = AddressOf(behind.node);
  if (!from.has_value() || !fetching_.empty()) co_return;
  // Without success there will be another hint.
  [[maybe_unused]] const absl::Status caught_up =
      co_await CatchUp(behind.commit, *from, Now() + kFetchTimeout);
}

base::Task<absl::StatusOr<std::string>> ReplicatedLog::OnFetch(rpc::Incoming incoming) {
  const absl::StatusOr<FetchRequest> request = DecodeFetchRequest(incoming.body);
  if (!request.ok()) {
    malformed_.Add();
    co_return request.status();
  }
  const LogId wanted = request->log.IsNil() ? id() : request->log;
  THOLOS_CO_RETURN_IF_ERROR(CheckLog(wanted, incoming.from));
  // This node may hear of it in a moment; the answer needs some of the time, too.
  const base::Deadline patience = Now() + (incoming.deadline - Now()) / 2;
  while (raft_.state().commit < request->wanted && Now() < patience && !stopping()) {
    co_await news_.WaitUntil(patience);
  }
  FetchAnswer answer{.log = id(), .first_voters = raft_.state().first_voters};
  if (answer.log.IsNil()) co_return absl::UnavailableError("this node has given its log up");
  answer.leader = leader().value_or(NodeId());
  answer.commit = raft_.state().commit;
  if (request->after < raft_.log().start().last.index) {
    if (applied_ < raft_.log().start().last.index) {
      co_return absl::UnavailableError("this node is catching up itself");
    }
    answer.snapshot = PieceFor(*request);
  } else {
    answer.entries = raft_.log().From(request->after + 1, kFetchBytesMax);
    while (!answer.entries.empty() && answer.entries.back()->index > answer.commit) {
      answer.entries.pop_back();
    }
  }
  co_return Encode(answer);
}

SnapshotPiece ReplicatedLog::PieceFor(const FetchRequest& request) {
  const bool goes_on = served_.has_value() && request.snapshot == served_->info.last.index;
  // Whoever has the one that is served must find the entries behind it here.
  const bool usable =
      served_.has_value() && served_->info.last.index >= raft_.log().start().last.index;
  if (!goes_on && !usable) {
    served_ = {raft_.Describe(applied_), machine_.Snapshot()};
    served_checksum_ = base::Checksum64(served_->data);
  }
  served_timer_.Cancel();
  served_timer_.Start(Now() + kServedFor, [this] { served_.reset(); });
  SnapshotPiece piece{
      .info = served_->info, .bytes = served_->data.size(), .checksum = served_checksum_};
  if (goes_on) piece.offset = std::min<uint64_t>(request.offset, served_->data.size());
  piece.piece = served_->data.substr(piece.offset, kFetchBytesMax);
  return piece;
}

// The leader wants this node to have the log before it becomes a voter.
base::Task<absl::StatusOr<std::string>> ReplicatedLog::OnFollow(rpc::Incoming incoming) {
  const absl::StatusOr<FetchRequest> request = DecodeFetchRequest(incoming.body);
  if (!request.ok()) {
    malformed_.Add();
    co_return request.status();
  }
  THOLOS_CO_RETURN_IF_ERROR(CheckLog(request->log, incoming.from));
  THOLOS_CO_RETURN_IF_ERROR(co_await CatchUp(request->wanted, incoming.from, incoming.deadline));
  co_return Encode(ProposalAnswer{.index = applied_});
}

}  // namespace tholos::cluster::raft
