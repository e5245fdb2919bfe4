#include "node/http/console_access.h"
#include "gtest/gtest.h"

namespace tholos::node::http {
namespace {

int StatusOfPost(const ConsoleAccess& access, const std::string& headers,
                 const Peer& peer = {"127.0.0.1"}) {
  const Request request = ReadRequest(
      "POST /console/query HTTP/1.1\r\nContent-Type: application/json\r\n" + headers + "\r\n\r\n");
  return request.error != 0 ? request.error : access.Refusal(request, peer).value_or(Page()).status;
}

TEST(ConsoleAccess, ChecksHostOriginAndLength) {
  for (const auto& [headers, status] :
       std::map<std::string, int>{{"Host: 127.0.0.1:9180\r\nOrigin: http://127.0.0.1:9180", 200},
                                  {"Host: [::1]", 200},
                                  {"host: LOCALHOST:1", 200},
                                  {"Accept: */*", 403},
                                  {"Host: 127.0.0.1.example.org", 403},
                                  {"Host: example.org\r\nHost: localhost", 403},
                                  {"Host: localhost:1\r\nOrigin: http://localhost:2", 403},
                                  {"Host: localhost\r\nOrigin: null", 403},
                                  {"Content-Length: 1048577", 413},
                                  {"Content-Length: -1", 400},
                                  {"Content-Length: 0\r\nContent-Length: 1", 400}})
    EXPECT_EQ(StatusOfPost({}, headers), status) << headers;
}

TEST(ConsoleAccess, OtherMachinesNeedAListedName) {
  EXPECT_EQ(StatusOfPost({}, "Host: localhost", {"10.0.0.9"}), 403);
  EXPECT_EQ(StatusOfPost({{"db1"}}, "Host: db1:9180", {"10.0.0.9"}), 200);
  EXPECT_EQ(StatusOfPost({{"db1"}, true}, "Host: db1:9180", {"10.0.0.9"}), 403);
  EXPECT_EQ(StatusOfPost({{"db1"}, true}, "Host: db1:9180", {"10.0.0.9", true}), 200);
}

}  // namespace

}  // namespace tholos::node::http
