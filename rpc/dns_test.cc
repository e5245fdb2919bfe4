// Peers that are dialled by name.
#include <unistd.h>

#include <memory>
#include <string>

#include "base/real/block_on.h"
#include "base/real/real_clock.h"
#include "base/real/real_executor.h"
#include "base/real/real_random.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "rpc/grpc_address.h"
#include "rpc/grpc_transport.h"

namespace tholos::rpc {
namespace {

class UnreadLog final : public base::Log {
 public:
  void Write(base::Severity, std::string_view, std::string_view) override {}
};

base::Task<absl::StatusOr<std::string>> RespondEmptily(Incoming) { co_return std::string(); }

// Dials localhost, where a node listens that advertises `name`.
absl::Status CallNodeThatAdvertises(const std::string& name) {
  base::RealClock clock;
  base::RealRandom random;
  base::Metrics metrics;
  UnreadLog log;
  const auto executor = base::RealExecutor::Start({.shards = 1, .background = 1}, clock);
  base::Loop& shard = executor->shard(0);
  const GrpcTransport::Deps deps{*executor, clock, random, metrics, log};
  GrpcTransport caller({.listen = {"127.0.0.1", 0}}, deps);
  EXPECT_TRUE(base::BlockOn(shard, caller.Start()).ok());
  const auto free_port = ListenOn({"127.0.0.1", 0});
  close(free_port->fds.front());
  const uint16_t port = free_port->port;
  GrpcTransport peer({.listen = {"127.0.0.1", port}, .advertised = {name, port}}, deps);
  peer.Handle(Verb::kEcho, RespondEmptily);
  EXPECT_TRUE(base::BlockOn(shard, peer.Start()).ok());
  const auto response = base::BlockOn(
      shard, caller.Call({.to = {"localhost", port}}, clock.Now() + absl::Seconds(20)));
  base::BlockOn(shard, caller.Stop());
  base::BlockOn(shard, peer.Stop());
  return response.status();
}

TEST(DialByName, ANameThatLeadsToAnotherNodeIsRefused) {
  EXPECT_EQ(CallNodeThatAdvertises("localhost"), absl::OkStatus());
  EXPECT_THAT(std::string(CallNodeThatAdvertises("db2.invalid").message()),
              testing::HasSubstr("leads to the node that advertises db2.invalid"));
}

}  // namespace
}  // namespace tholos::rpc
