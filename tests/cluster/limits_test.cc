// A real node under the limits of a container: few file descriptors, one core, a proxy in the environment.
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "rpc/grpc_address.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {
namespace {

using ::testing::HasSubstr;

constexpr uint16_t kInternodePort = 7000;
constexpr uint16_t kNativePort = 9042;
constexpr uint16_t kGrpcPort = 9043;
constexpr uint16_t kHttpPort = 9180;

class Limits : public testing::Test {
 protected:
  void SetUp() override {
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.WaitUp(1));
    ASSERT_TRUE(Eventually(absl::Seconds(20), [this] { return Answers(kNativePort); }));
    is_listening_ = true;
  }
  void TearDown() override { CloseAll(); }

  void LimitDescriptors(rlim_t soft) {
    const rlimit limit{soft, 4096};
    ASSERT_EQ(prlimit(cluster_.pid(0), RLIMIT_NOFILE, &limit, nullptr), 0);
  }
  int Connect(uint16_t port) {
    const rpc::SocketAddress address = rpc::ParseAddress({cluster_.address(0), port}).front();
    const int fd = sockets_.emplace_back(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const timeval patience{.tv_sec = 10, .tv_usec = 0};
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    const int result =
        connect(fd, reinterpret_cast<const sockaddr*>(&address.storage), address.length);
    if (is_listening_) EXPECT_EQ(result, 0);
    return fd;
  }
  // Sends a request that the port answers. gRPC speaks first.
  int Request(uint16_t port) {
    const std::string request = port == kHttpPort     ? "GET /healthz HTTP/1.0\r\n\r\n"
                                : port == kNativePort ? std::string("\4\0\0\0\5\0\0\0\0", 9)
                                                      : "";
    const int fd = Connect(port);
    (void)send(fd, request.data(), request.size(), MSG_NOSIGNAL);
    return fd;
  }
  static bool Receives(int fd) {
    char byte = 0;
    return recv(fd, &byte, 1, 0) == 1;
  }
  bool Answers(uint16_t port) { return Receives(Request(port)); }
  void CloseAll() {
    for (const int fd : sockets_) close(fd);
    sockets_.clear();
  }

  ProcessCluster cluster_{1};
  std::vector<int> sockets_;
  bool is_listening_ = false;  // The native port opens after the node is up.
};

TEST_F(Limits, ClientsLeaveDescriptorsForFilesAndHealthChecks) {
  LimitDescriptors(256);
  for (const uint16_t port : {kNativePort, kGrpcPort}) {
    int served = 0;
    for (int i = 0; i < 300; ++i) served += Answers(port) ? 1 : 0;
    EXPECT_GT(served, 100);
    EXPECT_LT(served, 192);
    EXPECT_TRUE(Answers(kHttpPort));
    const std::string local = cluster_.directory(0) + "/tholos.sock";
    EXPECT_EQ(RunProcess({BinaryPath("tholos"), "--host", local, "flush"}).exit_code, 0);
    CloseAll();
    EXPECT_TRUE(Eventually(absl::Seconds(20), [&] { return Answers(port); }));
  }
}

TEST_F(Limits, InternodeConnectionsLeaveDescriptorsForTheLocalSocket) {
  LimitDescriptors(256);
  for (int i = 0; i < 300; ++i) Connect(kInternodePort);
  char byte = 0;
  EXPECT_EQ(recv(sockets_.back(), &byte, 1, 0), 0) << "the node closes it";
  const std::string local = cluster_.directory(0) + "/tholos.sock";
  EXPECT_EQ(RunProcess({BinaryPath("tholos"), "--host", local, "flush"}).exit_code, 0);
}

TEST_F(Limits, EveryPortServesThoseWhoWaitedWhileNoDescriptorWasFree) {
  LimitDescriptors(20);
  const std::vector<int> waiting = {Request(kNativePort), Request(kGrpcPort), Request(kHttpPort)};
  // The node has tried to accept them by the time it has answered on an open connection.
  EXPECT_TRUE(cluster_.WaitUp(1));
  LimitDescriptors(4096);
  for (const int fd : waiting) EXPECT_TRUE(Receives(fd));
}

TEST_F(Limits, TheLocalSocketSurvivesATimeWithoutDescriptors) {
  const std::string local = cluster_.directory(0) + "/tholos.sock";
  const std::vector<std::string> status = {BinaryPath("tholos"), "--host", local,
                                           "--request-timeout",  "1",      "status"};
  LimitDescriptors(20);
  EXPECT_NE(RunProcess(status).exit_code, 0);
  LimitDescriptors(4096);
  EXPECT_TRUE(Eventually(absl::Seconds(20), [&] { return RunProcess(status).exit_code == 0; }));
}

TEST_F(Limits, TheToolIgnoresTheProxyOfTheEnvironment) {
  const std::string proxy = "http_proxy=http://" + cluster_.address(0) + ":1";
  EXPECT_EQ(RunProcess({"/usr/bin/env", "-u", "no_proxy", "-u", "NO_PROXY", proxy,
                        BinaryPath("tholos"), "--host", cluster_.host(0), "status"})
                .exit_code,
            0);
}

TEST(Container, TheNodeRaisesItsDescriptorLimitAndFollowsItsAffinity) {
  ProcessCluster cluster(1);
  const std::string script = R"sh(
    ulimit -Sn 100
    THOLOS_NO_IO_URING=1 taskset -c "$(awk '/Cpus_allowed_list/ {print $2 + 0}' /proc/self/status)" \
      "$0" --data "$2" --listen "$3" --seeds "$3" &
    "$1" --host "$3" status --wait-up 1 --timeout 60 >/dev/null
    awk '/open files/ {print ($4 == $5 ? "raised" : "not raised")}' /proc/$!/limits
    kill $! && wait $!)sh";
  const std::string output =
      RunProcess({"/bin/bash", "-c", script, BinaryPath("tholosd"), BinaryPath("tholos"),
                  cluster.root() + "/data", cluster.address(0)})
          .output;
  EXPECT_THAT(output, HasSubstr(", 1 shards"));
  EXPECT_THAT(output, HasSubstr("\nraised\n"));
  EXPECT_THAT(output, HasSubstr("io_uring is not available"));
}

}  // namespace
}  // namespace tholos::cluster_test
