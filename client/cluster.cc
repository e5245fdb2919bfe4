#include "client/cluster.h"

#include <grpcpp/client_context.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <tuple>
#include <utility>

#include "base/real/real_clock.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "client/login.h"

namespace tholos::client {

namespace pb = ::tholos::v1;

namespace {

constexpr absl::Duration kIdleSweep = absl::Seconds(1);
// After a node was lost or the schema has changed: for what belongs together to have happened.
constexpr absl::Duration kLookSoon = absl::Milliseconds(50);

const base::Clock& OwnClock() {
  static const base::RealClock clock;
  return clock;
}

void SetDeadline(absl::Duration timeout, grpc::ClientContext* context) {
  context->set_deadline(std::chrono::system_clock::now() + absl::ToChronoMilliseconds(timeout));
}

std::string Explain(const std::string& address, const grpc::Status& status) {
  if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED)
    return base::StrCat(address, ": answers gRPC, but is no node of Tholos (or an older one)");
  if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED)
    return base::StrCat(address, ": no answer in time");
  return base::StrCat(address, ": ", WithTlsAdvice(status.error_message()));
}

// All contact points are asked at the same time; the first good answer counts.
class FirstLook {
 public:
  FirstLook(Channels& channels, ClusterClock& clock) : channels_(channels), clock_(clock) {}

  absl::StatusOr<Topology> Run(const std::vector<std::string>& contact_points,
                               absl::Duration timeout) {
    std::unique_lock lock(mutex_);
    open_ = contact_points.size();
    for (const std::string& address : contact_points) Ask(address, timeout);
    changed_.wait(lock, [this] { return open_ == 0 || found_.has_value(); });
    for (Question& question : questions_) question.context.TryCancel();
    // gRPC writes into the questions until the last one is answered.
    changed_.wait(lock, [this] { return open_ == 0; });
    if (found_.has_value()) return *std::move(found_);
    return absl::UnavailableError(base::StrCat("no contact point answered: ", reasons_));
  }
  // After Run has succeeded.
  const std::string& answered_by() const { return answered_by_; }

 private:
  struct Question {
    std::string address;
    std::shared_ptr<pb::Tholos::Stub> stub;
    grpc::ClientContext context;
    pb::TopologyRequest request;
    pb::Topology response;
  };

  void Ask(const std::string& address, absl::Duration timeout) {
    Question& question = questions_.emplace_back();
    question.address = address;
    question.stub = channels_.Open(address);
    SetDeadline(timeout, &question.context);
    question.stub->async()->GetTopology(
        &question.context, &question.request, &question.response,
        [this, &question](grpc::Status status) { Answer(question, status); });
  }

  void Answer(const Question& question, const grpc::Status& status) {
    std::lock_guard lock(mutex_);
    --open_;
    changed_.notify_all();
    if (found_.has_value()) return;
    std::string reason;
    if (status.ok()) {
      auto topology = Topology::From(question.response);
      if (topology.ok()) {
        clock_.Follow(question.response.time_micros(), asked_micros_);
        found_ = *std::move(topology);
        answered_by_ = question.address;
        return;
      }
      reason = base::StrCat(question.address, ": ", base::ToStd(topology.status().message()));
    } else {
      reason = Explain(question.address, status);
    }
    base::StrAppend(&reasons_, reasons_.empty() ? "" : "; ", reason);
  }

  Channels& channels_;
  ClusterClock& clock_;
  const int64_t asked_micros_ = clock_.OwnMicros();
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Question> questions_;
  size_t open_ = 0;
  std::optional<Topology> found_;
  std::string answered_by_;
  std::string reasons_;
};

}  // namespace

std::optional<size_t> Choose(const std::vector<Candidate>& candidates, uint64_t turn) {
  std::optional<size_t> best;
  const auto rank = [&](size_t i) {
    const Candidate& c = candidates[i];
    return std::tuple(!c.up, !c.local, c.contact, !c.replica, c.replica ? c.open : 0);
  };
  for (size_t n = 0; n < candidates.size(); ++n) {
    const size_t i = (turn + n) % candidates.size();
    if (candidates[i].usable && (!best.has_value() || rank(i) < rank(*best))) best = i;
  }
  return best;
}

struct Cluster::Look {
  std::string address;
  std::shared_ptr<pb::Tholos::Stub> stub;
  std::shared_ptr<Connection> unknown;
  int64_t asked_micros = 0;
  grpc::ClientContext context;
  pb::TopologyRequest request;
  pb::Topology response;
};

Cluster::Cluster(Options options, Timers& timers, Channels& channels)
    : options_(std::move(options)), timers_(timers), channels_(channels), clock_(OwnClock()) {}

absl::StatusOr<std::shared_ptr<Cluster>> Cluster::Connect(Options options, Timers& timers,
                                                          Channels& channels) {
  std::shared_ptr<Cluster> cluster(new Cluster(options, timers, channels));
  FirstLook first(channels, cluster->clock_);
  const base::MonotonicTime began = timers.Now();
  THOLOS_ASSIGN_OR_RETURN(Topology topology,
                          first.Run(options.contact_points, options.connect_timeout));
  cluster->connected_in_ = timers.Now() - began;
  const auto known = [&](const Node& node) { return node.datacenter == options.datacenter; };
  if (options.datacenter.empty()) {
    cluster->options_.datacenter = topology.datacenter();
  } else if (std::none_of(topology.nodes().begin(), topology.nodes().end(), known)) {
    return absl::InvalidArgumentError(
        base::StrCat("the cluster has no datacenter ", options.datacenter));
  }
  cluster->is_indirect_ =
      std::ranges::count(topology.nodes(), first.answered_by(), &Node::address) == 0;
  const std::string datacenter = topology.datacenter();
  cluster->Install(std::move(topology));
  const std::shared_ptr<const View> view = cluster->view();
  for (const auto& connection : view->connections)
    if (connection->address() == first.answered_by()) connection->NoteProbed(datacenter);
  cluster->ProbeUnknownAddresses();
  cluster->ScheduleLook(cluster->options_.topology_interval);
  cluster->ScheduleSweep();
  return cluster;
}

std::shared_ptr<const View> Cluster::view() const {
  base::MutexLock lock(&mutex_);
  return view_;
}

void Cluster::Install(Topology topology) {
  const std::shared_ptr<const View> old = view();
  channels_.SetCluster(topology.cluster_id());
  auto next = std::make_shared<View>();
  std::vector<std::string> addresses;
  for (const Node& node : topology.nodes()) addresses.push_back(node.address);
  for (const std::string& address : options_.contact_points)
    if (is_indirect_ && std::ranges::count(addresses, address) == 0) addresses.push_back(address);
  for (const std::string& address : addresses) {
    std::shared_ptr<Connection> connection;
    for (size_t i = 0; old != nullptr && i < old->connections.size(); ++i) {
      if (old->connections[i]->address() == address) connection = old->connections[i];
    }
    if (connection == nullptr) {
      auto route = std::make_shared<Route>(address, channels_, options_.connect_timeout);
      route->NoteConnecting(connected_in_);
      connection = std::make_shared<Connection>(std::move(route), [weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->LookSoon();
      });
      if (is_indirect_ && old != nullptr) LookSoon();
    }
    next->connections.push_back(std::move(connection));
  }
  next->topology = std::move(topology);
  base::MutexLock lock(&mutex_);
  std::erase_if(retired_, [](const auto& connection) { return connection->open() == 0; });
  for (size_t i = 0; old != nullptr && i < old->connections.size(); ++i) {
    const auto& connection = old->connections[i];
    if (std::find(next->connections.begin(), next->connections.end(), connection) ==
        next->connections.end())
      retired_.push_back(connection);
  }
  view_ = std::move(next);
}

std::vector<std::shared_ptr<Connection>> Cluster::AllConnections() const {
  base::MutexLock lock(&mutex_);
  std::vector<std::shared_ptr<Connection>> all = view_->connections;
  all.insert(all.end(), retired_.begin(), retired_.end());
  return all;
}

std::optional<Cluster::Target> Cluster::Pick(
    std::string_view keyspace, std::optional<data::Token> token,
    const std::vector<std::shared_ptr<Connection>>& tried) {
  const std::shared_ptr<const View> view = this->view();
  const base::MonotonicTime now = timers_.Now();
  std::vector<Candidate> candidates(view->connections.size());
  const std::vector<Node>& nodes = view->topology.nodes();
  for (size_t i = 0; i < candidates.size(); ++i) {
    const auto& connection = view->connections[i];
    const std::optional<std::string> probed =
        is_indirect_ ? connection->probed_datacenter() : std::nullopt;
    if (is_indirect_ && !probed.has_value()) continue;
    const bool contact = i >= nodes.size();
    const std::string& where = probed.has_value() ? *probed : nodes[i].datacenter;
    candidates[i] = {.usable = connection->available(now) &&
                               std::find(tried.begin(), tried.end(), connection) == tried.end(),
                     .up = (contact || nodes[i].up) && !connection->is_silent(),
                     .local = where == options_.datacenter,
                     .open = connection->open(),
                     .contact = contact};
  }
  if (token.has_value()) {
    for (const uint32_t i : view->topology.ReplicasOf(keyspace, *token))
      candidates[i].replica = true;
  }
  const uint64_t turn = turn_.fetch_add(1, std::memory_order_relaxed);
  while (const auto chosen = Choose(candidates, turn)) {
    auto session = view->connections[*chosen]->UseSession(now, token);
    if (session != nullptr)
      return Target{view->connections[*chosen], std::move(session), candidates[*chosen].replica};
    candidates[*chosen].usable = false;
  }
  return std::nullopt;
}

absl::Status Cluster::NobodyLeft() const {
  const std::shared_ptr<const View> view = this->view();
  std::string reasons;
  for (const auto& connection : view->connections) {
    const absl::Status why = connection->last_end();
    base::StrAppend(&reasons, reasons.empty() ? "" : "; ",
                    why.ok()
                        ? base::StrCat(connection->address(),
                                       is_indirect_ && !connection->probed_datacenter().has_value()
                                           ? ": has never responded"
                                           : ": in use")
                        : std::string(why.message()));
  }
  return absl::UnavailableError(base::StrCat("no node can be reached: ", reasons));
}

void Cluster::Sweep(base::MonotonicTime now) {
  for (const auto& connection : AllConnections()) {
    if (connection->Sweep(now)) LookAt(connection->address(), nullptr, connection);
  }
}

// While calls are open, the client sweeps more often.
void Cluster::ScheduleSweep() {
  timers_.At(timers_.Now() + kIdleSweep, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->Sweep(self->timers_.Now());
    self->channels_.Bury();
    self->ScheduleSweep();
  });
}

void Cluster::LookSoon() {
  {
    base::MutexLock lock(&mutex_);
    if (std::exchange(soon_, true)) return;
  }
  timers_.At(timers_.Now() + kLookSoon, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->StartLook();
  });
}

void Cluster::ScheduleLook(absl::Duration in) {
  timers_.At(timers_.Now() + in, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->StartLook();
    self->ScheduleLook(self->options_.topology_interval);
  });
}

void Cluster::StartLook() {
  {
    base::MutexLock lock(&mutex_);
    soon_ = false;
  }
  auto target = Pick({}, std::nullopt, {});
  if (target.has_value()) LookAt(target->connection->address(), target->connection->stub());
  ProbeUnknownAddresses();
  channels_.Bury();
  if (!look_failed_.exchange(false) && target.has_value()) return;
  for (const std::string& address : options_.contact_points) LookAt(address, nullptr);
}

void Cluster::ProbeUnknownAddresses() {
  if (!is_indirect_) return;
  const std::shared_ptr<const View> view = this->view();
  for (const auto& connection : view->connections)
    if (!connection->probed_datacenter().has_value())
      LookAt(connection->address(), nullptr, connection);
}

void Cluster::LookAt(const std::string& address, std::shared_ptr<pb::Tholos::Stub> stub,
                     std::shared_ptr<Connection> unknown) {
  std::lock_guard lock(looks_mutex_);
  const std::pair key(address, unknown != nullptr);
  if (closed_ || looks_.contains(key)) return;
  auto* look = new Look{address, stub == nullptr ? channels_.Open(address) : std::move(stub),
                        std::move(unknown), clock_.OwnMicros()};
  looks_[key] = look;
  SetDeadline(options_.connect_timeout, &look->context);
  if (look->unknown == nullptr) look->request.set_known_version(view()->topology.version());
  look->stub->async()->GetTopology(
      &look->context, &look->request, &look->response,
      [self = shared_from_this(), look](grpc::Status status) { self->EndLook(look, status); });
}

void Cluster::EndLook(Look* look, const grpc::Status& status) {
  if (status.ok() && look->unknown != nullptr) {
    const auto topology = Topology::From(look->response);
    if (topology.ok() && topology->IsOfSameCluster(view()->topology))
      look->unknown->NoteProbed(topology->datacenter());
  } else if (status.ok() && look->response.version() != look->request.known_version()) {
    const std::lock_guard one_at_a_time(looks_mutex_);
    auto topology = Topology::From(look->response);
    if (topology.ok() && topology->IsOfSameCluster(view()->topology)) {
      Install(*std::move(topology));
    } else {
      look_failed_ = true;
    }
  }
  // A node of another cluster has another version.
  if (status.ok() && look->response.version() == view()->topology.version())
    clock_.Follow(look->response.time_micros(), look->asked_micros);
  if (look->unknown == nullptr &&
      (status.error_code() == grpc::DEADLINE_EXCEEDED || status.error_code() == grpc::UNAVAILABLE))
    look_failed_ = true;
  {
    std::lock_guard lock(looks_mutex_);
    looks_.erase({look->address, look->unknown != nullptr});
    looks_changed_.notify_all();
  }
  delete look;
}

void Cluster::Close() {
  {
    std::unique_lock lock(looks_mutex_);
    closed_ = true;
    for (const auto& [key, look] : looks_) look->context.TryCancel();
    looks_changed_.wait(lock, [this] { return looks_.empty(); });
  }
  for (const auto& connection : AllConnections()) connection->Close();
  base::MutexLock lock(&mutex_);
  view_ = std::make_shared<const View>();
  retired_.clear();
}

}  // namespace tholos::client
