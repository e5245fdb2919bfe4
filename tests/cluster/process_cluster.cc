#include "tests/cluster/process_cluster.h"

#include <fcntl.h>
#include <grpcpp/create_channel.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "base/check.h"
#include "gtest/gtest.h"

namespace tholos::cluster_test {
namespace {

namespace pb = ::tholos::v1;

pid_t Spawn(const std::vector<std::string>& arguments, const std::string& output,
            const std::string& directory) {
  std::vector<char*> argv;
  for (const std::string& argument : arguments) argv.push_back(const_cast<char*>(argument.c_str()));
  argv.push_back(nullptr);
  const pid_t pid = fork();
  if (pid != 0) return pid;
  const int file = open(output.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
  dup2(file, STDOUT_FILENO);
  dup2(file, STDERR_FILENO);
  if (!directory.empty() && chdir(directory.c_str()) != 0) _exit(126);
  execv(argv[0], argv.data());
  _exit(127);
}

pid_t StartHarness(int nodes, int socket) {
  const std::string count = std::to_string(nodes);
  const std::string python_path = absl::StrCat("PYTHONPATH=", THOLOS_SOURCE_DIR, "/tests");
  const char* const argv[] = {
      "env", python_path.c_str(), "python3", "-m", "harness.remote", count.c_str(), nullptr};
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, socket, STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&actions, socket, STDOUT_FILENO);
  pid_t pid = -1;
  THOLOS_CHECK(
      posix_spawnp(&pid, argv[0], &actions, nullptr, const_cast<char* const*>(argv), environ) == 0);
  posix_spawn_file_actions_destroy(&actions);
  return pid;
}

std::string ReadWhole(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  std::ostringstream out;
  out << in.rdbuf();
  return out.str();
}

}  // namespace

bool Eventually(absl::Duration max, const std::function<bool()>& condition) {
  // The wall clock jumps when a virtual machine was paused.
  const auto give_up = std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(max);
  while (!condition()) {
    if (std::chrono::steady_clock::now() > give_up) return false;
    // The pace of looking, not a time that something is given to happen in.
    poll(nullptr, 0, 20);
  }
  return true;
}

std::string BinaryPath(const std::string& name) {
  const char* const server = std::getenv("THOLOS_TEST_SERVER");
  if (name == "tholosd" && server != nullptr) return server;
  // This program is build/bin/tests/NAME.
  return std::filesystem::canonical("/proc/self/exe").parent_path().parent_path() / name;
}

TemporaryDirectory::TemporaryDirectory() {
  std::string pattern =
      (std::filesystem::temp_directory_path() / "tholos-cluster-").string() + std::string(6, 'X');
  path_ = mkdtemp(pattern.data());
}
TemporaryDirectory::~TemporaryDirectory() { std::filesystem::remove_all(path_); }

ProcessResult RunProcess(const std::vector<std::string>& arguments) {
  TemporaryDirectory directory;
  const std::string output = directory.path() + "/output";
  const pid_t pid = Spawn(arguments, output, directory.path());
  int status = 0;
  waitpid(pid, &status, 0);
  return {WIFEXITED(status) ? WEXITSTATUS(status) : -1, ReadWhole(output)};
}

ProcessCluster::ProcessCluster(int nodes) : members_(nodes) {
  int ends[2];
  THOLOS_CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
  harness_pid_ = StartHarness(nodes, ends[1]);
  close(ends[1]);
  harness_ = fdopen(ends[0], "r");
  const std::vector<std::string> places = absl::StrSplit(ReadLine(), '\t');
  THOLOS_CHECK(places.size() == 1 + 3 * members_.size());
  auto place = places.begin();
  root_ = *place++;
  for (int n = 0; n < nodes; ++n) {
    members_[n].address = *place++;
    members_[n].directory = *place++;
    members_[n].log = *place++;
    grpc::ChannelArguments arguments;
    // A node that is killed and started again is to be found at once.
    arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 200);
    arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 50);
    arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 50);
    arguments.SetMaxReceiveMessageSize(-1);
    arguments.SetMaxSendMessageSize(-1);
    auto channel =
        grpc::CreateCustomChannel("ipv4:" + host(n), grpc::InsecureChannelCredentials(), arguments);
    members_[n].cql = pb::Tholos::NewStub(channel);
    members_[n].admin = pb::Admin::NewStub(channel);
  }
}

ProcessCluster::~ProcessCluster() {
  for (int n = 0; n < static_cast<int>(members_.size()); ++n) {
    if (testing::Test::HasFailure())
      std::fprintf(stderr, "---- log of node %d\n%s\n", n, LogOf(n).c_str());
  }
  shutdown(fileno(harness_), SHUT_WR);
  int status = 0;
  waitpid(harness_pid_, &status, 0);
  EXPECT_EQ(status, 0) << "the harness has failed";
  EXPECT_EQ(std::fclose(harness_), 0);
}

std::string ProcessCluster::ReadLine() {
  std::string line;
  for (int c = 0; (c = std::fgetc(harness_)) != '\n';) {
    THOLOS_CHECK(c != EOF) << "the harness has ended";
    line += static_cast<char>(c);
  }
  return line;
}

std::string ProcessCluster::Ask(const std::vector<std::string>& words) {
  const std::string line = absl::StrJoin(words, "\t") + "\n";
  const std::scoped_lock lock(harness_mutex_);
  THOLOS_CHECK(send(fileno(harness_), line.data(), line.size(), MSG_NOSIGNAL) == std::ssize(line));
  return ReadLine();
}

int ProcessCluster::NoteEnd(int n, const std::string& response) {
  members_[n].pid = -1;
  members_[n].exit_code = std::max(std::stoi(response), -1);
  return members_[n].exit_code;
}

std::string ProcessCluster::LogOf(int n) const { return ReadWhole(members_[n].log); }

void ProcessCluster::Start(int n) {
  ASSERT_FALSE(running(n));
  std::string seeds;
  const int count = seeds_ > 0 ? seeds_ : static_cast<int>(members_.size());
  for (int i = 0; i < count; ++i) absl::StrAppend(&seeds, i == 0 ? "" : ",", address(i));
  std::vector<std::string> words = {"start", std::to_string(n),
                                    program_.empty() ? BinaryPath("tholosd") : program_, "--seeds",
                                    seeds};
  if (extra_.empty()) words.insert(words.end(), {"--shards", "2"});
  words.insert(words.end(), extra_.begin(), extra_.end());
  members_[n].pid = std::stoi(Ask(words));
}

void ProcessCluster::StartAll() {
  for (int n = 0; n < static_cast<int>(members_.size()); ++n) Start(n);
}

void ProcessCluster::Signal(int n, int signal_number) {
  THOLOS_CHECK(members_[n].pid > 0) << "node " << n << " does not run";
  kill(members_[n].pid, signal_number);
}

void ProcessCluster::Kill(int n) {
  if (!running(n)) return;
  Signal(n, SIGKILL);
  NoteEnd(n, Ask({"wait", std::to_string(n)}));
}

int ProcessCluster::Terminate(int n) {
  Signal(n, SIGTERM);
  return NoteEnd(n, Ask({"wait", std::to_string(n)}));
}

int ProcessCluster::AwaitEnd(int n, absl::Duration max) {
  return Eventually(max, [&] { return !running(n); }) ? members_[n].exit_code : -1;
}

bool ProcessCluster::running(int n) {
  if (members_[n].pid <= 0) return false;
  const std::string response = Ask({"poll", std::to_string(n)});
  if (response == "running") return true;
  NoteEnd(n, response);
  return false;
}

bool ProcessCluster::WaitUp(int count, absl::Duration max) {
  return Eventually(max, [&] {
    for (int n = 0; n < static_cast<int>(members_.size()); ++n) {
      if (!running(n)) continue;
      grpc::ClientContext context;
      context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(1));
      // Otherwise the call fails at once, and nothing drives the connection that is being made.
      context.set_wait_for_ready(true);
      pb::GetStatusResponse response;
      if (!admin(n).GetStatus(&context, {}, &response).ok()) return false;
      int up = 0;
      for (const auto& node : response.nodes()) up += node.up();
      if (up != count) return false;
    }
    return true;
  });
}

grpc::Status ProcessCluster::Execute(int n, const std::string& query, pb::Consistency consistency,
                                     pb::ExecuteResponse* response, absl::Duration timeout) {
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + absl::ToChronoMilliseconds(timeout));
  pb::ExecuteRequest request;
  request.set_query(query);
  request.set_consistency(consistency);
  return cql(n).Execute(&context, request, response);
}

grpc::Status ProcessCluster::Execute(int n, const std::string& query, pb::Consistency consistency) {
  pb::ExecuteResponse response;
  return Execute(n, query, consistency, &response);
}

int64_t ProcessCluster::Number(int n, const std::string& query, pb::Consistency consistency) {
  pb::ExecuteResponse response;
  const grpc::Status status = Execute(n, query, consistency, &response, absl::Seconds(60));
  if (!status.ok() || response.rows().rows_size() != 1) return -1;
  return response.rows().rows(0).values(0).bigint();
}

pb::ErrorDetail DetailOf(const grpc::Status& status) {
  pb::RpcStatus details;
  pb::ErrorDetail detail;
  const bool is_known = details.ParseFromString(status.error_details()) &&
                        details.details_size() == 1 && details.details(0).UnpackTo(&detail);
  return is_known ? detail : pb::ErrorDetail();
}

}  // namespace tholos::cluster_test
