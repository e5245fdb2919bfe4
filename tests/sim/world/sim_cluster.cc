#include "tests/sim/world/sim_cluster.h"

#include <algorithm>
#include <cstdlib>
#include <limits>
#include <utility>

#include "absl/strings/match.h"
#include "base/job_pace.h"
#include "base/sim/sim_loop.h"
#include "base/strings.h"
#include "data/read.h"
#include "node/migration.h"
#include "node/monitor/failure_log.h"
#include "node/node_options.h"

namespace tholos::sim {
namespace {

// A process that could not start ends, and its supervisor starts another.
constexpr absl::Duration kRestartDelay = absl::Seconds(1);

base::Endpoint InternodeOf(int n) { return {base::StrCat("10.0.0.", n + 1), 7000}; }

}  // namespace

SimCluster::SimCluster(ClusterOptions options)
    : options_(std::move(options)),
      settings_(options_.seed, options_.planner),
      simulation_({.seed = options_.seed, .schedule = options_.schedule}),
      network_(simulation_),
      wall_clocks_(simulation_) {
  if (settings_.Has("uneven_timers")) {
    base::job_pace = [this](std::string_view job) {
      const auto& loop = static_cast<const base::sim::SimLoop&>(base::Loop::Current());
      return 0.6 + simulation_.Stream(base::StrCat(job, " on ", loop.name())).Unit();
    };
  }
  members_.resize(options_.places.size());
  for (int n = 0; n < size(); ++n) {
    members_[n].in_use = options_.first == 0 || n < options_.first;
    for (int seed = 0; seed < std::min(2, size()); ++seed)
      members_[n].seeds.push_back(InternodeOf(seed));
    base::sim::NodeOptions machine;
    machine.shards = options_.shards;
    members_[n].machine = &simulation_.AddNode(name(n), machine);
    members_[n].machine->files().SetCapacity(options_.disk_bytes);
    members_[n].watched_files = key_streams_.Watch(members_[n].machine->files());
    members_[n].machine->OnEnd([this, n] { Ended(n); });
    const auto known =
        std::find(datacenter_names_.begin(), datacenter_names_.end(), place(n).datacenter);
    members_[n].datacenter = static_cast<int>(known - datacenter_names_.begin());
    if (known == datacenter_names_.end()) datacenter_names_.push_back(place(n).datacenter);
  }
  const absl::Duration far = absl::Milliseconds(simulation_.Stream("distances").Between(2, 60));
  for (int a = 0; a < size(); ++a) {
    for (int b = 0; b < size(); ++b) {
      if (datacenter(a) == datacenter(b)) continue;
      rpc::LinkFaults& link = network_.link(name(a), name(b));
      link.delay_min = far;
      link.bottleneck =
          bottlenecks_
              .emplace(std::pair(datacenter(a), datacenter(b)), std::make_shared<rpc::Bottleneck>())
              .first->second;
    }
  }
}

void SimCluster::SetLinkFaults(const rpc::LinkFaults& faults) {
  network_.defaults() = faults;
  for (int a = 0; a < size(); ++a) {
    for (int b = 0; b < size(); ++b) {
      if (datacenter(a) == datacenter(b)) continue;
      rpc::LinkFaults& link = network_.link(name(a), name(b));
      const absl::Duration far = link.delay_min;
      link = faults;
      link.bottleneck = bottlenecks_.at({datacenter(a), datacenter(b)});
      link.delay_min = far;
    }
  }
}

void SimCluster::CutDatacenters(int from, int to) {
  for (int a = 0; a < size(); ++a) {
    for (int b = 0; b < size(); ++b) {
      if (datacenter(a) == from && datacenter(b) == to) network_.Cut(name(a), name(b));
    }
  }
}

SimCluster::~SimCluster() {
  base::job_pace = nullptr;
  for (Member& member : members_) {
    member.pending.clear();
    if (member.machine->running()) member.machine->Kill();
  }
}

std::string SimCluster::name(int n) const { return base::StrCat("n", n); }

std::string SimCluster::DataDirectory(int n) const {
  return lives(n) == 0 ? "/data" : base::StrCat("/data", lives(n));
}

std::vector<int> SimCluster::InUse() const {
  std::vector<int> numbers;
  for (int n = 0; n < size(); ++n)
    if (in_use(n)) numbers.push_back(n);
  return numbers;
}

void SimCluster::Join(int n, std::optional<int> replaces) {
  Member& member = members_[n];
  member.seeds.clear();
  for (const int other : InUse()) member.seeds.push_back(InternodeOf(other));
  member.replaces = replaces.has_value() ? InternodeOf(*replaces).ToString() : "";
  if (replaces.has_value()) options_.places[n].rack = place(*replaces).rack;
  member.in_use = true;
  ++member.lives;
  Boot(n);
}

void SimCluster::Retire(int n) {
  members_[n].in_use = false;
  if (members_[n].machine->running()) Kill(n);
}

void SimCluster::Boot(int n) {
  Member& member = members_[n];
  member.machine->Boot();
  member.metrics = std::make_unique<base::Metrics>();
  member.machine->Spawn(RunNode(n, member.machine->incarnation()));
}

base::Task<void> SimCluster::RunNode(int n, uint64_t incarnation) {
  Member& member = members_[n];
  base::sim::SimNode& machine = *member.machine;
  const base::Endpoint address = options_.address ? options_.address(n) : InternodeOf(n);
  auto& transport = machine.Own(std::make_unique<rpc::SimTransport>(network_, machine, address));
  node::NodeOptions options;
  options.cluster_name = "simulation";
  options.data_directory = DataDirectory(n);
  options.advertise_client = {address.host, 9043};
  options.seeds = member.seeds;
  options.replace = member.replaces;
  options.on_left = [this, n, incarnation] {
    simulation_.After(absl::ZeroDuration(), "left", [this, n, incarnation] {
      if (members_[n].machine->incarnation() == incarnation) Retire(n);
    });
  };
  settings_.ApplyTo(options, incarnation + n);
  options.keeps_reserve_file = options_.disk_bytes != ClusterOptions().disk_bytes;
  options.balance_after = options_.first > 0 ? absl::Seconds(3) : absl::InfiniteDuration();
  options.datacenter = place(n).datacenter;
  options.rack = place(n).rack;
  options.faults = options_.faults;
  if (options_.configure) options_.configure(n, options);
  base::FileSystem& files = options.keyring != nullptr ? *member.watched_files : machine.files();
  auto started = co_await node::Node::Start(
      options, node::NodeDeps{machine.clock(), machine.random(), machine.executor(), files,
                              transport, *member.metrics, machine.log()});
  if (!started.ok()) {
    const bool has_migrated = node::HasMigrated(started.status());
    if (!has_migrated)
      errors_.push_back(base::StrCat(name(n), " did not start: ", started.status().ToString()));
    // It has left the cluster while it was down.
    const bool left = absl::IsFailedPrecondition(started.status());
    simulation_.After(has_migrated ? absl::ZeroDuration() : kRestartDelay, "supervisor",
                      [this, n, incarnation, left] {
                        base::sim::SimNode& machine = *members_[n].machine;
                        if (!machine.running() || machine.incarnation() != incarnation) return;
                        if (left && options_.first > 0) return Retire(n);
                        machine.Kill();
                        Boot(n);
                      });
    co_return;
  }
  if (machine.incarnation() == incarnation) member.node = &machine.Own(*std::move(started));
}

void SimCluster::Ended(int n) {
  Member& member = members_[n];
  member.node = nullptr;
  std::map<uint64_t, Pending> pending = std::exchange(member.pending, {});
  for (auto& [id, request] : pending)
    request.done(absl::UnknownError("the node died before it answered"));
}

uint64_t SimCluster::Counter(int n, const std::string& name) const {
  const std::string text = "\n" + members_[n].metrics->RenderText();
  uint64_t sum = 0;
  for (const char* end : {" ", "{"}) {
    const std::string start = base::StrCat("\n", name, end);
    for (size_t at = text.find(start); at != std::string::npos; at = text.find(start, at + 1)) {
      const size_t value = text.rfind(' ', text.find('\n', at + 1));
      sum += std::strtoull(text.c_str() + value, nullptr, 10);
    }
  }
  return sum;
}

std::vector<std::string> SimCluster::Unanswered() const {
  std::vector<std::string> statements;
  for (int n = 0; n < size(); ++n) {
    for (const auto& [id, request] : members_[n].pending) {
      statements.push_back(base::StrCat(name(n), ": ", request.statement));
    }
  }
  return statements;
}

bool SimCluster::AllUp() const {
  const size_t count = InUse().size();
  return std::all_of(members_.begin(), members_.end(), [count](const Member& member) {
    return !member.in_use ||
           (member.node != nullptr && member.node->liveness().Snapshot()->size() == count &&
            member.node->cluster()->nodes().size() == count);
  });
}

bool SimCluster::AllKnow(const std::string& keyspace, const std::string& table) const {
  return std::all_of(members_.begin(), members_.end(), [&](const Member& member) {
    if (!member.in_use) return true;
    return member.node != nullptr &&
           member.node->cluster()->schema().FindTable(keyspace, table) != nullptr;
  });
}

void SimCluster::Query(int n, std::string statement, cql::QueryOptions options,
                       absl::Duration timeout, Done done) {
  Member& member = members_[n];
  if (member.node == nullptr || !member.machine->running()) {
    done(absl::UnavailableError("the node does not serve"));
    return;
  }
  options.deadline = member.machine->clock().Now() + timeout;
  const uint64_t id = next_query_++;
  member.pending.emplace(
      id, Pending{std::move(done), simulation_.now() + timeout + kLateMax, statement});
  const int shard = static_cast<int>(id % static_cast<uint64_t>(options_.shards));
  base::SpawnDetached(member.machine->executor().shard(shard),
                      RunQuery(n, id, std::move(statement), std::move(options)));
}

base::Task<void> SimCluster::RunQuery(int n, uint64_t id, std::string statement,
                                      cql::QueryOptions options) {
  cql::QueryProcessor& queries = members_[n].node->queries();
  // Clients have several roles, so that the scheduler reorders their work. A resend keeps its role, by which it is known.
  uint64_t client = options.connection ? options.connection->session : id;
  if (options.request_id.has_value()) client = options.request_id->bytes[0];
  if (options.who.role.empty() && !options.who.is_node)
    options.who.role = base::StrCat("client", client % 3);
  const base::OwnerScope scope(queries.OwnerOf(options.who));
  auto running =
      options_.prepared == nullptr
          ? queries.Execute(std::move(statement), std::move(options))
          : RunPrepared(queries, std::move(statement), std::move(options), options_.prepared);
  auto result = co_await std::move(running);
  if (members_[n].node != nullptr) members_[n].node->failures().Note(result.status());
  Finish(n, id, std::move(result));
}

void SimCluster::Finish(int n, uint64_t id, absl::StatusOr<cql::QueryResult> result) {
  auto it = members_[n].pending.find(id);
  if (it == members_[n].pending.end()) return;
  Pending request = std::move(it->second);
  members_[n].pending.erase(it);
  if (simulation_.now() > request.late_after) {
    late_.push_back(
        base::StrCat(request.statement, ": answered ",
                     absl::FormatDuration(simulation_.now() - request.late_after + kLateMax),
                     " after its deadline: ", result.status().ToString()));
  }
  request.done(std::move(result));
}

absl::StatusOr<cql::QueryResult> SimCluster::QueryAndWait(int n, std::string statement,
                                                          cql::QueryOptions options) {
  auto answer = std::make_shared<std::optional<absl::StatusOr<cql::QueryResult>>>();
  Query(n, std::move(statement), std::move(options), absl::Seconds(10),
        [answer](absl::StatusOr<cql::QueryResult> result) { answer->emplace(std::move(result)); });
  simulation_.RunUntil([&] { return answer->has_value(); }, absl::Minutes(1));
  if (!answer->has_value())
    return absl::DeadlineExceededError("no answer within a minute of virtual time");
  return *std::move(*answer);
}

base::Task<void> SimCluster::RunContents(
    int n, data::ReadCommand command,
    std::shared_ptr<std::optional<absl::StatusOr<std::string>>> answer) {
  auto result = co_await members_[n].node->engine().Read(
      command, members_[n].machine->clock().Now() + absl::Seconds(10));
  if (result.ok()) {
    answer->emplace(data::EncodeReadResult(*result));
  } else {
    answer->emplace(result.status());
  }
}

absl::StatusOr<std::string> SimCluster::Contents(int n, const std::string& keyspace,
                                                 const std::string& table, int64_t now_seconds) {
  Member& member = members_[n];
  if (member.node == nullptr || !member.machine->running())
    return absl::UnavailableError("the node does not serve");
  const auto schema = member.node->cluster()->schema().FindTable(keyspace, table);
  if (schema == nullptr) return absl::NotFoundError("the node does not know the table");
  data::ReadCommand command{.table = schema->id, .now_seconds = now_seconds};
  command.row_limit = std::numeric_limits<uint32_t>::max();
  command.bytes_limit = std::numeric_limits<uint64_t>::max();
  auto answer = std::make_shared<std::optional<absl::StatusOr<std::string>>>();
  base::SpawnDetached(member.machine->executor().shard(0), RunContents(n, command, answer));
  const uint64_t incarnation = member.machine->incarnation();
  const auto died = [&] {
    return !member.machine->running() || member.machine->incarnation() != incarnation;
  };
  simulation_.RunUntil([&] { return answer->has_value() || died(); }, absl::Minutes(1));
  if (!answer->has_value())
    return absl::UnavailableError(died() ? "the node died" : "no answer within a minute");
  return *std::move(*answer);
}

bool SimCluster::SameContents(const std::string& keyspace, const std::string& table,
                              int64_t now_seconds) {
  const auto first = Contents(0, keyspace, table, now_seconds);
  if (!first.ok()) return false;
  for (int n = 1; n < size(); ++n) {
    const auto other = Contents(n, keyspace, table, now_seconds);
    if (!other.ok() || *other != *first) return false;
  }
  return true;
}

namespace {

base::Task<void> RunFlushAndCompact(node::Node* node, bool compact, std::function<void()> done) {
  (void)co_await node->engine().Flush(std::nullopt);
  if (compact) {
    for (const auto& table : node->cluster()->schema().tables())
      (void)co_await node->engine().CompactAll(table->id);
  }
  done();
}

}  // namespace

void SimCluster::FlushAndCompact(int n, bool compact, std::function<void()> done) {
  if (!serving(n) || !machine(n).running()) return;
  machine(n).Spawn(RunFlushAndCompact(node(n), compact, std::move(done)));
}

}  // namespace tholos::sim
