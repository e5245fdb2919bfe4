// Real tholosd processes for tests in C++. The harness (tests/harness/remote.py) gives them their
// addresses and directories, starts them, and kills them when the test ends or crashes.
#pragma once

#include <sys/types.h>

#include <cstdio>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "proto/tholos/v1/admin.grpc.pb.h"
#include "proto/tholos/v1/tholos.grpc.pb.h"

namespace tholos::cluster_test {

// Waits for a condition, looking at it every few milliseconds; false if it did not hold within
// `max`.
bool Eventually(absl::Duration max, const std::function<bool()>& condition);

struct ProcessResult {
  int exit_code = -1;  // -1: ended by a signal
  std::string output;  // standard output and error
};
// Runs a program to its end.
ProcessResult RunProcess(const std::vector<std::string>& arguments);
// The path of a program of this build: "tholosd", "tholos".
// THOLOS_TEST_SERVER names another tholosd, such as one with a sanitizer.
std::string BinaryPath(const std::string& name);

// A directory that is removed with what is in it.
class TemporaryDirectory {
 public:
  TemporaryDirectory();
  ~TemporaryDirectory();
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

// One node; n counts from 0.
class ProcessCluster {
 public:
  explicit ProcessCluster(int nodes);
  // kill -9 for what still runs.
  ~ProcessCluster();

  // Every start uses these arguments instead of `--shards 2`.
  void set_extra_arguments(std::vector<std::string> arguments) { extra_ = std::move(arguments); }
  // Every start from now on runs this program instead of this build's; an empty path goes back to
  // this build's.
  void set_program(std::string path) { program_ = std::move(path); }
  // How many nodes the others know as seeds, from the first on; all if this is not called.
  void set_seeds(int count) { seeds_ = count; }
  void Start(int n);
  void StartAll();
  void Signal(int n, int signal_number);
  // kill -9, and waits until the process is gone.
  void Kill(int n);
  // SIGTERM; the exit code.
  int Terminate(int n);
  // Waits until it ends by itself; the exit code, -1 if it does not or a signal ended it.
  int AwaitEnd(int n, absl::Duration max = absl::Seconds(30));
  bool running(int n);
  pid_t pid(int n) const { return members_[n].pid; }
  // All nodes that run see exactly `count` nodes up.
  bool WaitUp(int count, absl::Duration max = absl::Seconds(60));

  std::string address(int n) const { return members_[n].address; }  // "127.1.2.3"
  std::string host(int n) const { return address(n) + ":9043"; }
  std::string directory(int n) const { return members_[n].directory; }
  std::string LogOf(int n) const;
  const std::string& root() const { return root_; }

  // One statement through node n.
  grpc::Status Execute(int n, const std::string& query, tholos::v1::Consistency consistency,
                       tholos::v1::ExecuteResponse* response,
                       absl::Duration timeout = absl::Seconds(10));
  grpc::Status Execute(int n, const std::string& query,
                       tholos::v1::Consistency consistency = tholos::v1::CONSISTENCY_QUORUM);
  // The single number that a query gives; -1 if it fails.
  int64_t Number(int n, const std::string& query, tholos::v1::Consistency consistency);
  tholos::v1::Tholos::Stub& cql(int n) { return *members_[n].cql; }
  tholos::v1::Admin::Stub& admin(int n) { return *members_[n].admin; }

 private:
  struct Member {
    std::string address, directory, log;
    pid_t pid = -1;
    int exit_code = -1;  // Of the last process that has ended.
    std::unique_ptr<tholos::v1::Tholos::Stub> cql;
    std::unique_ptr<tholos::v1::Admin::Stub> admin;
  };
  // Sends a request to the harness, and returns its response.
  std::string Ask(const std::vector<std::string>& words);
  std::string ReadLine();
  // Notes the node's end from the harness's response. Returns the exit code, or -1 after a signal.
  int NoteEnd(int n, const std::string& response);

  pid_t harness_pid_ = -1;
  std::mutex harness_mutex_;
  std::FILE* harness_ = nullptr;  // A socket to its standard input and output.
  std::string root_;
  std::vector<std::string> extra_;
  std::string program_;
  int seeds_ = 0;
  std::vector<Member> members_;
};

// The typed detail of an error.
tholos::v1::ErrorDetail DetailOf(const grpc::Status& status);

}  // namespace tholos::cluster_test
