#include "node/serve.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <optional>

#include "absl/strings/str_join.h"
#include "backup/s3/key_servers.h"
#include "backup/s3/real_stores.h"
#include "base/annotate.h"
#include "base/real/block_on.h"
#include "base/real/outside_files.h"
#include "base/real/real_clock.h"
#include "base/real/real_executor.h"
#include "base/real/real_file_system.h"
#include "base/real/real_random.h"
#include "base/release.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/password_authenticator.h"
#include "node/audit_file.h"
#include "node/cgroup.h"
#include "node/descriptors.h"
#include "node/door_options.h"
#include "node/driver_door.h"
#include "node/first_superuser.h"
#include "node/grpc/relayed_calls.h"
#include "node/grpc/runtime_settings.h"
#include "node/grpc/server.h"
#include "node/health/health.h"
#include "node/http/console.h"
#include "node/http/pages.h"
#include "node/http/server.h"
#include "node/monitor/host_facts.h"
#include "node/next_start.h"
#include "node/node.h"
#include "node/node_options.h"
#include "node/process_stats.h"
#include "node/pulse.h"
#include "node/seeded_faults.h"
#include "node/self_restart.h"
#include "node/service_manager.h"
#include "node/shard_usage.h"
#include "node/signals.h"
#include "node/withdrawal.h"
#include "rpc/dns.h"
#include "rpc/grpc_transport.h"

namespace tholos::node {
namespace {

NodeOptions ToNodeOptions(const Config& config) {
  NodeOptions options(config);
  options.release = base::Release();
  options.may_start_fresh = true;
  options.on_left = [] { (void)kill(getpid(), SIGTERM); };
  options.engine.memtable_bytes_max = config.memtable_memory;
  options.engine.cache_bytes_max = config.cache_memory;
  options.engine.memory_shared = config.memory_shared;
  options.engine.open_sstables_max = DescriptorsForSSTables();
  options.read_bytes_max = config.memory / 8;
  options.request_memory_max = config.memory / 3;
  options.keeps_reserve_file = true;
  options.access = config.access();
  options.permissions_by_default = HasPermissionsByDefault(config);
  options.faults = SeededFaults();
  return options;
}

// The doors of the process that servers use.
struct Doors {
  base::RealClock& clock;
  base::Random& random;
  base::Executor& executor;
  base::Metrics& metrics;
  base::Log& log;
  cql::AuditLog* audit;  // null: none
};

std::unique_ptr<cql::auth::Authenticator> MakeAuthenticator(const Config& config,
                                                            const Doors& doors, Node& node) {
  if (config.authenticator == "allow_all") return cql::auth::AllowAll();
  return std::make_unique<cql::auth::PasswordAuthenticator>(cql::auth::PasswordAuthenticator::Deps{
      doors.clock, doors.executor, doors.random, node.roles(), doors.audit});
}

// Drivers wait for the first superuser. gRPC clients do not, so that the socket works without one.
absl::StatusOr<std::unique_ptr<cql::auth::Authenticator>> AuthenticatorOfDrivers(
    const Config& config, const Doors& doors, Node& node) {
  if (config.authenticator == "password")
    THOLOS_RETURN_IF_ERROR(EnsureSuperuser(
        config, {doors.clock, doors.random, doors.executor, doors.log, node.roles()}));
  return MakeAuthenticator(config, doors, node);
}

// Returns the settings that would keep strangers out of a node that others reach.
std::vector<std::string> OpenToOthers(const Config& config, base::Log& log) {
  if (IsLoopback(config.listen)) return {};
  std::vector<std::string> open = WhatIsOpen(config);
  if (!open.empty()) {
    log.Warning("node", base::StrCat("open_network: true: whoever reaches ", config.listen,
                                     " has access. To secure it, set ", absl::StrJoin(open, ", "),
                                     " (docs/guides/security.md)"));
  }
  return open;
}

void WarnOfInternodePort(const Config& config, base::Log& log) {
  if (config.authenticator != "password" || config.tls_mode(config.internode_tls) == "required") {
    return;
  }
  log.Warning("node", base::StrCat(
                          "passwords do not protect the internode port: whoever reaches ",
                          config.internode().ToString(),
                          " can act as a node, and read and change all data and roles. Set "
                          "`certificates` with `internode_tls: required` on all nodes, or let only "
                          "nodes reach that port (docs/guides/security.md)"));
}

absl::StatusOr<std::unique_ptr<AuditFile>> OpenAudit(const Config& config,
                                                     const AuditFile::Deps& deps) {
  if (config.audit_log.empty()) return nullptr;
  const std::string path = config.audit_log.starts_with('/')
                               ? config.audit_log
                               : base::StrCat(config.data_directory, "/", config.audit_log);
  // The node makes it later.
  THOLOS_RETURN_IF_ERROR(base::BlockOn(deps.loop, deps.fs.MakeDirectories(config.data_directory)));
  return AuditFile::Open(
      {path, config.audit_log_size, config.audit_log_files, config.audit_statements}, deps);
}

// Who is told how the node does.
struct Watchers {
  const ServiceManager& manager;
  http::Pages& pages;
  Withdrawal::Deps withdrawal;
  const std::atomic<Restart>& wanted;  // by whoever has sent kRestartSignal
  Restart* restart;
};

// Null where no port was asked for and the usual one is taken, or none is wanted.
absl::StatusOr<std::unique_ptr<http::Server>> OpenHttp(const Config& config,
                                                       const base::Clock& clock, base::Log& log,
                                                       http::Pages& pages, http::Console& console) {
  if (config.http().port == 0) return nullptr;
  auto server = http::Server::Start(
      config.http(), clock, [&pages](std::string_view path) { return pages.Make(path); },
      config.console ? console.route() : http::ConsoleRoute());
  if (server.ok() || config.sources.contains("http_port")) return server;
  log.Warning("node", base::StrCat(server.status().message(), "; continuing without (http_port)"));
  return nullptr;
}

// Serves Cassandra's drivers until a signal comes.
absl::Status ServeDrivers(const Config& config, const Doors& doors, DriverDoor& drivers,
                          const Watchers& watchers) {
  THOLOS_RETURN_IF_ERROR(drivers.Open());
  watchers.pages.SetDrivers(&drivers);
  watchers.manager.Tell(
      base::StrCat("READY=1\nSTATUS=Serving clients on ", config.native().ToString()));
  doors.log.Info(
      "node",
      base::StrCat("ready: drivers on ", config.native().ToString(), ", gRPC clients on ",
                   config.client().ToString(), ", nodes on ", config.internode().ToString(), ", ",
                   doors.executor.shard_count(), " shards, data in ", config.data_directory));
  const Withdrawal withdrawal(watchers.withdrawal);
  const int number = WaitForSignal();
  const bool restarts = number == kRestartSignal;
  if (restarts) *watchers.restart = watchers.wanted;
  watchers.pages.SetDrivers(nullptr, "stopping");
  watchers.manager.Tell(restarts ? "STATUS=Restarting" : "STOPPING=1\nSTATUS=Stopping");
  const std::string stopping =
      base::StrCat("stopping (", number == SIGTERM ? "SIGTERM" : "SIGINT", ")");
  doors.log.Info("node", restarts ? "restarting" : stopping);
  EndOnNextSignal();
  drivers.ShutForGood();
  return absl::OkStatus();
}

base::Task<bool> HasIoRing() { co_return base::RealLoop::CurrentOrNull()->ring() != nullptr; }

std::unique_ptr<base::RealExecutor> StartExecutor(const Config& config, const base::Clock& clock,
                                                  base::Log& log) {
  RaiseDescriptorLimit();
  const int cores = UsableCores();
  auto executor = base::RealExecutor::Start(
      {.shards = config.shards > 0 ? config.shards : cores, .background = std::max(1, cores / 2)},
      clock);
  if (!base::BlockOn(executor->shard(0), HasIoRing())) {
    log.Info("node",
             "io_uring is not available, as in Docker by default or before Linux 5.13: using epoll "
             "and threads for disk I/O");
  }
  return executor;
}

// A key server or a file can hang. The calls copy what they use, because they may outlast the node.
template <typename Call>
auto RunOutside(const std::atomic<bool>* stopping, Call call) -> base::Task<decltype(call())> {
  using Result = decltype(call());
  THOLOS_CO_ASSIGN_OR_RETURN(const auto calls,
                             base::OutsideCalls::To("a settings file, key file or key server"));
  auto task = [call = std::move(call)] { return base::Task<Result>::Ready(call()); };
  co_return co_await calls->template Run<Result>(std::move(task), {.stop = stopping});
}

base::Task<uint64_t> HashStartInputs(std::vector<std::string> files,
                                     const std::atomic<bool>* stopping) {
  auto hash = [files = std::move(files)]() -> absl::StatusOr<uint64_t> {
    return HashOfFiles(files);
  };
  // The change makes the node rehearse its start, which reports the error.
  co_return (co_await RunOutside(stopping, std::move(hash))).value_or(0);
}

// A pipe cannot be read again.
bool CanReadSettingsAgain(const Arguments& arguments) {
  std::error_code ignored;
  return !std::filesystem::is_other(arguments.config_file, ignored);
}

// The arguments outlive the node.
void FollowFilesOfStart(const Arguments& arguments, const Config& config,
                        const std::atomic<bool>* stopping, NodeOptions* options) {
  options->reload_keys = [&config, stopping, keyring = options->keyring] {
    return RunOutside(stopping, [path = config.master_key, keyring] {
      return backup::LoadKeyFile(path, keyring.get());
    });
  };
  options->hash_start_inputs = [&arguments, &config, stopping] {
    return HashStartInputs({arguments.config_file, config.master_key}, stopping);
  };
  const bool rereads = CanReadSettingsAgain(arguments);
  options->rehearse_start = [&arguments, &config, stopping, rereads] {
    return RunOutside(stopping, [arguments, config, rereads] {
      return RehearseStart(config, rereads ? ReadConfig(arguments) : config);
    });
  };
}

}  // namespace

absl::Status Serve(const Config& config, const Arguments& arguments, ProcessLog& log,
                   Restart* restart) {
  std::shared_ptr<encryption::Keyring> keyring;
  if (!config.master_key.empty()) {
    keyring = std::make_shared<encryption::Keyring>();
    THOLOS_RETURN_IF_ERROR(
        base::Annotated("master_key", backup::LoadKeyFile(config.master_key, keyring.get())));
  }
  base::RealClock clock;
  base::RealRandom random;
  base::Metrics metrics;
  auto executor = StartExecutor(config, clock, log);
  const ServiceManager manager;
  manager.Tell("STATUS=Starting");
  ProcessMetrics process_metrics(metrics, config.data_directory, base::Release(),
                                 clock.WallSeconds(), log);
  process_metrics.WatchCertificates(CertificateFiles(config));
  const Pulse pulse(*executor, clock, [&manager] { manager.Tell("WATCHDOG=1"); });
  http::Pages pages(
      process_metrics, pulse,
      {.has_console = config.console, .hides_tables = config.authenticator == "password"});
  const auto console = http::Console::Open(config, executor->shard(0));
  if (!console.ok()) return console.status();
  const auto http = OpenHttp(config, clock, log, pages, **console);
  if (!http.ok()) return http.status();
  std::atomic<bool> stopping = false;
  base::RealFileSystem own_files(*executor);
  const auto files_outside = [&](std::string resource) {
    return base::MakeOutsideFiles(
        {std::move(resource), {.stop = &stopping}, &own_files, config.data_directory});
  };
  const auto files = files_outside("a directory outside the data directory");
  const auto audit_files = files_outside("the directory of the audit log");
  base::Loop& shard = executor->shard(0);
  rpc::GrpcTransport transport(InternodeOptions(config), {*executor, clock, random, metrics, log});
  const auto audit = OpenAudit(config, {clock, executor->background(), *audit_files, metrics, log});
  if (!audit.ok()) return audit.status();
  const std::vector<std::string> open = OpenToOthers(config, log);
  WarnOfInternodePort(config, log);
  FatalError fatal;
  rpc::DnsResolver resolver;
  NodeOptions options = ToNodeOptions(config);
  options.keyring = keyring;
  FollowFilesOfStart(arguments, config, &stopping, &options);
  RuntimeSettings settings(config, log);
  options.changed_settings = [&settings] { return settings.Changed(); };
  options.take_stored_settings = [&settings](Node& node) { return settings.TakeStored(node); };
  RelayedCalls relayed(settings, log, process_metrics);
  options.run_relayed_call = std::bind_front(&RelayedCalls::Respond, &relayed);
  options.resolver = &resolver;
  const auto stores = backup::MakeRealStores(random);
  options.backup.stores = stores.get();
  options.on_fatal_error = [&fatal](const absl::Status& why) { fatal.StopProcess(why); };
  options.audit = audit->get();
  std::atomic<DriverDoor*> driver_door = nullptr;
  options.drain_drivers = [&driver_door] {
    DriverDoor* const door = driver_door;
    return door == nullptr || door->ShutInBackground();
  };
  options.takes_drivers = [&driver_door] {
    const DriverDoor* const door = driver_door;
    return door != nullptr && door->is_open();
  };
  options.restart = [&] {
    if (driver_door == nullptr)
      return fatal.StopProcess(
          absl::DataLossError("the commit log has failed while the node joined"));
    (void)kill(getpid(), kRestartSignal);
  };
  std::atomic<Restart> wanted = Restart::kSameProgram;
  options.restart_for_operator = [&wanted] {
    wanted = Restart::kInstalledProgram;
    (void)kill(getpid(), kRestartSignal);
  };
  options.restart_obstacle = [&, rereads = CanReadSettingsAgain(arguments)]() -> std::string {
    if (!rereads) return "its settings came from a pipe";
    if (driver_door == nullptr) return "it is still starting or joining";
    return std::string(CheckInstalledProgram().message());
  };
  options.host_facts = [&](HostFacts* facts) {
    process_metrics.Describe(facts);
    facts->open = open;
    const DriverDoor* const door = driver_door;
    facts->native_port_closed = door != nullptr && !door->is_open();
    facts->loopback = IsLoopback(config.listen);
    facts->asks_for_passwords = config.authenticator == "password";
    std::error_code error;  // It leaves the default path.
    if (const auto path = std::filesystem::absolute(arguments.config_file, error); !error)
      facts->config_file = path;
  };
  std::shared_ptr<storage::RequestMemory> request_memory;
  if (config.requests_share) {
    request_memory = std::make_shared<storage::RequestMemory>(executor->shard_count());
    options.engine.request_memory = request_memory;
  }

  std::optional<EndsOnSignal> until_up(std::in_place, log, fatal);
  auto node = base::BlockOn(
      shard,
      Node::Start(std::move(options), {clock, random, *executor, *files, transport, metrics, log}));
  until_up.reset();
  if (!node.ok()) return node.status();
  pages.SetReadiness(&(*node)->health().readiness);
  relayed.Attach(**node);
  std::optional<ShardUsage> usage(
      std::in_place,
      ShardUsage::Deps{*executor,
                       std::bind_front(&cql::QueryProcessor::NameOfClass, &(*node)->queries()),
                       metrics, log});
  const Doors doors{clock, random, *executor, metrics, log, audit->get()};
  native::ServerOptions native_options = NativeOptions(config);
  ClientServer::Options grpc_options = GrpcOptions(config);
  native_options.request_timeout = grpc_options.client.timeout_default = config.request_timeout;
  DriverDoor drivers(
      std::move(native_options),
      {clock, *executor, metrics, log, **node,
       [&] { return AuthenticatorOfDrivers(config, doors, **node); }, request_memory.get()});
  driver_door = &drivers;
  const auto authenticator = MakeAuthenticator(config, doors, **node);
  Logins logins({clock, *authenticator, (*node)->roles(), audit->get(), config.certificate_roles,
                 &executor->background(), config.CertificateFile("ca.crt"), config.cluster_name,
                 (*node)->cluster_id()});
  auto server = ClientServer::Start(
      std::move(grpc_options), {clock, *executor, **node, (*node)->queries(), logins},
      {*executor, clock, **node, log, drivers, logins, relayed, open}, metrics);
  absl::Status status = server.status();
  (*console)->Attach(**node, (*node)->queries(), (*node)->roles(), logins, process_metrics,
                     (*node)->failures());
  if (status.ok())
    status = ServeDrivers(config, doors, drivers,
                          {manager,
                           pages,
                           {**node, (*node)->health().readiness, drivers, **server, log},
                           wanted,
                           restart});
  stopping = true;
  drivers.ShutForGood();
  (*console)->Detach();
  if (server.ok() && !fatal.status().ok()) (*server)->SkipNotice();
  if (server.ok()) server->reset();
  usage.reset();
  base::BlockOn(shard, (*node)->Stop());
  // Destroyed on the loop that its parts belong to.
  base::BlockOn(shard, [](std::unique_ptr<Node> last) -> base::Task<void> {
    last.reset();
    co_return;
  }(*std::move(node)));
  return fatal.status().ok() ? status : fatal.status();
}

}  // namespace tholos::node
