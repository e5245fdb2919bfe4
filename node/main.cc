// tholosd: a node of a Tholos cluster. Without arguments: a single node on loopback, its data in
// the current directory.
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>
#include <filesystem>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <fstream>
#include <map>
#include <optional>
#include <sstream>
#include <thread>

#include "absl/strings/str_join.h"
#include "absl/synchronization/mutex.h"
#include "backup/s3/key_servers.h"
#include "backup/s3/real_stores.h"
#include "base/annotate.h"
#include "base/empty_argument.h"
#include "base/needs_operator.h"
#include "base/real/block_on.h"
#include "base/real/blocking_pool.h"
#include "base/real/real_clock.h"
#include "base/real/real_executor.h"
#include "base/real/real_file_system.h"
#include "base/real/real_random.h"
#include "base/release.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/password_authenticator.h"
#include "node/addresses.h"
#include "node/audit_file.h"
#include "node/cgroup.h"
#include "node/config.h"
#include "node/crash_report.h"
#include "node/descriptors.h"
#include "node/door_options.h"
#include "node/driver_door.h"
#include "node/first_superuser.h"
#include "node/grpc/relayed_calls.h"
#include "node/grpc/runtime_settings.h"
#include "node/grpc/server.h"
#include "node/http/console.h"
#include "node/http/pages.h"
#include "node/http/server.h"
#include "node/log.h"
#include "node/memory.h"
#include "node/migration.h"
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
#include "node/withdrawal.h"
#include "rpc/dns.h"
#include "rpc/grpc_transport.h"

namespace tholos::node {

namespace {

// The command line: a file, and single keys over it.
struct Arguments {
  std::string config_file;
  std::map<std::string, std::string> keys;
  std::vector<std::string> settings;
};

// Whoever opens a file that is missing reports that.
absl::Status CheckSecret(const std::string& path, std::string_view what) {
  struct stat file = {};
  if (stat(path.c_str(), &file) != 0 || (file.st_mode & S_IROTH) == 0) return absl::OkStatus();
  return base::ForOperator(absl::FailedPreconditionError(
      base::StrCat("all users can read ", what, " in ", path, ". Run: chmod o-r ", path)));
}

absl::StatusOr<Config> ReadConfig(const Arguments& arguments) {
  Config config;
  if (!arguments.config_file.empty()) {
    std::ifstream in(arguments.config_file);
    std::ostringstream text;
    text << in.rdbuf();
    if (!in.is_open() || in.bad()) {
      return absl::NotFoundError(
          base::StrCat("cannot read ", arguments.config_file, ": ", strerror(errno)));
    }
    const absl::Status status = ParseConfig(text.str(), arguments.config_file, &config);
    if (!status.ok()) return status;
    if (!config.superuser_password.empty())
      THOLOS_RETURN_IF_ERROR(CheckSecret(arguments.config_file, "the superuser's password"));
  }
  for (const auto& [key, value] : arguments.keys) {
    if (value.empty()) continue;
    const absl::Status status = SetConfigKey(key, value, &config);
    if (!status.ok()) return status;
  }
  for (const std::string& setting : arguments.settings) {
    const size_t equals = setting.find('=');
    if (equals == std::string::npos) {
      return absl::InvalidArgumentError(base::StrCat("--set ", setting, ": expected KEY=VALUE"));
    }
    const absl::Status status =
        SetConfigKey(setting.substr(0, equals), setting.substr(equals + 1), &config);
    if (!status.ok()) return status;
  }
  const absl::Status status = ValidateConfig(config);
  if (!status.ok()) return status;
  if (!config.certificates.empty())
    THOLOS_RETURN_IF_ERROR(
        CheckSecret(config.CertificateFile("node.key"), "the node's private key"));
  DivideMemory(ReadMemoryLimits(), &config);
  return config;
}

NodeOptions ToNodeOptions(const Config& config) {
  NodeOptions options;
  options.cluster_name = config.cluster_name;
  options.release = base::Release();
  options.data_directory = config.data_directory;
  options.client = config.advertise_client;
  options.native = config.advertise_native;
  options.seeds = config.seeds;
  options.datacenter = config.datacenter;
  options.rack = config.rack;
  options.replace = config.replace;
  options.replace_forced = config.replace_forced;
  options.auto_replace = config.auto_replace;
  options.copy_of = config.copy_of;
  options.may_start_fresh = true;
  options.migrate_without = config.migrate_without;
  options.on_left = [] { (void)kill(getpid(), SIGTERM); };
  options.memtable_bytes_max = config.memtable_memory;
  options.cache_bytes_max = config.cache_memory;
  options.read_bytes_max = config.memory / 8;
  options.memory_shared = config.memory_shared;
  options.commitlog_bytes_max = config.commitlog_memory;
  options.keeps_reserve_file = true;
  options.stream_rate = config.stream_rate;
  options.inter_dc_stream_rate = config.inter_dc_stream_rate;
  options.sharding_bits = config.sharding_ignore_msb;
  options.open_sstables_max = DescriptorsForSSTables();
  options.commitlog_sync = config.commitlog_sync == "periodic" ? storage::CommitLogSync::kPeriodic
                                                               : storage::CommitLogSync::kBatch;
  options.commitlog_sync_period = config.commitlog_sync_period;
  options.incremental_backups = config.incremental_backups;
  options.backup.auto_snapshot_ttl = config.auto_snapshot_ttl == absl::InfiniteDuration()
                                         ? absl::ZeroDuration()
                                         : config.auto_snapshot_ttl;
  options.balance_after = config.balance_after;
  options.weight = config.weight;
  options.repair.interval = config.repair_interval;
  options.repair.bytes_per_second = config.repair_rate;
  options.repair.derives_rate = config.derives_repair_rate;
  options.repair.scrub_interval = config.scrub_interval;
  options.query_limits = config.limits;
  options.transactions_return_applied = config.transactions_return_applied;
  options.access = config.access();
  options.permissions_by_default = HasPermissionsByDefault(config);
  options.clock_skew_max = config.clock_skew_max;
  options.timestamp_ahead_max = config.timestamp_ahead_max;
  options.statement_statistics = config.statement_statistics;
  options.faults = SeededFaults();
  return options;
}

// Signals are taken by WaitForSignal alone: blocked before any thread is started.
sigset_t BlockSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, kRestartSignal);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  sigdelset(&signals, kRestartSignal);
  signal(SIGPIPE, SIG_IGN);
  return signals;
}

int WaitForSignal(sigset_t signals) {
  sigaddset(&signals, kRestartSignal);
  int number = 0;
  sigwait(&signals, &number);
  return number;
}

// The reason why the node asked to be stopped, if it did. Thread-safe.
class FatalError {
 public:
  void StopProcess(const absl::Status& why) {
    absl::MutexLock lock(&mutex_);
    status_.Update(why);
    (void)kill(getpid(), SIGTERM);
  }
  absl::Status status() const {
    absl::MutexLock lock(&mutex_);
    return status_;
  }

 private:
  mutable absl::Mutex mutex_;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
};

// Until it is destroyed a signal ends the process at once, with 0 unless there is a fatal error: a
// start may be cut off anywhere.
class EndsOnSignal {
 public:
  EndsOnSignal(const sigset_t& signals, base::Log& log, const FatalError& fatal)
      : signals_(signalfd(-1, &signals, SFD_CLOEXEC)),
        done_(eventfd(0, EFD_CLOEXEC)),
        log_(log),
        fatal_(fatal),
        thread_([this] { Watch(); }) {}
  ~EndsOnSignal() {
    const uint64_t one = 1;
    [[maybe_unused]] const ssize_t n = write(done_, &one, sizeof(one));
    thread_.join();
    close(signals_);
    close(done_);
  }

 private:
  void Watch() {
    pollfd fds[] = {{signals_, POLLIN, 0}, {done_, POLLIN, 0}};
    while (poll(fds, 2, -1) < 0 && errno == EINTR) {
    }
    if (fds[1].revents != 0 || fds[0].revents == 0) return;
    if (!fatal_.status().ok()) _exit(1);
    log_.Info("node", "stopped before it was up");
    _exit(0);
  }

  const int signals_;
  const int done_;
  base::Log& log_;
  const FatalError& fatal_;
  std::thread thread_;
};

// A second signal ends the process at once: everything acknowledged is on disk anyway.
void EndOnNextSignal(const sigset_t& signals) {
  signal(SIGINT, SIG_DFL);
  signal(SIGTERM, SIG_DFL);
  pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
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
    THOLOS_RETURN_IF_ERROR(
        EnsureSuperuser(config, {doors.clock, doors.random, doors.executor, doors.log, node}));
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
  const absl::Status made =
      base::BlockOn(deps.loop, deps.fs.MakeDirectories(config.data_directory));
  if (!made.ok()) return made;
  return AuditFile::Open(
      {path, config.audit_log_size, config.audit_log_files, config.audit_statements}, deps);
}

// Who is told how the node does.
struct Watchers {
  const ServiceManager& manager;
  http::Pages& pages;
  Withdrawal::Deps withdrawal;
  bool* restarts;
};

// Null where no port was asked for and the usual one is taken, or none is wanted.
absl::StatusOr<std::unique_ptr<http::Server>> OpenHttp(const Config& config,
                                                       const base::Clock& clock, base::Log& log,
                                                       http::Pages& pages, http::Console& console) {
  if (config.http().port == 0) return nullptr;
  auto server = http::Server::Start(
      config.http(), clock, [&pages](std::string_view path) { return pages.Make(path); },
      config.console ? console.route() : http::ConsoleRoute());
  if (server.ok() || config.http_port.has_value()) return server;
  log.Warning("node", base::StrCat(server.status().message(), "; continuing without (http_port)"));
  return nullptr;
}

// Serves Cassandra's drivers until a signal comes.
absl::Status ServeDrivers(const Config& config, const Doors& doors, DriverDoor& drivers,
                          const sigset_t& signals, const Watchers& watchers) {
  const absl::Status opened = drivers.Open();
  if (!opened.ok()) return opened;
  watchers.pages.SetDrivers(&drivers);
  watchers.manager.Tell(
      base::StrCat("READY=1\nSTATUS=Serving clients on ", config.native().ToString()));
  doors.log.Info(
      "node",
      base::StrCat("ready: drivers on ", config.native().ToString(), ", gRPC clients on ",
                   config.client().ToString(), ", nodes on ", config.internode().ToString(), ", ",
                   doors.executor.shard_count(), " shards, data in ", config.data_directory));
  const Withdrawal withdrawal(watchers.withdrawal);
  const int number = WaitForSignal(signals);
  *watchers.restarts = number == kRestartSignal;
  watchers.pages.SetDrivers(nullptr, "stopping");
  watchers.manager.Tell(*watchers.restarts ? "STATUS=Restarting" : "STOPPING=1\nSTATUS=Stopping");
  const std::string stopping =
      base::StrCat("stopping (", number == SIGTERM ? "SIGTERM" : "SIGINT", ")");
  doors.log.Info("node", *watchers.restarts ? "restarting" : stopping);
  EndOnNextSignal(signals);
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
    log.Info(
        "node",
        "io_uring is not available, as in Docker by default: using epoll and threads for disk I/O");
  }
  return executor;
}

template <typename Call>
auto RunOnThread(base::BlockingPool* thread, Call call) -> base::Task<decltype(call())> {
  co_return co_await thread->Run(call);
}

// A key server or a file can hang, so they are read on a thread of their own. The arguments outlive the node.
void FollowFilesOfStart(const Arguments& arguments, const Config& config,
                        base::BlockingPool* thread, NodeOptions* options) {
  options->reload_keys = [&config, thread, keyring = options->keyring] {
    return RunOnThread(thread, [&config, keyring] {
      return backup::LoadKeyFile(config.master_key, keyring.get());
    });
  };
  options->hash_start_inputs = [&arguments, &config, thread] {
    return RunOnThread(thread,
                       [&] { return HashOfFiles({arguments.config_file, config.master_key}); });
  };
  // A pipe cannot be read again.
  std::error_code ignored;
  const bool rereads = !std::filesystem::is_other(arguments.config_file, ignored);
  options->rehearse_start = [&arguments, &config, thread, rereads] {
    return RunOnThread(thread, [&arguments, &config, rereads] {
      return RehearseStart(config, rereads ? ReadConfig(arguments) : config);
    });
  };
}

absl::Status Serve(const Config& config, const Arguments& arguments, ProcessLog& log,
                   const sigset_t& signals, bool* restarts) {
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
                                 clock.WallSeconds());
  process_metrics.WatchCertificates(CertificateFiles(config));
  const Pulse pulse(*executor, clock, [&manager] { manager.Tell("WATCHDOG=1"); });
  http::Pages pages(process_metrics, pulse);
  const auto console = http::Console::Open(config, executor->shard(0));
  if (!console.ok()) return console.status();
  const auto http = OpenHttp(config, clock, log, pages, **console);
  if (!http.ok()) return http.status();
  base::RealFileSystem files(*executor);
  base::Loop& shard = executor->shard(0);
  rpc::GrpcTransport transport(InternodeOptions(config), {*executor, clock, random, metrics, log});
  const auto audit = OpenAudit(config, {clock, executor->background(), files, metrics, log});
  if (!audit.ok()) return audit.status();
  const std::vector<std::string> open = OpenToOthers(config, log);
  WarnOfInternodePort(config, log);
  FatalError fatal;
  rpc::DnsResolver resolver;
  NodeOptions options = ToNodeOptions(config);
  base::BlockingPool key_thread(1);
  options.keyring = keyring;
  FollowFilesOfStart(arguments, config, &key_thread, &options);
  RuntimeSettings settings(config, options, log);
  options.changed_settings = [&settings] { return settings.Changed(); };
  options.take_stored_settings = [&settings](Node& node) { return settings.TakeStored(node); };
  RelayedCalls relayed(settings, log, process_metrics);
  options.run_relayed_call = std::bind_front(&RelayedCalls::Respond, &relayed);
  options.resolver = &resolver;
  const auto stores = backup::MakeRealStores(files, random);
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
    options.request_memory = request_memory;
  }

  std::optional<EndsOnSignal> until_up(std::in_place, signals, log, fatal);
  auto node = base::BlockOn(shard, Node::Start(std::move(options), {clock, random, *executor, files,
                                                                    transport, metrics, log}));
  until_up.reset();
  if (!node.ok()) return node.status();
  pages.SetNode(node->get());
  relayed.Attach(**node);
  std::optional<ShardUsage> usage(std::in_place,
                                  ShardUsage::Deps{*executor, (*node)->queries(), metrics, log});
  const Doors doors{clock, random, *executor, metrics, log, audit->get()};
  native::ServerOptions native_options = NativeOptions(config);
  ClientServer::Options grpc_options = GrpcOptions(config);
  native_options.request_timeout = grpc_options.client.timeout_default = settings.request_timeout();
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
  (*console)->Attach(**node, logins, process_metrics);
  if (status.ok())
    status = ServeDrivers(config, doors, drivers, signals,
                          {manager, pages, {**node, drivers, **server, log}, restarts});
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

int Main(int argc, char** argv) {
  CLI::App app{
      "A node of a Tholos cluster. Without arguments: a single node on 127.0.0.1, its data in the "
      "current directory."};
  app.set_version_flag("--version", base::Release());
  app.footer("Example:\n  tholosd --data node2 --listen 127.0.0.2 --seeds 127.0.0.1");
  Arguments arguments;
  app.add_option("--config", arguments.config_file,
                 "YAML file of settings (docs/reference/settings.md)");
  app.add_option("--data", arguments.keys["data_directory"], "Data directory");
  app.add_option("--listen", arguments.keys["listen"], "Address that all ports bind");
  app.add_option("--advertise", arguments.keys["advertise"],
                 "HOST[:PORT] at which other nodes reach this one; default: --listen");
  app.add_option("--seeds", arguments.keys["seeds"], "Seed nodes: HOST[:PORT],...")->join(',');
  app.add_option("--cluster-name", arguments.keys["cluster_name"],
                 "Name of the cluster; nodes with another one are refused");
  app.add_option("--copy-of", arguments.keys["copy_of"],
                 "Name of the cluster whose disks were copied; the copies become the new cluster "
                 "--cluster-name");
  app.add_option("--replace", arguments.keys["replace"],
                 "Address or host id of the dead node that this new node replaces");
  app.add_option("--shards", arguments.keys["shards"],
                 "Number of shards (threads); 0: one for each core");
  app.add_option("--set", arguments.settings, "KEY=VALUE: any setting of the file");
  bool shows_settings = false;
  app.add_flag("--settings", shows_settings, "Prints the effective settings, and exits");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    const int code = app.exit(error);
    return code == 0 ? 0 : ServiceManager().Fail(absl::InvalidArgumentError(error.what()), code);
  }

  const sigset_t signals = BlockSignals();
  const absl::Status given =
      base::CheckNoEmptyArgument(std::vector<std::string>(argv + 1, argv + argc), {"--seeds"});
  auto config = given.ok() ? ReadConfig(arguments) : given;
  if (!config.ok()) {
    std::fprintf(stderr, "tholosd: %s\n", std::string(config.status().message()).c_str());
    return ServiceManager().Fail(config.status(), 2);
  }
  if (shows_settings) {
    std::fputs(ShowConfig(*config).c_str(), stdout);
    return 0;
  }
  const auto log = MakeProcessLog(config->log_level);
  absl::Status status = CompleteAddresses(&*config);
  bool restarts = false;
  if (status.ok()) status = Serve(*config, arguments, *log, signals, &restarts);
  if (HasMigrated(status)) status = Serve(*config, arguments, *log, signals, &restarts);
  if (status.ok() && restarts) status = ExecuteAgain(argv);
  if (status.ok()) return 0;
  log->Error("node", base::ToStd(status.message()));
  return ServiceManager().Fail(status, 1);
}

}  // namespace
}  // namespace tholos::node

int main(int argc, char** argv) {
  tholos::node::RestoreProcessName(argv[0]);
  tholos::node::ReportCrashes(argv[0]);
  // gRPC would print lines of its own about what is reported as errors here.
  setenv("GRPC_VERBOSITY", "NONE", 0);
  // Debian's library looks for cycles at every lock of a mutex, gRPC's too: a few percent of the
  // time.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  return tholos::node::Main(argc, argv);
}
