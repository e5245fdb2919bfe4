#include "rpc/grpc_session.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <zlib.h>

#include <functional>
#include <random>
#include <vector>

#include "rpc/grpc_testing.h"

namespace tholos::rpc {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Side = GrpcSession::Side;
namespace raw = raw_http2;

constexpr GrpcLimits kManyCalls = {.calls_max = 20'000, .window_bytes = 1 << 20};

struct Pair {
  explicit Pair(size_t at_once = 1 << 20, GrpcLimits limits = kInternodeLimits)
      : at_once(at_once), client(Side::kDialling, limits), server(Side::kDialled, limits) {
    client.Call();
    Settle();
  }
  // Until both have nothing more to say.
  void Settle() {
    for (bool more = true; more;) {
      const std::string there = client.Take();
      EXPECT_TRUE(server.Give(there, at_once).ok());
      const std::string back = server.Take();
      EXPECT_TRUE(client.Give(back, at_once).ok());
      more = !there.empty() || !back.empty();
    }
  }
  void Send(RecordedCall& from, std::string bytes) {
    from.Send(MakeGrpcMessage(std::move(bytes)));
    Settle();
  }
  // The two ends of the first call.
  RecordedCall& asking() { return client.calls.at(0); }
  RecordedCall& asked() { return server.calls.at(0); }

  const size_t at_once;
  RecordedSession client;
  RecordedSession server;
};

TEST(GrpcSession, CarriesMessagesBothWaysHoweverTheyAreCut) {
  for (const size_t at_once : {1, 7, 1000, 1 << 20}) {
    Pair pair(at_once);
    pair.Send(pair.asking(), "a question");
    pair.Send(pair.asking(), "");
    pair.Send(pair.asked(), "an answer");
    const std::string large(at_once < 1000 ? 50'000 : 20 << 20, 'l');
    pair.Send(pair.asking(), large);
    EXPECT_TRUE(pair.asking().idle());
    EXPECT_TRUE(pair.asked().messages == (std::vector<std::string>{"a question", "", large}));
    EXPECT_LE(pair.asked().most_buffered, large.size() + 16);
    EXPECT_EQ(pair.asked().buffered, 0u);
    EXPECT_THAT(pair.asking().messages, ElementsAre("an answer"));
    EXPECT_THAT(pair.asking().ends, IsEmpty());
    EXPECT_THAT(pair.asked().ends, IsEmpty());
  }
}

TEST(GrpcSession, TheStatusOfTheEndArrives) {
  for (const bool has_answered : {false, true}) {
    Pair pair;
    pair.Send(has_answered ? pair.asked() : pair.asking(), "x");
    const absl::Status status = absl::DataLossError(" 100 %41 \"wrong\"\nand \xc3\xa9 ");
    pair.asked().Finish(GrpcStatus::Of(status));
    pair.Settle();
    EXPECT_EQ(pair.asked().closed, absl::OkStatus());
    EXPECT_THAT(pair.asking().ends, ElementsAre(status));
  }
}

TEST(GrpcSession, TheEndComesAfterWhatIsBeingSent) {
  Pair pair;
  pair.asked().Send(MakeGrpcMessage(std::string(100'000, 'x')));
  pair.asked().Finish({});
  pair.Settle();
  ASSERT_EQ(pair.asking().messages.size(), 1u);
  EXPECT_EQ(pair.asking().messages[0].size(), 100'000u);
  EXPECT_THAT(pair.asking().ends, ElementsAre(absl::OkStatus()));
}

TEST(GrpcSession, AStatusNeedsNoWindow) {
  Pair pair(1 << 20, kManyCalls);
  pair.asking().Pause();
  pair.Send(pair.asked(), std::string(kManyCalls.window_bytes - kGrpcPrefixBytes, 'w'));
  ASSERT_TRUE(pair.asked().idle());
  pair.asked().Finish({absl::StatusCode::kAborted});
  pair.Settle();
  EXPECT_THAT(pair.asking().ends, ElementsAre(absl::AbortedError("")));
}

TEST(GrpcSession, APausedCallHoldsAWindowAndStopsNoOther) {
  Pair pair(1 << 20, kManyCalls);
  pair.asked().pause_after = 1;
  const std::string message(1 << 17, 'm');
  size_t sent = 0;
  for (; pair.asking().idle() && sent < 100; ++sent) pair.Send(pair.asking(), message);
  // One was taken, of which the peer may not have heard.
  EXPECT_THAT(sent, testing::AnyOf(8, 9));
  EXPECT_EQ(pair.asked().messages.size(), 1u);
  EXPECT_GE(pair.asked().buffered, 7u << 17);
  RecordedCall& other = pair.client.Call();
  for (int i = 0; i < 200; ++i) pair.Send(other, message);
  EXPECT_EQ(pair.server.calls.at(1).messages.size(), 200u);
  pair.asked().Resume();
  pair.Settle();
  EXPECT_TRUE(pair.asking().idle());
  EXPECT_TRUE(pair.asked().messages == std::vector(sent, message));
}

TEST(GrpcSession, ManyCallsKeepTheirMessagesApart) {
  std::mt19937 random(1);
  Pair pair(997, kManyCalls);
  pair.server.yields = true;
  std::vector<std::vector<std::string>> sent(50);
  while (pair.client.calls.size() < sent.size()) pair.client.Call();
  pair.Settle();
  for (int step = 0; step < 3000; ++step) {
    const size_t i = random() % sent.size();
    if (random() % 4 == 0) {
      random() % 2 == 0 ? pair.server.calls[i].Pause() : pair.server.calls[i].Resume();
    } else if (pair.client.calls[i].idle()) {
      sent[i].emplace_back(random() % (random() % 20 == 0 ? 100'000 : 50), static_cast<char>(step));
      pair.client.calls[i].Send(MakeGrpcMessage(sent[i].back()));
    }
    if (random() % 10 == 0) pair.Settle();
  }
  for (RecordedCall& call : pair.server.calls) call.Resume();
  pair.Settle();
  for (size_t i = 0; i < sent.size(); ++i)
    EXPECT_TRUE(pair.server.calls[i].messages == sent[i]) << i;
}

TEST(GrpcSession, TheEndOfAPausedCallFollowsItsMessages) {
  RecordedSession server(Side::kDialled);
  ASSERT_TRUE(server.Give(raw::Preface() + raw::Request(1)).ok());
  RecordedCall& call = server.calls.at(0);
  call.pause_after = 1;
  ASSERT_TRUE(
      server.Give(raw::Frame(raw::kData, 1, raw::Message("a") + raw::Message("b"), raw::kEndStream))
          .ok());
  EXPECT_THAT(call.ends, IsEmpty());
  call.Resume();
  server.Take();
  EXPECT_THAT(call.messages, ElementsAre("a", "b"));
  EXPECT_THAT(call.ends, ElementsAre(absl::OkStatus()));
}

TEST(GrpcSession, AResetCallIsClosedAlthoughItsPeerReadsNothing) {
  Pair pair(1 << 20, kManyCalls);
  pair.asking().Pause();
  pair.Send(pair.asked(), std::string(5 << 20, 'r'));
  ASSERT_TRUE(pair.asked().awaits_reader());
  pair.asked().Reset();
  pair.server.session.RunDueCalls();
  EXPECT_TRUE(pair.asked().closed.has_value());
  pair.Settle();
  EXPECT_EQ(pair.asking().closed, absl::UnavailableError("the call was reset (CANCEL)"));
}

TEST(GrpcSession, ProducesNoMoreThanIsAskedForAndAFrame) {
  Pair pair;
  pair.asking().Send(MakeGrpcMessage(std::string(5 << 20, 'p')));
  for (int i = 0; i < 3; ++i) EXPECT_LT(pair.client.Take(100'000).size(), 400'000u);
}

TEST(GrpcSession, NothingIsDeliveredThatIsNotWanted) {
  Pair pair;
  pair.asked().wants = false;
  for (int i = 0; i < 20; ++i) pair.Send(pair.asking(), std::string(1 << 20, 'u'));
  EXPECT_EQ(pair.asked().messages.size(), 1u);
  EXPECT_TRUE(pair.asking().idle()) << "what is not wanted must not fill the window";
}

TEST(GrpcSession, ACallBeyondTheLimitIsRefused) {
  RecordedSession server(Side::kDialled);
  ASSERT_TRUE(server.Give(raw::Preface() + raw::Request(1)).ok());
  server.Take();
  ASSERT_TRUE(server.Give(raw::Request(3)).ok());
  constexpr uint32_t kRefusedStream = 7;
  EXPECT_EQ(server.Take(), raw::Frame(raw::kReset, 3, raw::BigEndian(kRefusedStream)));
  ASSERT_TRUE(server.Give(raw::Frame(raw::kData, 1, raw::Message("the first one"))).ok());
  ASSERT_EQ(server.calls.size(), 1u);
  EXPECT_THAT(server.calls[0].messages, ElementsAre("the first one"));
}

std::string Compressed(std::string_view plain, bool gzip) {
  z_stream zlib{};
  EXPECT_EQ(deflateInit2(&zlib, 6, Z_DEFLATED, MAX_WBITS + (gzip ? 16 : 0), 8, Z_DEFAULT_STRATEGY),
            Z_OK);
  std::string out(deflateBound(&zlib, plain.size()), '\0');
  zlib.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(plain.data()));
  zlib.avail_in = plain.size();
  zlib.next_out = reinterpret_cast<Bytef*>(out.data());
  zlib.avail_out = out.size();
  EXPECT_EQ(deflate(&zlib, Z_FINISH), Z_STREAM_END);
  deflateEnd(&zlib);
  return out.substr(0, zlib.total_out);
}

// A server that has received `data` in a call of that encoding, and then the call's end.
std::unique_ptr<RecordedSession> AfterData(const std::string& encoding, std::string_view data,
                                           size_t at_once = 1 << 20) {
  auto server = std::make_unique<RecordedSession>(Side::kDialled);
  server->message_bytes_max = 1 << 20;
  server->yields = true;
  EXPECT_TRUE(server->Give(raw::Preface()).ok());
  server->Take();
  EXPECT_TRUE(server
                  ->Give(raw::Frame(raw::kSettings, 0, "", /*flags=*/1) +
                             raw::Request(1, {{"grpc-encoding", encoding}}) +
                             raw::Frame(raw::kData, 1, data, raw::kEndStream),
                         at_once)
                  .ok());
  for (int i = 0; i < 100; ++i) server->Take();
  return server;
}

TEST(GrpcSession, InflatesMessagesHoweverTheyAreCut) {
  std::mt19937 random(2);
  std::vector<std::string> plain = {"", "short", std::string(1 << 20, 'z'),
                                    std::string(64 << 10, 'y'), ""};
  while (plain.back().size() < 100'000) plain.back() += std::to_string(random());
  for (const bool gzip : {false, true}) {
    std::string data;
    for (const std::string& each : plain) data += raw::Message(Compressed(each, gzip), true);
    for (const size_t at_once : {1, 13, 1 << 20}) {
      const auto server = AfterData(gzip ? "gzip" : "deflate", data, at_once);
      EXPECT_TRUE(server->calls.at(0).messages == plain) << at_once;
      EXPECT_THAT(server->calls[0].ends, ElementsAre(absl::OkStatus()));
    }
  }
}

TEST(GrpcSession, MessagesThatCannotBeAreRefused) {
  using enum absl::StatusCode;
  const auto refusal = [](const std::string& encoding, std::string_view data) {
    const auto server = AfterData(encoding, data);
    const RecordedCall& call = server->calls.at(0);
    EXPECT_EQ(call.messages.size(), call.malformed.ok() ? 1 : 0);
    EXPECT_LT(call.most_buffered, 2u << 20);
    EXPECT_EQ(call.buffered, 0u);
    return call.malformed.code();
  };
  const std::string packed = Compressed("body", true);
  EXPECT_EQ(refusal("snappy", raw::Message("body")), kOk);
  EXPECT_EQ(refusal("snappy", raw::Message(packed, true)), kUnimplemented);
  EXPECT_EQ(refusal("identity", raw::Message(packed, true)), kInternal);
  EXPECT_EQ(refusal("gzip", raw::Message("body", true)), kInternal);
  EXPECT_EQ(refusal("gzip", raw::Message("", true)), kInternal);
  EXPECT_EQ(refusal("gzip", raw::Message(packed.substr(0, packed.size() - 1), true)), kInternal);
  EXPECT_EQ(refusal("gzip", raw::Message(packed + "more", true)), kInternal);
  EXPECT_EQ(refusal("gzip", raw::Message(Compressed(std::string(50 << 20, 'b'), true), true)),
            kResourceExhausted);
  EXPECT_EQ(refusal("identity", std::string("\0\xff\0\0\4body", 9)), kResourceExhausted);
  EXPECT_EQ(refusal("identity", raw::Message("body").substr(0, 7)), kInternal);
}

TEST(GrpcSession, ALengthAloneTakesLittleMemory) {
  RecordedSession server(Side::kDialled);
  ASSERT_TRUE(server
                  .Give(raw::Preface() + raw::Request(1) +
                        raw::Frame(raw::kData, 1, '\0' + raw::BigEndian(16 << 20) + "some"))
                  .ok());
  EXPECT_THAT(server.calls.at(0).buffered, testing::AllOf(testing::Gt(0), testing::Lt(20'000)));
  EXPECT_TRUE(server.calls[0].awaits_writer());
}

TEST(GrpcSession, FloodsOfFramesWithoutDataEndTheSession) {
  const std::vector<std::function<std::string(uint32_t)>> floods = {
      [](uint32_t) { return raw::Frame(raw::kPing, 0, "12345678"); },
      [](uint32_t) { return raw::Frame(raw::kSettings, 0, ""); },
      [](uint32_t) { return raw::Frame(raw::kData, 1, ""); },
      [](uint32_t) { return raw::Frame(raw::kUnknown, 0, ""); },
      [](uint32_t) { return raw::Frame(raw::kWindowUpdate, 0, raw::BigEndian(1)); },
      [](uint32_t stream) { return raw::Frame(raw::kPriority, stream, raw::BigEndian(0) + '\1'); },
      [](uint32_t stream) { return raw::Request(stream); },
      [](uint32_t stream) {
        return raw::Request(stream) + raw::Frame(raw::kReset, stream, raw::BigEndian(8));
      },
  };
  for (size_t kind = 0; kind < floods.size(); ++kind) {
    RecordedSession server(Side::kDialled, kManyCalls);
    ASSERT_TRUE(server.Give(raw::Preface() + raw::Request(1)).ok());
    std::string last;
    int sent = 0;
    for (; !server.session.over() && sent <= Http2Guard::kFreeFrames; ++sent) {
      ASSERT_TRUE(server.Give(floods[kind](3 + (2 * sent))).ok());
      last = server.Take();
    }
    EXPECT_TRUE(server.session.over()) << kind;
    EXPECT_GT(sent, Http2Guard::kFreeFrames / 3) << kind;
    constexpr uint32_t kEnhanceYourCalm = 11;
    EXPECT_TRUE(last.ends_with(raw::BigEndian(kEnhanceYourCalm))) << kind;
  }
}

TEST(GrpcSession, APeerThatReadsNothingCannotPileUpRefusals) {
  RecordedSession server(Side::kDialled);
  ASSERT_TRUE(server.Give(raw::Preface() + raw::Request(1)).ok());
  uint32_t stream = 3;
  while (stream < 10'000 &&
         server.Give(raw::Request(stream) + raw::Frame(raw::kData, 1, raw::Message(""))).ok())
    stream += 2;
  EXPECT_LT(stream, 3000);
}

TEST(GrpcSession, FramesOfEndedStreamsEndTheSession) {
  const std::string reset = raw::Frame(raw::kReset, 3, raw::BigEndian(8));
  for (const std::string& frames :
       {reset + raw::Frame(raw::kData, 3, "late"), reset + raw::Request(3), raw::Request(1)}) {
    RecordedSession server(Side::kDialled, kManyCalls);
    ASSERT_TRUE(server.Give(raw::Preface() + raw::Request(3) + frames, 5).ok());
    server.Take();
    EXPECT_TRUE(server.session.over());
  }
}

TEST(GrpcSession, AClientMayCancelAllItsCalls) {
  Pair pair(1 << 20, kManyCalls);
  for (uint32_t i = 1; i < kManyCalls.calls_max; ++i) pair.Send(pair.client.Call(), "watch");
  for (RecordedCall& call : pair.client.calls) call.Reset();
  pair.Settle();
  EXPECT_THAT(pair.server.session.calls(), IsEmpty());
  pair.Send(pair.client.Call(), "again");
  EXPECT_THAT(pair.server.calls.back().messages, ElementsAre("again"));
}

TEST(GrpcSession, LongMetadataIsRefused) {
  RecordedSession server(Side::kDialled, kManyCalls);
  const std::vector<GrpcHeader> many(600, {"a", "b"});
  ASSERT_TRUE(server.Give(raw::Preface() + raw::Request(1, many) + raw::Request(3)).ok());
  EXPECT_EQ(server.calls.size(), 1u);
  EXPECT_FALSE(server.Give(raw::Request(5, std::vector<GrpcHeader>(3000, {"a", "b"}))).ok());
}

TEST(GrpcSession, WhatIsNoHttp2IsRefused) {
  EXPECT_FALSE(RecordedSession(Side::kDialled).Give("GET / HTTP/1.1\r\nHost: x\r\n\r\n").ok());
  RecordedSession client(Side::kDialling);
  client.Call();
  client.Take();
  const absl::Status status = client.Give("HTTP/1.1 400 Bad Request\r\n\r\n");
  client.Take();
  EXPECT_TRUE(!status.ok() || client.session.over());
}

// Every byte of a conversation changed in turn: errors, or other bytes in the message, but nothing
// worse.
TEST(GrpcSession, AnyByteMayBeWrong) {
  RecordedSession client(Side::kDialling);
  client.Call().Send(MakeGrpcMessage("a question"));
  const std::string there = client.Take();
  constexpr size_t kPreface = 24;
  for (size_t at = 0; at < there.size(); ++at) {
    for (const int flip : {1, 0x80, 0xff}) {
      std::string wrong = there;
      wrong[at] = static_cast<char>(wrong[at] ^ flip);
      RecordedSession server(Side::kDialled);
      const bool taken = server.Give(wrong).ok();
      EXPECT_FALSE(taken && at < kPreface) << at;
      if (!taken || server.calls.empty()) continue;
      RecordedCall& call = server.calls[0];
      EXPECT_LE(call.messages.size(), 1u) << at;
      if (at < there.size() - 10) {
        EXPECT_TRUE(call.messages.empty() || call.messages[0] == "a question") << at;
      }
      call.Send(MakeGrpcMessage("an answer"));
      call.Finish({});
      server.Take();
    }
  }
}

TEST(GrpcHeaders, TimeoutsHaveANumberAndAUnit) {
  EXPECT_EQ(ParseGrpcTimeout("99999999H"), absl::Hours(99'999'999));
  EXPECT_EQ(ParseGrpcTimeout("2M"), absl::Minutes(2));
  EXPECT_EQ(ParseGrpcTimeout("3S"), absl::Seconds(3));
  EXPECT_EQ(ParseGrpcTimeout("4m"), absl::Milliseconds(4));
  EXPECT_EQ(ParseGrpcTimeout("5u"), absl::Microseconds(5));
  EXPECT_EQ(ParseGrpcTimeout("0n"), absl::ZeroDuration());
  for (const char* wrong : {"", "S", "5", "-5S", "5s", "5 S", "99999999999S"})
    EXPECT_EQ(ParseGrpcTimeout(wrong), std::nullopt) << wrong;
}

}  // namespace
}  // namespace tholos::rpc
