#include "cluster/in_force.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/strings.h"

namespace tholos::cluster {
namespace {

constexpr absl::Duration kRetry = absl::Seconds(1);

}  // namespace

InForce::InForce(base::Executor& executor, base::Log& log, StatePublisher& publisher,
                 Metadata::Ptr now, Install install, const base::SeededBugs& faults)
    : executor_(executor),
      log_(log),
      publisher_(publisher),
      install_(std::move(install)),
      faults_(faults),
      now_(now),
      newest_(std::move(now)) {
  publisher_.SetMetadata(now_);
}

InForce::~InForce() {
  THOLOS_CHECK(!started_ || stopping_ || base::Loop::CurrentCrashed()) << "not stopped";
}

void InForce::Start() {
  started_ = true;
  scope_.Spawn(Run());
}

base::Task<void> InForce::Stop() {
  stopping_ = true;
  taken_.Set();
  changed_.Set();
  co_await scope_.Stop();
}

void InForce::Take(Metadata::Ptr next) {
  newest_ = std::move(next);
  taken_.Set();
}

base::Task<void> InForce::Run() {
  while (true) {
    co_await taken_.Wait();
    if (stopping_) co_return;
    taken_.Reset();
    const Metadata::Ptr next = newest_;
    if (faults_.Has("epoch_before_schema")) {
      auto early = std::make_shared<Metadata>(*now_);
      early->epoch = next->epoch;
      publisher_.SetMetadata(std::move(early));
    }
    if (prepare_ != nullptr)
      failure_ = co_await prepare_(next, [&] { publisher_.Suspend(next->members_epoch); });
    if (failure_.ok() && next->schema->digest() != now_->schema->digest())
      failure_ = co_await install_(next->schema);
    if (failure_.ok()) {
      now_ = next;
      publisher_.SetMetadata(now_);
      for (const Observer& observer : observers_) observer(now_->epoch);
      changed_.Pulse();
      continue;
    }
    log_.Error("cluster", base::StrCat("the metadata of epoch ", next->epoch,
                                       " cannot be put in force here, and is tried again: ",
                                       base::ToStd(failure_.message())));
    changed_.Pulse();
    co_await taken_.WaitUntil(base::Loop::Current().clock().Now() + kRetry);
    failure_ = absl::OkStatus();
    taken_.Set();
  }
}

base::Task<absl::Status> InForce::Wait(uint64_t epoch, base::Deadline deadline) {
  co_return co_await base::RunOn(executor_.shard(0), WaitHere(epoch, deadline));
}

base::Task<absl::Status> InForce::WaitHere(uint64_t epoch, base::Deadline deadline) {
  while (now_->epoch < epoch) {
    if (stopping_) co_return absl::UnavailableError("the node is stopping");
    if (!failure_.ok()) co_return failure_;
    if (!co_await changed_.WaitUntil(deadline)) {
      co_return absl::DeadlineExceededError(base::StrCat(
          "this node is at epoch ", now_->epoch, " of the metadata, and not yet at ", epoch));
    }
  }
  co_return absl::OkStatus();
}

}  // namespace tholos::cluster
