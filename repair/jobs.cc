#include "repair/jobs.h"

#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/schema/views.h"
#include "repair/bisection.h"

namespace tholos::repair {
namespace {

constexpr size_t kJobsMax = 16;
constexpr absl::Duration kPollTime = absl::Seconds(2);
constexpr absl::Duration kAbandonedAfter = absl::Minutes(1);
constexpr absl::Duration kJobRetryPause = absl::Milliseconds(200);

}  // namespace

Jobs::Jobs(Context& context, Ledger& ledger, Initiator& initiator)
    : context_(context),
      ledger_(ledger),
      initiator_(initiator),
      random_(context.random.Stream("repair jobs")) {}

bool Jobs::IsAbandoned(const Job& job) const {
  return context_.clock.Now() > job.polled + kAbandonedAfter;
}

base::Task<void> Jobs::Run(std::shared_ptr<Job> job) {
  const TokenSet tokens = job->request.tokens;
  absl::Status first_error;
  for (const data::TableId& table : job->tables) {
    job->request.table = table;
    job->request.tokens = tokens;
    co_await RepairTable(job.get());
    const bool of_dropped_view =
        job->tables_done > 0 && context_.cluster.Get()->schema().PeekTable(table) == nullptr;
    const absl::Status status = std::exchange(job->status, absl::OkStatus());
    if (!of_dropped_view) first_error.Update(status);
    // Ranges that were skipped do not keep the views from being repaired.
    if (!of_dropped_view && !job->request.tokens.empty()) break;
    ++job->tables_done;
  }
  job->status = first_error;
  job->done.Set();
}

base::Task<void> Jobs::RepairTable(Job* job) {
  JobRequest& request = job->request;
  base::MonotonicTime progressed = context_.clock.Now();
  Bisection bisection;
  TokenSet skipped;
  absl::Status first_error;
  while (!request.tokens.empty() && job->status.ok()) {
    const TokenSet tried = bisection.Next(request.tokens);
    TokenSet left = tried;
    Totals of_view;
    const absl::Status status = co_await initiator_.RepairSome(
        request.table, request.mode, &left, job->tables_done == 0 ? &job->totals : &of_view);
    of_view.partitions = of_view.rows = 0;
    job->totals += of_view;
    if (status.ok()) {
      request.tokens = replica::Minus(request.tokens, replica::Minus(tried, left));
      if (left.empty()) bisection.Succeeded();
      progressed = context_.clock.Now();
    } else if (Bisection::MayBeLocal(status) && !request.mode.heals) {
      first_error.Update(status);
      skipped = replica::Union(skipped, bisection.Failed(request.tokens));
      request.tokens = replica::Minus(request.tokens, skipped);
    } else if (!absl::IsAborted(status) || context_.clock.Now() > progressed + request.patience ||
               !co_await context_.runner.Sleep(kJobRetryPause * (0.5 + random_.Unit()))) {
      job->status = status;
    }
    if (IsAbandoned(*job) && !request.tokens.empty())
      job->status.Update(absl::DeadlineExceededError("nobody has asked for the repair's progress"));
  }
  if (!skipped.empty()) {
    job->status.Update(absl::Status(
        first_error.code(), base::StrCat("the token ranges ", replica::DescribeTokens(skipped),
                                         " were not repaired: ", first_error.message())));
  }
}

base::Task<absl::StatusOr<JobProgress>> Jobs::Poll(JobRequest request, uint64_t id) {
  std::erase_if(jobs_, [this](const auto& of) {
    return of.second->done.is_set() && IsAbandoned(*of.second);
  });
  if (!jobs_.contains(id)) {
    if (jobs_.size() >= kJobsMax)
      co_return base::Overloaded("too many repairs are running on this node");
    const ring::ClusterState::Ptr state = context_.cluster.Get();
    const auto table = state->schema().FindTable(request.table);
    if (table != nullptr && request.node.has_value() && state->Find(*request.node) != nullptr) {
      const auto groups = ledger_.Groups(*state, table->keyspace);
      for (const Group& group : *groups)
        if (!group.Has(*request.node))
          request.tokens = replica::Minus(request.tokens, group.tokens);
    }
    const auto job = std::make_shared<Job>();
    job->share = replica::ShareOf(request.tokens);
    job->tables = {request.table};
    if (request.with_views)
      for (const data::ViewPtr& view : state->schema().ViewsOf(request.table))
        job->tables.push_back(view->entries->id);
    job->request = std::move(request);
    job->polled = context_.clock.Now();
    const base::OwnerScope scope(base::WorkOwner::Maintenance());
    if (!context_.runner.scope().Spawn(Run(job)))
      co_return absl::UnavailableError("the node is stopping");
    id = random_.Next() | 1;
    jobs_[id] = job;
  }
  const std::shared_ptr<Job> job = jobs_.at(id);
  job->polled = context_.clock.Now();
  const bool done = co_await job->done.WaitUntil(context_.clock.Now() + kPollTime);
  if (done) jobs_.erase(id);
  if (done && !job->status.ok()) co_return job->status;
  if (done) co_return JobProgress{0, std::exchange(job->totals, {}), 1};
  const double tables_done = static_cast<double>(job->tables_done) + 1 -
                             (replica::ShareOf(job->request.tokens) / job->share);
  co_return JobProgress{id, std::exchange(job->totals, {}),
                        tables_done / static_cast<double>(job->tables.size())};
}

}  // namespace tholos::repair
