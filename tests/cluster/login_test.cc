// Who may do what over gRPC, where nodes ask who one is.
#include <google/protobuf/descriptor.h>
#include <grpcpp/generic/generic_stub.h>

#include <fstream>
#include <future>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "client/client.h"
#include "client/login.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {
namespace {

using ::testing::HasSubstr;

class Logins : public testing::Test {
 protected:
  explicit Logins(const std::string& authorizer = "roles") : cluster_(1) {
    cluster_.set_extra_arguments({"--shards", "2", "--set", "authenticator=password", "--set",
                                  "authorizer=" + authorizer, "--set", "superuser=root", "--set",
                                  "superuser_password=of root"});
    cluster_.StartAll();
  }
  void SetUp() override {
    ASSERT_TRUE(Eventually(absl::Seconds(60), [&] {
      return Tholos({"root", "of root"}, {"status"}).exit_code == 0;
    })) << Tholos({"root", "of root"}, {"status"}).output;
    ASSERT_EQ(Cql({"root", "of root"}, "CREATE ROLE clerk WITH PASSWORD = 'x:y' AND LOGIN = true")
                  .exit_code,
              0);
  }

  ProcessResult Tholos(const client::Login& login, std::vector<std::string> arguments) {
    std::vector<std::string> all = {"/usr/bin/env",
                                    absl::StrCat("THOLOS_USER=", login.user),
                                    absl::StrCat("THOLOS_PASSWORD=", login.password),
                                    BinaryPath("tholos"),
                                    "--host",
                                    cluster_.host(0)};
    all.insert(all.end(), arguments.begin(), arguments.end());
    return RunProcess(all);
  }
  ProcessResult Cql(const client::Login& login, const std::string& statement) {
    return Tholos(login, {"cql", "-e", statement});
  }

  // An empty request to a route.
  grpc::StatusCode Ask(const client::Login& login, const std::string& route) {
    grpc::GenericStub stub(client::OpenChannel(cluster_.host(0), {}, login));
    grpc::ClientContext context;
    const grpc::Slice nothing;
    const grpc::ByteBuffer request(&nothing, 1);
    grpc::ByteBuffer response;
    std::promise<grpc::Status> answered;
    stub.UnaryCall(&context, route, grpc::StubOptions(), &request, &response,
                   [&](grpc::Status status) { answered.set_value(std::move(status)); });
    return answered.get_future().get().error_code();
  }

  ProcessCluster cluster_;
};

TEST_F(Logins, TheRoutesOfOperatorsAreClosedToOtherRoles) {
  const auto* admin =
      google::protobuf::DescriptorPool::generated_pool()->FindServiceByName("tholos.v1.Admin");
  ASSERT_NE(admin, nullptr);
  ASSERT_GT(admin->method_count(), 20);
  for (int i = 0; i < admin->method_count(); ++i) {
    const std::string route = absl::StrCat("/tholos.v1.Admin/", admin->method(i)->name());
    EXPECT_EQ(Ask({}, route), grpc::StatusCode::PERMISSION_DENIED) << route;
    EXPECT_EQ(Ask({"clerk", "x:y"}, route) != grpc::StatusCode::PERMISSION_DENIED,
              route.ends_with("/GetSchema") || route.ends_with("/GetActivity") ||
                  route.ends_with("/GetBackupJob") || route.ends_with("/GetRingChange"))
        << route;
    // Whoever guesses is made to wait.
    if (i % 10 == 0)
      EXPECT_EQ(Ask({"root", "wrong"}, route), grpc::StatusCode::UNAUTHENTICATED) << route;
  }
  EXPECT_EQ(Ask({"root", "of root"}, "/tholos.v1.Admin/GetStatus"), grpc::StatusCode::OK);
}

TEST_F(Logins, EveryRouteOfClientsIsForThoseWhoHaveLoggedIn) {
  const auto* clients =
      google::protobuf::DescriptorPool::generated_pool()->FindServiceByName("tholos.v1.Tholos");
  ASSERT_NE(clients, nullptr);
  for (int i = 0; i < clients->method_count(); ++i) {
    if (clients->method(i)->client_streaming()) continue;  // a session: below
    const std::string route = absl::StrCat("/tholos.v1.Tholos/", clients->method(i)->name());
    EXPECT_EQ(Ask({}, route), grpc::StatusCode::PERMISSION_DENIED) << route;
    EXPECT_NE(Ask({"clerk", "x:y"}, route), grpc::StatusCode::PERMISSION_DENIED) << route;
  }
  client::Options nobody;
  nobody.contact_points = {cluster_.host(0)};
  nobody.connect_timeout = absl::Seconds(2);
  EXPECT_FALSE(client::Client::Connect(nobody).ok());
  // Who made the role lets them in.
  ASSERT_EQ(Cql({"root", "of root"}, "CREATE ROLE anonymous").exit_code, 0);
  nobody.connect_timeout = absl::Seconds(10);
  EXPECT_TRUE(client::Client::Connect(nobody).ok());
}

TEST_F(Logins, StatementsAreThoseOfTheRole) {
  constexpr char kCreate[] =
      "CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}";
  EXPECT_THAT(Cql({}, kCreate).output, HasSubstr("You have not logged in"));
  EXPECT_THAT(Cql({"clerk", "x:y"}, kCreate).output,
              HasSubstr("User clerk has no CREATE permission"));
  EXPECT_THAT(Cql({"clerk", "x"}, kCreate).output, HasSubstr("password are incorrect"));
  EXPECT_EQ(Cql({"root", "of root"}, kCreate).exit_code, 0);

  client::Options options;
  options.contact_points = {cluster_.host(0)};
  options.user = "clerk";
  options.password = "x:y";
  const auto clerk = client::Client::Connect(options);
  ASSERT_TRUE(clerk.ok()) << clerk.status();
  const auto roles = (*clerk)->Execute({"LIST ROLES"}).Get();
  ASSERT_TRUE(roles.ok()) << roles.status();
  EXPECT_EQ(std::distance(roles->begin(), roles->end()), 1);
  EXPECT_TRUE(absl::IsPermissionDenied((*clerk)->Execute({"DROP KEYSPACE k"}).Get().status()));

  const auto as_root = [this](const char* text) {
    EXPECT_EQ(Cql({"root", "of root"}, text).exit_code, 0);
  };
  as_root("CREATE TABLE k.t (p int PRIMARY KEY, v text) WITH cdc = true");
  const client::Statement select("SELECT * FROM k.t WHERE p = ?", {1});
  EXPECT_TRUE(absl::IsPermissionDenied((*clerk)->Watch(select).status()));
  as_root("GRANT SELECT ON k.t TO clerk");
  const auto watcher = (*clerk)->Watch(select);
  ASSERT_TRUE(watcher.ok()) << watcher.status();
  as_root("INSERT INTO k.t (p, v) VALUES (1, 'new')");
  auto batch = (*watcher)->Next();
  while (batch.ok() && batch->changes.empty()) batch = (*watcher)->Next();
  ASSERT_TRUE(batch.ok()) << batch.status();
  EXPECT_EQ(batch->changes[0].row().At<std::string>("v"), "new");
}

TEST_F(Logins, NodetoolLogsIn) {
  const auto status = [&](std::vector<std::string> login) {
    login.insert(login.begin(), "nodetool");
    login.emplace_back("status");
    return Tholos({}, std::move(login));
  };
  EXPECT_THAT(status({}).output, HasSubstr("You have not logged in"));
  EXPECT_EQ(status({"-u", "root", "-pw", "of root"}).exit_code, 0);
  EXPECT_THAT(status({"-u", "root", "-pw", "wrong"}).output, HasSubstr("password are incorrect"));
  const std::string file = cluster_.root() + "/passwords";
  for (const char* text : {"# JMX users\nclerk x:y\nroot \tof root\r\n", "of root\n"}) {
    std::ofstream(file) << text;
    EXPECT_EQ(status({"--username", "root", "-pwf", file}).exit_code, 0) << text;
  }
  std::ofstream(file) << "a b\nc d\n";
  EXPECT_THAT(status({"-u", "root", "-pwf", file}).output, HasSubstr("no password for 'root'"));
  EXPECT_THAT(status({"-u", "root", "-pwf", file + "x"}).output, HasSubstr("cannot read"));
}

class PasswordsOnly : public Logins {
 protected:
  PasswordsOnly() : Logins("allow_all") {}

  // Runs one statement in an open session, and returns the message of its error.
  static std::string ErrorIn(
      grpc::ClientReaderWriter<v1::SessionRequest, v1::SessionResponse>& session) {
    v1::SessionRequest request;
    request.add_calls()->mutable_execute()->set_query("SELECT key FROM system.local");
    v1::SessionResponse response;
    if (!session.Write(request) || !session.Read(&response)) return "the session has ended";
    return response.answers(0).error().message();
  }
  void Restart() {
    ASSERT_EQ(cluster_.Terminate(0), 0);
    cluster_.Start(0);
    ASSERT_TRUE(
        Eventually(absl::Seconds(60), [&] { return Tholos(root_, {"status"}).exit_code == 0; }));
  }

  const client::Login root_ = {"root", "of root"};
};

TEST_F(PasswordsOnly, EveryRouteNeedsALogin) {
  for (const char* name : {"tholos.v1.Tholos", "tholos.v1.Admin"}) {
    const auto* service =
        google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(name);
    ASSERT_NE(service, nullptr);
    for (int i = 0; i < service->method_count(); ++i) {
      if (service->method(i)->client_streaming()) continue;
      const std::string route = absl::StrCat("/", name, "/", service->method(i)->name());
      EXPECT_EQ(Ask({}, route), grpc::StatusCode::PERMISSION_DENIED) << route;
    }
  }
  grpc::ClientContext context;
  const auto stub = v1::Tholos::NewStub(client::OpenChannel(cluster_.host(0), {}, {}));
  EXPECT_EQ(ErrorIn(*stub->Session(&context)), "You have not logged in");
  EXPECT_EQ(Ask({}, "/grpc.health.v1.Health/Check"), grpc::StatusCode::OK) << "probes";
  EXPECT_EQ(Tholos({"clerk", "x:y"}, {"status"}).exit_code, 0);
  EXPECT_THAT(cluster_.LogOf(0), HasSubstr("passwords do not protect the internode port"));
}

TEST_F(PasswordsOnly, ClientsWithoutALoginAreAdmittedUntilAnonymousIsDropped) {
  ASSERT_EQ(Cql(root_, "CREATE ROLE anonymous").exit_code, 0);
  ASSERT_NO_FATAL_FAILURE(Restart());
  EXPECT_THAT(Cql({}, "LIST ROLES").output, HasSubstr("anonymous"));
  EXPECT_THAT(Tholos({}, {"status"}).output, HasSubstr("DROP ROLE anonymous"));
  EXPECT_THAT(cluster_.LogOf(0), HasSubstr("DROP ROLE anonymous"));
  {
    grpc::ClientContext context;
    const auto stub = v1::Tholos::NewStub(client::OpenChannel(cluster_.host(0), {}, {}));
    const auto session = stub->Session(&context);
    EXPECT_EQ(ErrorIn(*session), "");
    ASSERT_EQ(Cql(root_, "DROP ROLE anonymous").exit_code, 0);
    EXPECT_EQ(ErrorIn(*session), "You have not logged in");
  }
  ASSERT_NO_FATAL_FAILURE(Restart());
  EXPECT_THAT(Tholos({}, {"status"}).output, HasSubstr("You have not logged in"));
  EXPECT_THAT(Tholos(root_, {"status"}).output, testing::Not(HasSubstr("anonymous")));
}

}  // namespace
}  // namespace tholos::cluster_test
