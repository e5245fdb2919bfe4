// A cluster with all ports closed: certificates between nodes, and passwords or certificates of clients.
#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "client/client.h"
#include "client/login.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class ClosedCluster : public testing::Test {
 protected:
  ClosedCluster() : cluster_(3) {
    Certificates({"authority", made()});
    SignForNodes();
    Certificates({"client", made(), "clerk"});
    cluster_.set_extra_arguments(Settings(made() + "/nodes/db"));
  }

  std::string made() const { return cluster_.root() + "/certificates"; }
  static std::vector<std::string> Settings(const std::string& certificates) {
    std::vector<std::string> arguments = {"--shards", "2"};
    for (const std::string& setting :
         {"certificates=" + certificates, std::string("authenticator=password"),
          std::string("authorizer=roles"), std::string("certificate_roles=true"),
          std::string("superuser=root"), std::string("superuser_password=of root"),
          std::string("audit_log=audit.log"), std::string("audit_statements=shop")}) {
      arguments.insert(arguments.end(), {"--set", setting});
    }
    return arguments;
  }
  static void Certificates(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {BinaryPath("tholos"), "certificates"});
    const ProcessResult result = RunProcess(arguments);
    ASSERT_EQ(result.exit_code, 0) << result.output;
  }
  // One for all three, in the place that they read again.
  void SignForNodes() {
    Certificates({"node", made(), cluster_.address(0), cluster_.address(1), cluster_.address(2),
                  "--out", made() + "/nodes/db"});
  }

  // The command runs as the role root, with TLS.
  ProcessResult Tholos(std::vector<std::string> arguments,
                       const std::string& password = "of root") {
    std::vector<std::string> all = {"/usr/bin/env",
                                    "THOLOS_USER=root",
                                    absl::StrCat("THOLOS_PASSWORD=", password),
                                    "THOLOS_CA=" + made() + "/ca.crt",
                                    BinaryPath("tholos"),
                                    "--host",
                                    cluster_.host(0)};
    all.insert(all.end(), arguments.begin(), arguments.end());
    return RunProcess(all);
  }
  void StartAll() {
    cluster_.StartAll();
    // The first superuser may come after the nodes.
    ASSERT_TRUE(Eventually(absl::Seconds(60),
                           [&] { return Tholos({"status", "--wait-up", "3"}).exit_code == 0; }))
        << Tholos({"status"}).output << cluster_.LogOf(0);
  }
  client::Options AsClerk(const std::string& directory) const {
    client::Options options;
    options.contact_points = {cluster_.host(0)};
    options.tls = {made() + "/ca.crt", directory + "/client.crt", directory + "/client.key"};
    return options;
  }

  ProcessCluster cluster_;
};

TEST_F(ClosedCluster, TheToolSaysThatTheAuthorityIsMissing) {
  StartAll();
  for (const char* command : {"status", "nodetool status", "cql -e 'SELECT * FROM system.local'"}) {
    const ProcessResult result = RunProcess(
        {"/bin/sh", "-c",
         absl::StrCat(BinaryPath("tholos"), " --host ", cluster_.host(0), " ", command)});
    EXPECT_THAT(result.output, HasSubstr("--ca or THOLOS_CA")) << command;
  }
}

TEST_F(ClosedCluster, SigningKeepsTheAuthoritiesThatANodeTrusts) {
  const std::string next = cluster_.root() + "/next";
  const std::string node = made() + "/nodes/db";
  Certificates({"authority", next, "--name", "next"});
  const std::string both = RunProcess({"/bin/cat", made() + "/ca.crt", next + "/ca.crt"}).output;
  for (int i = 0; i < 2; ++i) {
    Certificates({"node", next, cluster_.address(0), "--out", node});
    EXPECT_EQ(RunProcess({"/bin/cat", node + "/ca.crt"}).output, both);
  }
}

TEST_F(ClosedCluster, LetsInWhoShowsWhoHeIs) {
  StartAll();
  EXPECT_THAT(Tholos({"status"}).output, Not(HasSubstr("open")));
  const ProcessResult plain =
      RunProcess({BinaryPath("tholos"), "--host", cluster_.host(0), "status"});
  EXPECT_NE(plain.exit_code, 0) << "without TLS";
  EXPECT_THAT(Tholos({"status"}, "wrong").output, HasSubstr("password are incorrect"));
  // Whoever owns the files needs neither.
  const ProcessResult local = RunProcess(
      {BinaryPath("tholos"), "--host", cluster_.directory(1) + "/tholos.sock", "status"});
  EXPECT_EQ(local.exit_code, 0) << local.output;

  for (const char* statement :
       {"CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
        "3}",
        "CREATE TABLE shop.goods (id int PRIMARY KEY, name text)",
        "CREATE ROLE clerk WITH LOGIN = true", "GRANT SELECT ON KEYSPACE shop TO clerk",
        "INSERT INTO shop.goods (id, name) VALUES (1, 'pen')"}) {
    const ProcessResult result = Tholos({"cql", "-e", statement});
    ASSERT_EQ(result.exit_code, 0) << statement << ": " << result.output;
  }
  const auto clerk = client::Client::Connect(AsClerk(made() + "/clients/clerk"));
  ASSERT_TRUE(clerk.ok()) << clerk.status();
  const auto read = (*clerk)->Execute({"SELECT name FROM shop.goods WHERE id = 1"}).Get();
  EXPECT_TRUE(read.ok()) << read.status();
  EXPECT_TRUE(absl::IsPermissionDenied((*clerk)->Execute({"TRUNCATE shop.goods"}).Get().status()));

  // A token, in the metadata of a call.
  const ProcessResult token =
      RunProcess({BinaryPath("tholos"), "certificates", "token", made(), "clerk"});
  const client::Login tls = *client::MakeLogin("", "", {.authority = made() + "/ca.crt"});
  const auto stub = tholos::v1::Tholos::NewStub(client::OpenChannel(cluster_.host(0), {}, tls));
  const auto ask = [&](const std::string& shown) {
    grpc::ClientContext context;
    context.AddMetadata("authorization", "Bearer " + shown);
    tholos::v1::ExecuteRequest request;
    request.set_query("SELECT name FROM shop.goods WHERE id = 1");
    tholos::v1::ExecuteResponse response;
    return stub->Execute(&context, request, &response).error_code();
  };
  const std::string shown = token.output.substr(0, token.output.find('\n'));
  EXPECT_EQ(ask(shown), grpc::StatusCode::OK) << token.output;
  EXPECT_EQ(ask(shown + "x"), grpc::StatusCode::UNAUTHENTICATED);

  // Who did what: on the node that was asked.
  std::string audited;
  for (int n = 0; n < 3; ++n) {
    EXPECT_EQ(cluster_.Terminate(n), 0);
    std::ostringstream text;
    text << std::ifstream(cluster_.directory(n) + "/audit.log").rdbuf();
    audited += text.str();
  }
  EXPECT_THAT(audited, HasSubstr("\"event\":\"schema\",\"role\":\"root\""));
  EXPECT_THAT(audited, HasSubstr("\"event\":\"roles\",\"role\":\"root\""));
  EXPECT_THAT(audited, HasSubstr("\"what\":\"SELECT name FROM shop.goods WHERE id = 1\""));
  EXPECT_THAT(audited, HasSubstr("\"event\":\"refused\",\"role\":\"clerk\""));
  EXPECT_THAT(audited, HasSubstr("\"what\":\"password\",\"outcome\":\"Provided username"));
  EXPECT_THAT(audited, Not(HasSubstr("of root")));
}

TEST_F(ClosedCluster, KeepsServingWhileCertificatesAndPasswordsChange) {
  StartAll();
  for (const char* statement :
       {"CREATE ROLE web WITH PASSWORD = 'old' AND LOGIN = true AND SUPERUSER = true",
        "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
        "3}",
        "CREATE TABLE shop.goods (id int PRIMARY KEY, name text)"}) {
    ASSERT_EQ(Tholos({"cql", "-e", statement}).exit_code, 0) << statement;
  }
  std::future<ProcessResult> drivers = std::async(std::launch::async, [&] {
    return Tholos({"bench", "--protocol", "cql", "--seconds", "14", "--rate", "500", "write"});
  });
  client::Options options;
  options.contact_points = {cluster_.host(0)};
  options.user = "web";
  options.password = "old";
  options.tls.authority = made() + "/ca.crt";
  const auto web = client::Client::Connect(options);
  ASSERT_TRUE(web.ok()) << web.status();
  // It keeps the sessions that it has; a new one would need the new password.
  for (int i = 0; i < 200; ++i)
    ASSERT_TRUE(
        (*web)->Execute({"INSERT INTO shop.goods (id, name) VALUES (?, 'x')", {i}}).Get().ok());
  std::atomic<bool> done = false;
  std::future<absl::Status> calls = std::async(std::launch::async, [&] {
    for (int i = 0; !done; ++i) {
      const auto written =
          (*web)->Execute({"INSERT INTO shop.goods (id, name) VALUES (?, 'x')", {i}}).Get();
      if (!written.ok()) return written.status();
    }
    return absl::OkStatus();
  });

  SignForNodes();
  const ProcessResult altered = Tholos({"cql", "-e", "ALTER ROLE web WITH PASSWORD = 'new'"});
  EXPECT_EQ(altered.exit_code, 0) << altered.output;
  for (int n = 0; n < 3; ++n) {
    EXPECT_TRUE(Eventually(absl::Seconds(20), [&] {
      const std::string log = cluster_.LogOf(n);
      return log.find("new certificates are in use between nodes") != std::string::npos &&
             log.find("new certificates are in use for drivers") != std::string::npos;
    })) << cluster_.LogOf(n);
  }
  EXPECT_EQ(Tholos({"status", "--wait-up", "3"}).exit_code, 0);
  const ProcessResult result = drivers.get();
  EXPECT_EQ(result.exit_code, 0) << result.output;
  EXPECT_THAT(result.output, Not(HasSubstr("first error")));
  done = true;
  const absl::Status failed = calls.get();
  EXPECT_TRUE(failed.ok()) << failed;
}

TEST_F(ClosedCluster, EveryPortKeepsItsCertificateWhileTheFilesAreWrong) {
  StartAll();
  std::ofstream(made() + "/nodes/db/node.crt") << "half of a copy";
  ASSERT_TRUE(Eventually(absl::Seconds(20), [&] {
    return cluster_.LogOf(0).find("the job native.certificates fails") != std::string::npos &&
           cluster_.LogOf(0).find("the job rpc.certificates fails") != std::string::npos;
  })) << cluster_.LogOf(0);
  const ProcessResult drivers =
      Tholos({"bench", "--protocol", "cql", "--seconds", "3", "--rate", "10", "write"});
  EXPECT_EQ(drivers.exit_code, 0) << drivers.output;
  const ProcessResult tasks = Tholos({"tasks"});
  EXPECT_EQ(tasks.exit_code, 0) << tasks.output;
  EXPECT_THAT(tasks.output, HasSubstr("the job grpc.certificates fails"));
}

TEST_F(ClosedCluster, RefusesANodeOfAnotherCluster) {
  StartAll();
  ProcessCluster other(1);
  const std::string directory = other.root() + "/certificates";
  Certificates({"authority", directory, "--name", "another"});
  Certificates({"node", directory, other.address(0), "--out", directory + "/db"});
  std::vector<std::string> arguments = Settings(directory + "/db");
  arguments.insert(arguments.end(), {"--set", "seeds=" + cluster_.address(0)});
  other.set_extra_arguments(arguments);
  other.Start(0);
  EXPECT_TRUE(Eventually(absl::Seconds(30), [&] {
    return other.LogOf(0).find("was signed by \"tholos\"") != std::string::npos;
  })) << other.LogOf(0);
  EXPECT_TRUE(Eventually(absl::Seconds(30), [&] {
    return cluster_.LogOf(0).find("refused a connection from") != std::string::npos;
  })) << cluster_.LogOf(0);
  EXPECT_EQ(Tholos({"status", "--wait-up", "3"}).exit_code, 0);
}

}  // namespace
}  // namespace tholos::cluster_test
