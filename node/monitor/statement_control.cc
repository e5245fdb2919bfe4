#include "node/monitor/statement_control.h"

#include <algorithm>
#include <cmath>
#include <set>

#include "absl/strings/str_format.h"
#include "backup/codec.h"
#include "base/async/scheduler.h"
#include "base/async/when_all.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "cql/auth/roles.h"
#include "cql/statistics/normalize.h"
#include "ring/features.h"
#include "rpc/verbs/statements.h"

namespace tholos::node::monitor {
namespace {

constexpr absl::Duration kSupervisionPeriod = absl::Milliseconds(250);
constexpr absl::Duration kControlTimeout = absl::Seconds(3);
constexpr size_t kListedMax = 2000;

struct ListedDetails {
  uint64_t scan_id = 0;  // 0: the details were not sent
  std::string keyspace;
  std::string table;
  static auto Fields(auto& m) { return std::tie(m.scan_id, m.keyspace, m.table); }
};

ListedDetails DetailsOf(const cql::RunningStatement& statement) {
  const cql::auth::Needs* needs = statement.facts().needs;
  if (needs == nullptr || needs->all.empty()) return {statement.scan_id()};
  const auto first = cql::auth::Resource::FromStored(needs->all[0].granted_on[0])
                         .value_or(cql::auth::Resource::AllKeyspaces());
  return {statement.scan_id(), first.keyspace, first.name};
}

struct ListedStatement {
  uint64_t id = 0;
  uint64_t age_nanos = 0;
  bool is_read = false;
  std::string query;
  std::string role;
  std::string client;
  std::string node;
  ListedDetails details;  // sent apart
  static auto Fields(auto& m) {
    return std::tie(m.id, m.age_nanos, m.is_read, m.query, m.role, m.client, m.node);
  }
};

}  // namespace

struct StatementControl::Shard {
  base::Loop& loop;
  cql::RunningStatements running;
  base::JobRunner jobs;
};

// Both are records of backup/codec.h.
struct StatementControl::Request {
  static constexpr uint8_t kList = 1;         // all but `id`
  static constexpr uint8_t kCancel = 2;       // by `id` and `role`
  static constexpr uint8_t kMeasure = 3;      // the time spent on `ids`
  static constexpr uint8_t kEnd = 4;          // the work for `ids`
  static constexpr uint8_t kListDetails = 5;  // as kList
  uint8_t action = 0;
  uint64_t id = 0;
  std::string role;
  std::vector<uint64_t> ids;
  static auto Fields(auto& m) { return std::tie(m.action, m.id, m.role, m.ids); }
};

struct StatementControl::Response {
  uint64_t reads = 0;
  uint64_t others = 0;
  std::vector<ListedStatement> oldest;
  std::vector<uint64_t> nanos;        // for each of the request's ids
  std::vector<std::string> warnings;  // not sent
  static auto Fields(auto& m) { return std::tie(m.reads, m.others, m.oldest, m.nanos); }

  void Merge(Response other) {
    reads += other.reads;
    others += other.others;
    std::ranges::move(other.oldest, std::back_inserter(oldest));
    if (oldest.size() > kListedMax) {
      std::ranges::nth_element(oldest, oldest.begin() + kListedMax, std::greater(),
                               &ListedStatement::age_nanos);
      oldest.resize(kListedMax);
    }
    nanos.resize(std::max(nanos.size(), other.nanos.size()));
    for (size_t i = 0; i < other.nanos.size(); ++i) nanos[i] += other.nanos[i];
  }
};

// The response to kListDetails.
struct StatementControl::DetailedResponse {
  Response response;
  std::vector<ListedDetails> details;  // for each of `oldest`
  static auto Fields(auto& m) { return std::tie(m.response, m.details); }

  static std::string Encode(Response response) {
    DetailedResponse all{std::move(response)};
    for (const ListedStatement& each : all.response.oldest) all.details.push_back(each.details);
    return backup::EncodeRecord(all);
  }
  static absl::StatusOr<Response> Decode(std::string_view body) {
    THOLOS_ASSIGN_OR_RETURN(auto all,
                            backup::DecodeRecord<DetailedResponse>(body, "its statements"));
    for (size_t i = 0; i < std::min(all.details.size(), all.response.oldest.size()); ++i)
      all.response.oldest[i].details = std::move(all.details[i]);
    return std::move(all.response);
  }
};

StatementControl::StatementControl(ClusterMember& node, const NodeDeps& deps,
                                   const base::SeededBugs& faults,
                                   std::function<cql::auth::Roles&()> roles)
    : node_(node), deps_(deps), faults_(faults), roles_(std::move(roles)) {
  base::RandomStream random = deps.random.Stream("statement-ids");
  for (int i = 0; i < deps.executor.shard_count(); ++i)
    shards_.emplace_back(new Shard{
        deps.executor.shard(i), cql::RunningStatements(random.Next()), {deps.metrics, deps.log}});
  deps.transport.Handle(rpc::kStatementsVerb, std::bind_front(&StatementControl::Respond, this));
}

StatementControl::~StatementControl() = default;

std::vector<cql::RunningStatements*> StatementControl::lists() const {
  std::vector<cql::RunningStatements*> lists;
  lists.reserve(shards_.size());
  for (const auto& shard : shards_) lists.push_back(&shard->running);
  return lists;
}

base::Task<void> StatementControl::Start() {
  for (const auto& shard : shards_) {
    co_await base::SwitchTo(shard->loop);
    shard->jobs.Start({.name = "monitor.abandoned_reads", .trigger = &shard->running.read_began()},
                      &StatementControl::Supervise, this, shard.get());
  }
  co_await base::SwitchTo(shards_[0]->loop);
}

base::Task<void> StatementControl::Stop() {
  for (const auto& shard : shards_) {
    co_await base::SwitchTo(shard->loop);
    co_await shard->jobs.Stop();
  }
  co_await base::SwitchTo(shards_[0]->loop);
}

base::Task<cql::ClusterViewRows> StatementControl::Rows(base::Deadline deadline) {
  const bool has_details = feature::kViewDetails.IsOnAt(node_.cluster()->transition().format_level);
  Response listed =
      co_await AskCluster({.action = has_details ? Request::kListDetails : Request::kList,
                           .id = base::CurrentOwner().statement},
                          deadline);
  Request measure{.action = Request::kMeasure};
  for (const ListedStatement& statement : listed.oldest) measure.ids.push_back(statement.id);
  Response measured;
  if (!measure.ids.empty()) measured = co_await AskCluster(std::move(measure), deadline);
  const auto millis = [](uint64_t nanos) {
    return data::EncodeDouble(std::round(static_cast<double>(nanos) / 1e3) / 1e3);
  };
  cql::ClusterViewRows view{.warnings =
                                listed.warnings.empty() ? measured.warnings : listed.warnings};
  for (const ListedStatement& statement : listed.oldest) {
    const uint64_t nanos = measured.nanos[view.rows.size()];
    const auto& [scan_id, keyspace, table] = statement.details;
    view.rows.push_back({{"id", absl::StrFormat("%016x", scan_id != 0 ? scan_id : statement.id)},
                         {"keyspace_name", keyspace},
                         {"table_name", table},
                         {"age_ms", millis(statement.age_nanos)},
                         {"cancellable", data::EncodeBoolean(statement.is_read)},
                         {"client", statement.client},
                         {"cpu_ms", millis(nanos)},
                         {"node", statement.node},
                         {"query", statement.query},
                         {"role", statement.role}});
    co_await base::YieldIfDue();
  }
  if (const uint64_t all = listed.reads + listed.others; all > view.rows.size())
    view.warnings.push_back(
        base::StrCat("only the oldest ", view.rows.size(), " of ", all, " statements are listed"));
  co_return view;
}

base::Task<cql::CancelOutcome> StatementControl::Cancel(cql::CancelFilter filter,
                                                        base::Deadline deadline) {
  Response all = co_await AskCluster(
      {.action = Request::kCancel, .id = filter.id, .role = filter.role}, deadline);
  // Several shards may have seen pages of one scan.
  if (filter.id != 0) all.reads = std::min<uint64_t>(all.reads, 1);
  co_return cql::CancelOutcome{all.reads, all.others, std::move(all.warnings)};
}

base::Task<StatementControl::Response> StatementControl::AskCluster(Request request,
                                                                    base::Deadline deadline) {
  const base::MonotonicTime now = deps_.clock.Now();
  deadline = now + std::min((deadline - now) / 3, kControlTimeout);
  Response all;
  std::vector<base::Task<void>> asking;
  const ring::ClusterState::Ptr state = node_.cluster();
  for (const auto& [id, node] : state->nodes())
    if (id != node_.id()) asking.push_back(AskNode(node, &request, deadline, &all));
  all.Merge(co_await AskShards(request));
  co_await base::WhenAll(std::move(asking));
  co_return all;
}

base::Task<void> StatementControl::AskNode(ring::NodeInfo node, const Request* request,
                                           base::Deadline deadline, Response* all) {
  absl::StatusOr<std::string> body = absl::UnavailableError("it is down");
  if (node_.liveness().IsAlive(node.id))
    body = co_await deps_.transport.Call({.to = node.internode,
                                          .verb = rpc::kStatementsVerb,
                                          .body = backup::EncodeRecord(*request)},
                                         deadline);
  auto response = !body.ok() ? body.status()
                  : request->action == Request::kListDetails
                      ? DetailedResponse::Decode(*body)
                      : backup::DecodeRecord<Response>(*body, "its statements");
  if (response.ok()) co_return all->Merge(*std::move(response));
  all->warnings.push_back(base::StrCat("the statements of ", node.internode.ToString(),
                                       " are missing: ", response.status().message()));
}

base::Task<absl::StatusOr<std::string>> StatementControl::Respond(rpc::Incoming message) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      Request request, backup::DecodeRecord<Request>(message.body, "the request about statements"));
  if (request.action < Request::kList || request.action > Request::kListDetails)
    co_return absl::UnimplementedError("an unknown action");
  const bool has_details = request.action == Request::kListDetails;
  Response response = co_await AskShards(std::move(request));
  co_return has_details ? DetailedResponse::Encode(std::move(response))
                        : backup::EncodeRecord(response);
}

base::Task<StatementControl::Response> StatementControl::AskShards(Request request) {
  Response all;
  for (const auto& shard : shards_)
    all.Merge(co_await base::RunOn(shard->loop, AskShard(shard.get(), &request)));
  // No literal leaves the node.
  for (ListedStatement& statement : all.oldest) {
    // A long text was cut, and half of a uuid would pass for a name.
    if (statement.query.ends_with("..."))
      statement.query = statement.query.substr(0, statement.query.find_last_of(" ,(")) + " ...";
    statement.query = cql::NormalizeStatement(statement.query);
    statement.node = deps_.transport.self().ToString();
    co_await base::YieldIfDue();
  }
  co_return all;
}

base::Task<StatementControl::Response> StatementControl::AskShard(Shard* shard,
                                                                  const Request* request) {
  Response response;
  base::StatementLedger unused;
  base::StatementLedger& ledger =
      shard->loop.scheduler() != nullptr ? shard->loop.scheduler()->statements() : unused;
  for (const uint64_t id : request->ids) {
    if (request->action == Request::kEnd) ledger.Cancel(id);
    if (request->action == Request::kMeasure) response.nanos.push_back(ledger.NanosOf(id));
  }
  const bool lists = request->action == Request::kList || request->action == Request::kListDetails;
  if (!lists && request->action != Request::kCancel) co_return response;
  const cql::CancelFilter filter{request->id, request->role};
  const base::MonotonicTime now = deps_.clock.Now();
  for (cql::RunningStatement* each = shard->running.oldest(); each != nullptr;
       each = each->next()) {
    const cql::RunningStatement::Facts& facts = each->facts();
    if (lists ? each->id() == request->id : !filter.Matches(each->scan_id(), facts.role)) continue;
    ++(each->is_read() ? response.reads : response.others);
    if (!lists && each->is_read()) each->Cancel(cql::CancelledByStatement());
    if (!lists || response.oldest.size() == kListedMax) continue;
    each->NoteListed();
    response.oldest.push_back({.id = each->id(),
                               .age_nanos = static_cast<uint64_t>(now.nanos - facts.began.nanos),
                               .is_read = each->is_read(),
                               .query = std::string(facts.text),
                               .role = std::string(facts.role),
                               .client = std::string(facts.client),
                               .details = DetailsOf(*each)});
  }
  if (!lists && filter.id != 0) {
    if (shard->running.HasPaused(filter)) ++response.reads;
    shard->running.CancelLaterPages(filter, now);
  }
  co_return response;
}

base::Task<void> StatementControl::Supervise(Shard* shard, base::Job& job) {
  co_await CancelAbandoned(shard);
  job.RestFor(kSupervisionPeriod);
  if (shard->running.oldest() != nullptr) job.RunAgainIn(absl::ZeroDuration());
}

// A young read is spared, because a client that has closed only its own side may still want its answer.
base::Task<void> StatementControl::CancelAbandoned(Shard* shard) {
  const base::MonotonicTime old = deps_.clock.Now() - kSupervisionPeriod;
  const auto login_of = [](const cql::RunningStatement* read) {
    return std::pair(read->facts().reader->role, read->facts().reader->login_granted);
  };
  std::set<std::pair<std::string, std::optional<int64_t>>> logins;
  for (cql::RunningStatement* each = shard->running.oldest();
       each != nullptr && each->facts().began <= old; each = each->next()) {
    if (!each->is_read()) continue;
    if (each->facts().receiver != nullptr && each->facts().receiver->IsGone())
      each->Cancel(base::InvalidRequest(
          "the statement was cancelled, because its client has closed the connection"));
    if (!each->facts().reader->is_node) logins.insert(login_of(each));
  }
  co_await EndCancelled(shard);
  for (const auto& login : logins) {
    const absl::Status valid =
        roles_().Check({.role = login.first, .login_granted = login.second}, {});
    if (!absl::IsPermissionDenied(valid)) continue;
    for (cql::RunningStatement* each = shard->running.oldest(); each != nullptr;
         each = each->next())
      if (each->is_read() && login_of(each) == login) each->Cancel(valid);
  }
}

base::Task<void> StatementControl::EndCancelled(Shard* shard) {
  Request request{.action = Request::kEnd};
  for (cql::RunningStatement* each = shard->running.oldest();
       each != nullptr && request.ids.size() < base::StatementLedger::kGeneration;
       each = each->next())
    if (!each->cancellation().ok()) request.ids.push_back(each->id());
  if (request.ids.empty() || faults_.Has("cancelled_read_goes_on")) co_return;
  const base::OwnerScope scope(base::WorkOwner::Operator());
  const std::string body = backup::EncodeRecord(request);
  co_await AskShards(std::move(request));
  const ring::ClusterState::Ptr state = node_.cluster();
  for (const auto& [id, node] : state->nodes())
    if (id != node_.id())
      deps_.transport.Send({.to = node.internode, .verb = rpc::kStatementsVerb, .body = body});
}

}  // namespace tholos::node::monitor
