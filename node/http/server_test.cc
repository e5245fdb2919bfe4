#include "node/http/server.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <vector>

#include "base/real/real_clock.h"
#include "base/strings.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/http/request.h"
#include "node/listen.h"

namespace tholos::node::http {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST(HttpRequest, ReadsWhatCame) {
  const Request get = ReadRequest("GET /metrics?a=b HTTP/1.1\r\nHost: x\r\n\r\nGET /");
  EXPECT_EQ(get.error, 0);
  EXPECT_EQ(get.path, "/metrics");
  EXPECT_TRUE(get.keep_alive);
  EXPECT_FALSE(get.head);
  EXPECT_EQ(get.bytes, 38u);
  EXPECT_EQ(ReadRequest("GET / HTTP/1.1\r\nHost: x\r\n").bytes, 0u);
  EXPECT_TRUE(ReadRequest("HEAD / HTTP/1.0\r\n\r\n").head);
  EXPECT_FALSE(ReadRequest("HEAD / HTTP/1.0\r\n\r\n").keep_alive);
  EXPECT_FALSE(ReadRequest("GET / HTTP/1.1\r\nCONNECTION:  Close \r\n\r\n").keep_alive);
}

TEST(HttpRequest, RefusesWhatItDoesNotTake) {
  const std::pair<std::string, int> kCases[] = {
      {"\r\n\r\n", 400},
      {"GET\r\n\r\n", 400},
      {"GET  HTTP/1.1\r\n\r\n", 400},
      {"GET x HTTP/1.1\r\n\r\n", 400},
      {"GET / HTTP/1.1\r\nno colon\r\n\r\n", 400},
      {"GET / HTTP/2\r\n\r\n", 505},
      {"POST / HTTP/1.1\r\n\r\n", 405},
      {"GET / HTTP/1.1\r\nHost : x\r\n\r\n", 400},
      {"GET / HTTP/1.1\r\nHost: x\ny: z\r\n\r\n", 400},
      {"POST /console/query HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n", 400},
      {"POST /console/query HTTP/1.1\r\nContent-Length: 1048577\r\n\r\n", 413},
      {"GET / HTTP/1.1\r\nContent-Length: 5\r\n\r\n", 413},
      {"GET / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n", 413},
      {"GET /" + std::string(kRequestBytesMax, 'x'), 431},
  };
  for (const auto& [text, error] : kCases) {
    EXPECT_EQ(ReadRequest(text).error, error) << text.substr(0, 60);
    EXPECT_FALSE(ReadRequest(text).keep_alive);
  }
}

class HttpServer : public ::testing::Test {
 protected:
  void SetUp() override {
    // A port that was free a moment ago.
    const int probe = *Listen({"127.0.0.1", 0}, false);
    sockaddr_in name{};
    socklen_t length = sizeof(name);
    getsockname(probe, reinterpret_cast<sockaddr*>(&name), &length);
    close(probe);
    port_ = ntohs(name.sin_port);
    auto server = Server::Start({"127.0.0.1", port_}, clock_,
                                [](std::string_view path) -> std::optional<Page> {
                                  if (path == "/large")
                                    return Page{.text = std::string(5 << 20, 'x')};
                                  if (path == "/busy") return Page{.status = 503, .text = "busy\n"};
                                  return std::nullopt;
                                });
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
  }

  int Connect() const {
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    sockaddr_in name{};
    name.sin_family = AF_INET;
    name.sin_port = htons(port_);
    name.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(connect(fd, reinterpret_cast<const sockaddr*>(&name), sizeof(name)), 0);
    return fd;
  }
  // Sends `text` and reads until the server closes.
  std::string Ask(const std::string& text) const {
    const int fd = Connect();
    EXPECT_EQ(send(fd, text.data(), text.size(), MSG_NOSIGNAL), ssize_t(text.size()));
    std::string answer;
    std::vector<char> buffer(1 << 16);
    for (ssize_t n; (n = recv(fd, buffer.data(), buffer.size(), 0)) > 0;) {
      answer.append(buffer.data(), size_t(n));
    }
    close(fd);
    return answer;
  }

  base::RealClock clock_;
  uint16_t port_ = 0;
  std::unique_ptr<Server> server_;
};

TEST_F(HttpServer, AnswersOneAfterTheOther) {
  const std::string answers =
      Ask("GET /busy HTTP/1.1\r\n\r\nHEAD /large HTTP/1.1\r\n\r\nGET /none HTTP/1.1\r\nConnection: "
          "close\r\n\r\n");
  EXPECT_THAT(answers, StartsWith("HTTP/1.1 503 Service Unavailable\r\n"));
  EXPECT_THAT(answers, HasSubstr("\r\n\r\nbusy\nHTTP/1.1 200 OK\r\n"));
  EXPECT_THAT(answers, HasSubstr("Content-Length: 5242880\r\n"));
  EXPECT_THAT(answers, HasSubstr("\r\n\r\nHTTP/1.1 404 Not Found\r\n"));
  EXPECT_TRUE(answers.ends_with("\r\n\r\nthere is no page /none\n"));
}

TEST_F(HttpServer, SendsAnAnswerThatNoSocketHoldsAtOnce) {
  EXPECT_GT(Ask("GET /large HTTP/1.0\r\n\r\n").size(), 5u << 20);
}

TEST_F(HttpServer, ConnectionsThatDoNothingGiveWay) {
  std::vector<int> idle;
  for (int i = 0; i < 100; ++i) idle.push_back(Connect());
  EXPECT_THAT(Ask("GET /busy HTTP/1.0\r\n\r\n"), HasSubstr("busy"));
  for (const int fd : idle) close(fd);
}

TEST_F(HttpServer, AnAddressInUseIsNamed) {
  const auto second = Server::Start({"127.0.0.1", port_}, clock_, nullptr);
  EXPECT_EQ(
      std::string(second.status().message()),
      base::StrCat("cannot listen for HTTP on 127.0.0.1:", port_, ": Address already in use"));
}

}  // namespace
}  // namespace tholos::node::http
