#include "cluster/in_force.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/strings.h"

namespace tholos::cluster {
namespace {

constexpr absl::Duration kRetry = absl::Seconds(1);

}  // namespace

InForce::InForce(base::Executor& executor, base::Metrics& metrics, base::Log& log,
                 StatePublisher& publisher, Metadata::Ptr now, Install install,
                 const base::SeededBugs& faults)
    : executor_(executor),
      publisher_(publisher),
      install_(std::move(install)),
      faults_(faults),
      now_(now),
      newest_(std::move(now)),
      jobs_(metrics, log) {
  publisher_.SetMetadata(now_);
}

void InForce::Start() {
  jobs_.Start({.name = "cluster.install_metadata", .trigger = &taken_}, &InForce::InstallNewest,
              this);
}

base::Task<void> InForce::Stop() {
  changed_.Set();
  return jobs_.Stop();
}

void InForce::Take(Metadata::Ptr next) {
  newest_ = std::move(next);
  taken_.Set();
}

base::Task<absl::Status> InForce::InstallNewest(base::Job& job) {
  const Metadata::Ptr next = newest_;
  failure_ = absl::OkStatus();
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
  } else {
    job.RunAgainIn(kRetry);
  }
  changed_.Pulse();
  co_return base::Annotated(
      base::StrCat("the metadata of epoch ", next->epoch, " cannot be put in force here"),
      failure_);
}

base::Task<absl::Status> InForce::Wait(uint64_t epoch, base::Deadline deadline) {
  co_return co_await base::RunOn(executor_.shard(0), WaitHere(epoch, deadline));
}

base::Task<absl::Status> InForce::WaitHere(uint64_t epoch, base::Deadline deadline) {
  while (now_->epoch < epoch) {
    if (jobs_.stopping()) co_return absl::UnavailableError("the node is stopping");
    if (!failure_.ok()) co_return failure_;
    if (!co_await changed_.WaitUntil(deadline)) {
      co_return absl::DeadlineExceededError(base::StrCat(
          "this node is at epoch ", now_->epoch, " of the metadata, and not yet at ", epoch));
    }
  }
  co_return absl::OkStatus();
}

}  // namespace tholos::cluster
