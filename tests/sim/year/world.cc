#include "tests/sim/year/world.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "absl/algorithm/container.h"
#include "backup/encrypted_store.h"
#include "base/async/scope.h"
#include "base/errors.h"
#include "base/strings.h"
#include "cluster/metadata_log.h"
#include "cluster/ring_mover.h"
#include "cql/rows.h"
#include "node/grpc/runtime_settings.h"
#include "node/node_options.h"
#include "tests/sim/world/ring_operator.h"

namespace tholos::sim::year {
namespace {

using coordinator::ConsistencyLevel;

static_assert(kNewYear == base::sim::SimClock::kEpochWallMicros);
constexpr absl::Duration kPoll = absl::Milliseconds(50);
constexpr int kSpareMachines = 4;

cql::QueryOptions QueryOptionsOf(const Request& request, const SendOptions& send) {
  constexpr ConsistencyLevel kLevels[] = {
      ConsistencyLevel::kAny,         ConsistencyLevel::kOne,        ConsistencyLevel::kLocalQuorum,
      ConsistencyLevel::kQuorum,      ConsistencyLevel::kEachQuorum, ConsistencyLevel::kAll,
      ConsistencyLevel::kLocalSerial, ConsistencyLevel::kSerial};
  cql::QueryOptions options;
  options.consistency = kLevels[static_cast<size_t>(request.level)];
  if (request.level >= Level::kLocalSerial && !request.text.starts_with("SELECT")) {
    options.serial_consistency = options.consistency;
    options.consistency = request.level == Level::kSerial ? ConsistencyLevel::kQuorum
                                                          : ConsistencyLevel::kLocalQuorum;
  }
  options.timestamp = send.timestamp;
  options.request_id = send.request_id;
  options.page_size = send.page_size;
  return options;
}

// The manual promises of UNAVAILABLE and OVERLOADED that nothing was applied.
Result ResultOf(const absl::Status& status) {
  if (status.ok()) return Result::kDone;
  const auto error = base::GetRequestError(status);
  const bool overloaded = error.has_value() && error->kind == base::RequestErrorKind::kOverloaded;
  return overloaded || absl::IsUnavailable(status) ? Result::kNotApplied : Result::kUnknown;
}

bool IsUnconfirmed(const std::string& warning) {
  return warning.find("the cluster has not confirmed") != std::string::npos;
}

Features PlanFeatures(const RunOptions& options, Planner& planner) {
  Features features(options.seed, options.with, options.without);
  for (const FeatureInfo& info : AllFeatures())
    features.Set(info.feature, planner.HasFeature(info.name, features.Has(info.feature)));
  return features;
}

Task<void> RunCommand(node::Node* node, World::Command command, base::Loop* driver,
                      std::shared_ptr<base::Completion<absl::Status>> completion) {
  absl::Status status = co_await command(*node);
  driver->Post([completion, status] { completion->Set(status); });
}

// A simulated node has no process, whose log would have levels.
class NoProcessLog final : public node::ProcessLog {
 public:
  void Write(base::Severity /*severity*/, std::string_view /*part*/,
             std::string_view /*line*/) override {}
  absl::Status SetLevel(std::string_view /*part*/, std::string_view /*level*/) override {
    return absl::OkStatus();
  }
  void ResetLevels() override {}
  std::map<std::string, std::string> Levels() const override {
    return {{std::string(kRoot), "info"}};
  }
};

}  // namespace

World::World(const RunOptions& options, Coverage* coverage)
    : planner_(options.seed, options.replay, options.on_step),
      features_(PlanFeatures(options, planner_)),
      faults_(options.faults),
      print_history_(options.print_history),
      coverage_(coverage),
      stores_(options.seed),
      cluster_(MakeClusterOptions(options)),
      links_(cluster_.network(), cluster_.simulation().TimingStream("links")),
      driver_(cluster_.simulation().AddNode("driver", {.shards = 1, .background_loops = 1})),
      requests_open_(static_cast<size_t>(cluster_.size())),
      closed_incarnations_(static_cast<size_t>(cluster_.size())) {
  if (Has(Feature::kEncryption)) {
    keyring_ = std::make_shared<encryption::Keyring>();
    AddMasterKey();
  }
  if (options.print_trace) {
    cluster_.simulation().trace().set_sink([](std::string_view line) {
      std::printf("%.*s\n", static_cast<int>(line.size()), line.data());
    });
  }
}

void World::AddMasterKey() {
  master_keys_.emplace_back(encryption::kKeyBytes, static_cast<char>(master_keys_.size() + 1));
  keyring_->Set(master_keys_);
}

std::unique_ptr<backup::Store> World::OpenStore() {
  static const std::atomic<bool> never = false;
  if (keyring_ == nullptr) return stores_.Open();
  if (stores_of_tool_ == nullptr)
    stores_of_tool_ =
        std::make_unique<backup::EncryptedStores>(stores_, driver_.random(), *keyring_);
  return *stores_of_tool_->Open("", never);
}

// One datacenter has three to five nodes. Two have three and two or three.
ClusterOptions World::MakeClusterOptions(const RunOptions& options) {
  const bool two = Has(Feature::kTwoDatacenters);
  const auto first = static_cast<int>(two ? Pick<int>({5, 5, 6}) : Pick<int>({3, 4, 4, 5, 5}));
  std::vector<Place> places;
  for (int n = 0; n < first + kSpareMachines; ++n) {
    const bool second = two && (n < first ? n >= 3 : n % 2 == 0);
    places.push_back(
        {second ? "dc2" : "dc1", Has(Feature::kRacks) ? base::StrCat("rack", n % 3) : "rack"});
  }
  const auto hints_window =
      Pick<absl::Duration>({absl::Minutes(1), absl::Hours(3), absl::Hours(720)});
  const bool encrypts_late = Has(Feature::kLateEncryption) && !Has(Feature::kBackups);
  return {.seed = options.seed,
          .places = std::move(places),
          .first = first,
          .shards = Chance(0.3) ? 2 : 1,
          .faults = options.faults,
          .configure =
              [this, hints_window, encrypts_late](int n, node::NodeOptions& node) {
                node.coordinator.hints.age_max = hints_window;
                node.clock_skew_max = node::NodeOptions().clock_skew_max;
                // The timeline must know of every ring change, so the operator balances the ring.
                node.balance_after = absl::InfiniteDuration();
                node.repair.interval = havoc_ || Has(Feature::kScheduledRepair)
                                           ? node::NodeOptions().repair.interval
                                           : absl::InfiniteDuration();
                // No request of this workload has a longer timeout.
                node.repair.request_time_max = absl::Seconds(5);
                node.replace_forced = (replace_forced_ & Only(n)) != 0;
                node.coordinator.hints.stores = hints_;
                if (has_old_release_) node.known_format_level = cluster::kFormatLevel - 1;
                node.on_fatal_error = [this, n](const absl::Status& why) {
                  Note(base::StrCat("n", n, " stops for good: ", why.message().substr(0, 80)));
                  if (!havoc_) Violation(why.ToString());
                  cluster_.simulation().After(absl::ZeroDuration(), "halt",
                                              [this, n] { cluster_.Retire(n); });
                };
                if (Has(Feature::kWeights)) node.weight = uint32_t{500} << (n % 3);
                // In some seeds a machine gets the key only when it restarts.
                if (!encrypts_late || cluster_.machine(n).incarnation() > 1)
                  node.keyring = keyring_;
                AttachSettings(n, node);
                if (!Has(Feature::kBackups)) return;
                node.backup = {.stores = &stores_,
                               .free_bytes_min = 1,
                               .patience = absl::Seconds(100),
                               .piece_bytes = 16 << 10,
                               .part_bytes = 2 << 10};
              },
          .prepared = Has(Feature::kPrepared) ? &prepared_ : nullptr,
          .schedule = options.schedule(),
          .disk_bytes = uint64_t{Has(Feature::kSmallDisks)   ? 4u
                                 : Has(Feature::kLargeDisks) ? 16u
                                                             : 8u}
                        << 20,
          .planner = &planner_};
}

void World::AttachSettings(int n, node::NodeOptions& options) {
  static NoProcessLog log;
  const auto settings = std::make_shared<node::RuntimeSettings>(node::Config{options}, log);
  settings_[n] = settings;
  options.take_stored_settings = [settings](node::Node& node) {
    return settings->TakeStored(node);
  };
}

RunReport World::Run(Task<void> script) {
  base::sim::Simulation& simulation = cluster_.simulation();
  if (print_history_) std::printf("features: %s\n", features_.ToString().c_str());
  driver_.Boot();
  driver_.Spawn(RunScript(std::move(script)));
  simulation.RunUntil([this] { return over_; }, absl::Hours(24 * 3650));
  if (!over_) Violation("the script did not end");
  driver_.Kill();
  if (coverage_ != nullptr) coverage_->prepared = prepared_;
  report_.trace_hash = simulation.trace().hash();
  report_.steps = simulation.steps();
  report_.plan = planner_.steps();
  report_.virtual_seconds = static_cast<double>(simulation.now().nanos) * 1e-9;
  return report_;
}

Task<void> World::RunScript(Task<void> script) {
  co_await std::move(script);
  over_ = true;
}

std::vector<int> World::Shuffled(std::vector<int> nodes, base::RandomStream& random) {
  for (size_t i = nodes.size(); i > 1; --i) std::swap(nodes[i - 1], nodes[random.Below(i)]);
  return nodes;
}

void World::Note(const std::string& what) {
  story_.push_back(base::StrCat(TimeText(now()), " ", what));
  planner_.Note(story_.back());
  cluster_.simulation().trace().Fold(cluster_.simulation().now(), "driver", what);
  if (print_history_) std::printf("%s\n", story_.back().c_str());
}

void World::NoteCommand(const std::string& name) {
  if (coverage_ == nullptr) return;
  coverage_->commands.insert(name);
  over_ = over_ || name == coverage_->last_command;
}

void World::Violation(const std::string& what) {
  constexpr size_t kStoryLines = 30;
  if (std::exchange(over_, true)) return;
  std::string text = base::StrCat(what, "\n  features: ", features_.ToString(), "\n  story:");
  for (size_t i = story_.size() - std::min(story_.size(), kStoryLines); i < story_.size(); ++i)
    base::StrAppend(&text, "\n    ", story_[i]);
  report_.violations.push_back(std::move(text));
}

std::string World::DescribeCluster() {
  constexpr size_t kLogLines = 3;
  const cluster::Metadata::Ptr now = Metadata();
  std::string text = base::StrCat("\n    epoch ", now->epoch, ", ", now->members.size(),
                                  " members, ", now->turns.size(), " wait for their turn");
  if (now->ring_change.has_value()) {
    base::StrAppend(&text, "; ", now->ring_change->what,
                    now->ring_change->switched ? " (switched)" : "");
  }
  for (const int n : cluster_.InUse()) {
    base::StrAppend(&text, "\n    n", n,
                    cluster_.serving(n) ? base::StrCat(" is at epoch ", EpochOf(n))
                                        : std::string(" does not serve"));
    std::vector<std::string> lines;
    for (const std::string& line : cluster_.machine(n).log().lines())
      if (line.starts_with('E') || line.find(" ring:") == 1) lines.push_back(line);
    for (size_t i = lines.size() - std::min(lines.size(), kLogLines); i < lines.size(); ++i)
      base::StrAppend(&text, "\n      ", lines[i]);
  }
  if (!cluster_.errors().empty()) base::StrAppend(&text, "\n    ", cluster_.errors().back());
  return text;
}

void World::Spawn(Task<void> task) { driver_.Spawn(std::move(task)); }

Task<void> World::Insist(std::string what, std::function<Task<absl::Status>()> attempt,
                         absl::Duration pause) {
  const Micros limit = now() + absl::ToInt64Microseconds(kLivenessMax);
  while (true) {
    const absl::Status status = co_await attempt();
    if (status.ok()) co_return;
    if (now() > limit) {
      Violation(base::StrCat(what, " did not succeed within ", absl::FormatDuration(kLivenessMax),
                             ": ", status.ToString(absl::StatusToStringMode::kWithNoExtraData),
                             DescribeCluster()));
    }
    co_await base::SleepFor(pause);
  }
}

Task<bool> World::Within(absl::Duration time, std::function<bool()> condition) {
  const Micros limit = now() + absl::ToInt64Microseconds(time);
  while (!condition()) {
    if (now() > limit) co_return false;
    co_await base::SleepFor(kPoll);
  }
  co_return true;
}

Task<void> World::Await(std::string what, std::function<bool()> condition) {
  if (co_await Within(kLivenessMax, std::move(condition))) co_return;
  Violation(base::StrCat(what, " did not happen within ", absl::FormatDuration(kLivenessMax),
                         DescribeCluster()));
  co_await base::SleepFor(kPoll);
}

void World::StartClient(std::function<Task<void>()> step, absl::Duration pause_max) {
  Spawn(RunClient(std::move(step), pause_max));
}

Task<void> World::RunClient(std::function<Task<void>()> step, absl::Duration pause_max) {
  base::RandomStream pauses(random().Next());
  while (true) {
    co_await base::SleepFor(pause_max * pauses.Unit() + absl::Milliseconds(1));
    while (!clients_run_.is_set()) co_await clients_run_.Wait();
    ++clients_busy_;
    co_await step();
    --clients_busy_;
  }
}

Task<void> World::PauseClients() {
  clients_run_.Reset();
  co_await Await("the end of all requests", [this] { return clients_busy_ == 0; });
}

bool World::IsOpen(int n) {
  base::sim::SimNode& machine = cluster_.machine(n);
  return cluster_.serving(n) && machine.running() &&
         closed_incarnations_[static_cast<size_t>(n)] != machine.incarnation();
}

std::vector<int> World::Serving() {
  std::vector<int> nodes = cluster_.InUse();
  std::erase_if(nodes, [this](int n) { return !IsOpen(n) || cluster_.machine(n).frozen(); });
  return nodes;
}

int World::AnyNode(Actor actor) {
  const std::vector<int> nodes = Serving();
  return Pick(nodes.empty() ? cluster_.InUse() : nodes, actor);
}

Task<void> World::CloseToClients(int n) {
  closed_incarnations_[static_cast<size_t>(n)] = cluster_.machine(n).incarnation();
  co_await Await("the end of a node's requests",
                 [this, n] { return requests_open_[static_cast<size_t>(n)] == 0; });
}

cluster::Metadata::Ptr World::Metadata() { return NewestMetadata(cluster_); }

std::optional<ring::NodeId> World::IdOf(int n) { return MemberOf(*Metadata(), n); }

uint64_t World::EpochOf(int n) {
  return cluster_.serving(n) ? cluster_.node(n)->cluster()->epoch() : 0;
}

std::vector<int> World::ReplicasOf(int64_t partition) {
  std::vector<int> machines;
  const std::vector<int> serving = Serving();
  if (serving.empty()) return machines;
  const ring::ClusterState::Ptr state = cluster_.node(serving.front())->cluster();
  const auto replicas = state->ReplicasOf(kKeyspace, data::TokenOf(data::EncodeBigint(partition)));
  if (!replicas.ok()) return machines;
  for (const int n : cluster_.InUse()) {
    if (cluster_.serving(n) && absl::c_linear_search(*replicas, cluster_.node(n)->id()))
      machines.push_back(n);
  }
  return machines;
}

bool World::AtRest() {
  if (!cluster_.AllUp()) return false;
  const cluster::Metadata::Ptr now = Metadata();
  return !now->ring_change.has_value() && now->turns.empty() &&
         std::ranges::all_of(cluster_.InUse(), [&](int n) {
           return cluster_.machine(n).running() && EpochOf(n) == now->epoch &&
                  !cluster_.node(n)->liveness().avoids_itself();
         });
}

RequestPtr World::NewRequest(int n, Level level, std::string text) {
  return std::make_shared<Request>(Request{.text = std::move(text),
                                           .node = n,
                                           .datacenter = cluster_.datacenter(n),
                                           .level = level,
                                           .epoch = EpochOf(n),
                                           .began = now()});
}

Task<World::Page> World::SendPage(int n, std::string text, cql::QueryOptions options,
                                  absl::Duration timeout) {
  if (!IsOpen(n)) co_return Page{absl::UnavailableError("the node does not serve")};
  const auto completion = std::make_shared<base::Completion<Page>>();
  base::Loop* const driver = &base::Loop::Current();
  ++requests_open_[static_cast<size_t>(n)];
  cluster_.Query(n, std::move(text), std::move(options), timeout,
                 [this, n, driver, completion](absl::StatusOr<cql::QueryResult> result) {
                   driver->Post([completion, page = Page{std::move(result), EpochOf(n)}]() mutable {
                     completion->Set(std::move(page));
                   });
                 });
  Page page = co_await completion->Wait();
  --requests_open_[static_cast<size_t>(n)];
  co_return page;
}

Task<Answer> World::Send(RequestPtr request, SendOptions options) {
  const bool in_doubt = request->result == Result::kUnknown;
  request->result = Result::kPending;
  request->ended = kNever;
  request->epoch = std::min(request->epoch, EpochOf(request->node));
  cql::QueryOptions query = QueryOptionsOf(*request, options);
  Answer answer;
  do {
    const Page page = co_await SendPage(request->node, request->text, query, options.timeout);
    answer.status = page.result.status();
    answer.epoch = page.epoch;
    // A node that cannot reach the metadata log answers IF NOT EXISTS from its own schema, and warns.
    if (page.result.ok() && absl::c_any_of(page.result->warnings, IsUnconfirmed))
      answer.status = absl::DeadlineExceededError(page.result->warnings.front());
    const auto* rows =
        page.result.ok() ? std::get_if<cql::RowsResult>(&page.result->result) : nullptr;
    if (rows == nullptr) break;
    ++answer.pages;
    answer.columns.clear();
    for (const cql::ResultColumn& column : *rows->columns) answer.columns.push_back(column.name);
    for (auto& row : cql::DecodeRows(*rows)) answer.rows.push_back(std::move(row));
    query.paging_state = rows->paging_state;
  } while (!query.paging_state.empty());
  request->ended = now();
  request->result = ResultOf(answer.status);
  if (in_doubt && request->result == Result::kNotApplied) request->result = Result::kUnknown;
  request->answer = std::string(answer.status.message().substr(0, 120));
  if (print_history_) std::printf("  %s\n", request->ToString().c_str());
  if (coverage_ != nullptr && answer.status.ok()) coverage_->statements.insert(request->text);
  const auto error = base::GetRequestError(answer.status);
  if (error.has_value() && error->kind == base::RequestErrorKind::kSyntax)
    Violation("a valid statement was refused: " + request->ToString());
  co_return answer;
}

Task<Answer> World::Execute(std::string text) {
  Answer answer;
  const auto attempt = [&]() -> Task<absl::Status> {
    answer = co_await Send(NewRequest(AnyNode(), Level::kQuorum, text));
    co_return answer.status;
  };
  co_await Insist(text, attempt);
  co_return answer;
}

Task<absl::Status> World::Call(int n, Command command) {
  if (!IsOpen(n)) co_return absl::UnavailableError("the node does not serve");
  base::sim::SimNode& machine = cluster_.machine(n);
  const uint64_t incarnation = machine.incarnation();
  const auto completion = std::make_shared<base::Completion<absl::Status>>();
  machine.Spawn(
      RunCommand(cluster_.node(n), std::move(command), &base::Loop::Current(), completion));
  ++requests_open_[static_cast<size_t>(n)];
  std::optional<absl::Status> status;
  const Micros limit = now() + absl::ToInt64Microseconds(kLivenessMax);
  while (!status.has_value() && machine.running() && machine.incarnation() == incarnation) {
    if (now() > limit)
      Violation(base::StrCat("n", n, " does not answer a command", DescribeCluster()));
    status = co_await completion->WaitUntil(driver_.clock().Now() + 4 * kPoll);
  }
  --requests_open_[static_cast<size_t>(n)];
  co_return status.value_or(absl::UnavailableError("the node died before it answered"));
}

}  // namespace tholos::sim::year
