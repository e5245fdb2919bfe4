// Both ends in memory: what one writes, the other is fed.
#include "rpc/tls/tls.h"

#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <utility>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "rpc/tls/test_certificates.h"
#include "rpc/tls/token.h"

namespace tholos::rpc {
namespace {

using testing::HasSubstr;

std::unique_ptr<TlsContext> Load(const TlsFiles& files,
                                 PeerCertificate peers = PeerCertificate::kRequired) {
  auto context = TlsContext::Load(files, peers);
  EXPECT_TRUE(context.ok()) << context.status();
  return *std::move(context);
}

// What `from` has to say, in full; true if it was something.
bool Carry(TlsSession& from, TlsSession& to) {
  std::string bytes;
  from.TakeOutput(&bytes);
  if (!bytes.empty()) to.Feed(bytes);
  return !bytes.empty();
}

struct Outcome {
  std::string dialling;  // errors
  std::string dialled;
};

// A handshake, and "hello" from the dialling side; what each says if it fails.
Outcome Greet(TlsSession& dialling, TlsSession& dialled) {
  char bytes[64];
  bool sent = false;
  for (int i = 0; i < 10; ++i) {
    if (std::exchange(sent, sent || dialling.established()) != sent) dialling.Write("hello");
    bool moved = Carry(dialling, dialled);
    if (dialled.error().empty() && dialled.Read(bytes, sizeof(bytes)) == 5) {
      EXPECT_EQ(std::string(bytes, 5), "hello");
      return {};
    }
    moved = Carry(dialled, dialling) || moved;
    if (dialling.error().empty()) (void)dialling.Read(bytes, sizeof(bytes));
    if (!moved) break;
  }
  return {dialling.error(), dialled.error()};
}

TEST(TlsSession, TwoNodesKnowEachOther) {
  TestCertificates made;
  const auto a = Load(made.ForNode("a", {"10.0.0.1", "a.example.org"}));
  const auto b = Load(made.ForNode("b", {"10.0.0.2", "::1"}));
  for (const char* host : {"10.0.0.2", "[::1]", ""}) {
    TlsSession dialling(*a, host);
    TlsSession dialled(*b);
    const Outcome outcome = Greet(dialling, dialled);
    EXPECT_EQ(outcome.dialling + outcome.dialled, "") << host;
    EXPECT_EQ(dialled.peer_name(), "a");
    EXPECT_EQ(dialling.peer_name(), "b");
    EXPECT_EQ(dialled.protocol(), "TLSv1.3");
    EXPECT_TRUE(dialled.CheckPeerIsNode("a.example.org").ok());
    EXPECT_TRUE(dialled.CheckPeerIsNode("").ok());
    EXPECT_EQ(dialled.CheckPeerIsNode("10.0.0.3").message(),
              "the certificate of \"a\" was made for 10.0.0.1, a.example.org, not for 10.0.0.3");
  }
}

TEST(TlsSession, BothSidesHearWhyOneIsRefused) {
  TestCertificates made;
  TestCertificates other("another cluster");
  const auto node = Load(made.ForNode("node", {"10.0.0.1"}));
  const auto stranger = Load(other.ForNode("stranger", {"10.0.0.1"}));
  const auto expired = Load(made.ForNode("old", {"10.0.0.1"}, -absl::Hours(1)));
  const struct {
    const TlsContext& dialling;
    const TlsContext& dialled;
    const char* host;
    const char* dialling_says;
    const char* dialled_says;
  } cases[] = {
      {*node, *node, "10.0.0.9",
       "the certificate of \"node\" is refused: it was made for 10.0.0.1, not for 10.0.0.9",
       "the peer refused this side's certificate"},
      {*node, *expired, "10.0.0.1", "the certificate of \"old\" is refused: it expired on 20",
       "the peer refused this side's certificate: certificate expired"},
      {*expired, *node, "10.0.0.1", "the peer refused this side's certificate: certificate expired",
       "the certificate of \"old\" is refused: it expired on 20"},
      {*node, *stranger, "10.0.0.1",
       "the certificate of \"stranger\" is refused: it was signed by \"another cluster\", who is "
       "not in ",
       "the peer refused this side's certificate: unknown CA"},
  };
  for (const auto& c : cases) {
    TlsSession dialling(c.dialling, c.host);
    TlsSession dialled(c.dialled);
    const Outcome outcome = Greet(dialling, dialled);
    EXPECT_THAT(outcome.dialling, HasSubstr(c.dialling_says));
    EXPECT_THAT(outcome.dialled, HasSubstr(c.dialled_says));
  }
}

TEST(TlsSession, AClientsCertificateIsNoNodes) {
  TestCertificates made;
  const auto node = Load(made.ForNode("node", {"10.0.0.1"}));
  const auto client = Load(made.ForClient("web"));
  TlsSession dialling(*client, "10.0.0.1");
  TlsSession dialled(*node);
  const Outcome outcome = Greet(dialling, dialled);
  EXPECT_EQ(outcome.dialling + outcome.dialled, "");
  EXPECT_EQ(dialled.peer_name(), "web");
  EXPECT_EQ(dialled.CheckPeerIsNode("").message(),
            "the certificate of \"web\" is one of a client, not of a node");
  // Nor may it serve.
  TlsSession to_client(*node, "10.0.0.1");
  TlsSession serving(*client);
  EXPECT_THAT(Greet(to_client, serving).dialling,
              HasSubstr("the certificate of \"web\" is refused"));
}

TEST(TlsContext, NamesTheFileThatIsWrong) {
  TestCertificates made;
  TlsFiles files = made.ForNode("node", {"10.0.0.1"});
  const TlsFiles other = made.ForNode("other", {"10.0.0.1"});
  for (std::string TlsFiles::* member :
       {&TlsFiles::certificate, &TlsFiles::key, &TlsFiles::authority}) {
    TlsFiles wrong = files;
    wrong.*member = made.directory() + "missing";
    const auto context = TlsContext::Load(wrong, PeerCertificate::kRequired);
    ASSERT_FALSE(context.ok());
    EXPECT_THAT(std::string(context.status().message()), HasSubstr(wrong.*member));
  }
  files.key = other.key;
  EXPECT_FALSE(TlsContext::Load(files, PeerCertificate::kRequired).ok()) << "another one's key";
}

// A driver: OpenSSL's own client, with a certificate and sessions that it keeps.
class Driver {
 public:
  explicit Driver(const TlsFiles& files) {
    SSL_CTX_use_certificate_file(context_, files.certificate.c_str(), SSL_FILETYPE_PEM);
    SSL_CTX_use_PrivateKey_file(context_, files.key.c_str(), SSL_FILETYPE_PEM);
  }
  ~Driver() {
    SSL_SESSION_free(kept_);
    SSL_CTX_free(context_);
  }
  Driver(const Driver&) = delete;

  // Says hello and hears an answer, then the server ends. True if the kept session was taken up.
  bool Connect(const TlsContext& context, int version) {
    SSL* client = SSL_new(context_);
    BIO* in = BIO_new(BIO_s_mem());
    BIO* out = BIO_new(BIO_s_mem());
    SSL_set_bio(client, in, out);
    SSL_set_connect_state(client);
    SSL_set_min_proto_version(client, version);
    SSL_set_max_proto_version(client, version);
    if (kept_ != nullptr) SSL_set_session(client, kept_);
    TlsSession server(context);
    const auto carry = [&] {
      char bytes[16 << 10];
      for (int n = 0; (n = BIO_read(out, bytes, sizeof(bytes))) > 0;) {
        server.Feed({bytes, static_cast<size_t>(n)});
      }
      const int read = server.Read(bytes, sizeof(bytes));
      if (read > 0) server.Write("answer");
      std::string answer;
      server.TakeOutput(&answer);
      BIO_write(in, answer.data(), static_cast<int>(answer.size()));
      return read;
    };
    for (int i = 0; i < 4 && SSL_do_handshake(client) != 1; ++i) EXPECT_GE(carry(), 0);
    EXPECT_TRUE(SSL_is_init_finished(client));
    if (const STACK_OF(X509_NAME)* names = SSL_get0_peer_CA_list(client); names != nullptr) {
      EXPECT_EQ(sk_X509_NAME_num(names), 1) << "whose certificates are accepted";
    }
    EXPECT_EQ(SSL_write(client, "hello", 5), 5);
    EXPECT_EQ(carry(), 5);
    EXPECT_EQ(server.peer_name(), "user") << "in a session that was taken up, too";
    char answer[16];
    EXPECT_EQ(SSL_read(client, answer, sizeof(answer)), 6);
    server.End();
    carry();
    const int end = SSL_read(client, answer, sizeof(answer));
    EXPECT_EQ(SSL_get_error(client, end), SSL_ERROR_ZERO_RETURN) << "close_notify";
    const bool resumed = SSL_session_reused(client) != 0;
    Forget();
    kept_ = SSL_get1_session(client);
    SSL_shutdown(client);
    SSL_free(client);
    return resumed;
  }
  void Forget() { SSL_SESSION_free(std::exchange(kept_, nullptr)); }

 private:
  SSL_CTX* const context_ = SSL_CTX_new(TLS_client_method());
  SSL_SESSION* kept_ = nullptr;
};

TEST(TlsContext, SessionsOfClientsWithCertificatesAreTakenUpAgain) {
  TestCertificates made;
  const auto context = Load(made.ForNode("node", {"10.0.0.1"}));
  Driver driver(made.ForClient("user"));
  for (const int version : {TLS1_2_VERSION, TLS1_3_VERSION}) {
    EXPECT_FALSE(driver.Connect(*context, version)) << "the first";
    EXPECT_TRUE(driver.Connect(*context, version));
    EXPECT_TRUE(driver.Connect(*context, version));
    driver.Forget();
  }
}

TEST(TlsContext, NewFilesEndOldSessions) {
  TestCertificates made;
  const auto context = Load(made.ForNode("node", {"10.0.0.1"}));
  Driver driver(made.ForClient("user"));
  EXPECT_FALSE(driver.Connect(*context, TLS1_3_VERSION));
  EXPECT_FALSE(*context->ReloadIfChanged());
  made.ForNode("node", {"10.0.0.1"});
  const auto reloaded = context->ReloadIfChanged();
  ASSERT_TRUE(reloaded.ok());
  EXPECT_TRUE(*reloaded);
  EXPECT_FALSE(driver.Connect(*context, TLS1_3_VERSION)) << "a new handshake, without an error";
}

TEST(Certificate, SaysWhatItIs) {
  const Certificate authority = *MakeCertificate({.use = CertificateUse::kAuthority,
                                                  .name = "shop",
                                                  .begins = absl::FromUnixSeconds(1'700'000'000),
                                                  .expires = absl::FromUnixSeconds(2'000'000'000)},
                                                 nullptr);
  const auto facts = ReadCertificate(authority.certificate);
  ASSERT_TRUE(facts.ok());
  EXPECT_EQ(facts->name, "shop");
  EXPECT_EQ(facts->issuer, "shop");
  EXPECT_EQ(facts->purpose, "authority");
  EXPECT_EQ(facts->begins, "2023-11-14 22:13:20 UTC");
  const auto node = MakeCertificate({.name = "db", .hosts = {"db,IP:10.0.0.1"}}, &authority);
  EXPECT_EQ(node.status().message(),
            "'db,IP:10.0.0.1' is neither the name of a host nor an address");
  EXPECT_FALSE(ReadCertificate("nothing").ok());
  const Certificate leaf = *MakeCertificate({.name = "db", .hosts = {"db"}}, &authority);
  EXPECT_FALSE(MakeCertificate({.name = "x"}, &leaf).ok()) << "signed by one that may not sign";
}

TEST(Token, NamesARoleUntilItExpires) {
  const absl::Time now = absl::FromUnixSeconds(1'800'000'000);
  const auto authority = [&](const char* name) {
    return *MakeCertificate({.use = CertificateUse::kAuthority,
                             .name = name,
                             .begins = now - absl::Hours(1),
                             .expires = now + absl::Hours(1)},
                            nullptr);
  };
  const Certificate ours = authority("ours");
  const Certificate older = authority("older");
  const std::string both = older.certificate + ours.certificate;
  const std::string token = *MakeToken("web \"x\"", now + absl::Minutes(1), ours);
  EXPECT_EQ(*CheckToken(token, both, now), "web \"x\"");
  EXPECT_EQ(CheckToken(token, both, now + absl::Hours(1)).status().message(),
            "the token of \"web \"x\"\" has expired");
  EXPECT_EQ(CheckToken(token, older.certificate, now).status().message(),
            "the token was signed by none of this node's authorities");
  // A token is refused if it was changed to another role or a longer life, or if it was cut.
  std::string other = *MakeToken("root", now + absl::Minutes(1), ours);
  other.replace(other.rfind('.'), std::string::npos, token.substr(token.rfind('.')));
  EXPECT_FALSE(CheckToken(other, both, now).ok());
  std::string longer = token;
  ++longer[longer.find('.') + 1];
  EXPECT_FALSE(CheckToken(longer, both, now).ok());
  for (size_t length = 0; length < token.size(); ++length)
    EXPECT_FALSE(CheckToken(token.substr(0, length), both, now).ok()) << length;
  EXPECT_FALSE(CheckToken(token, "", now).ok());
  // A node's certificate signs nothing.
  const Certificate node = *MakeCertificate({.name = "db", .hosts = {"db"}}, &ours);
  EXPECT_FALSE(
      CheckToken(*MakeToken("web", now + absl::Hours(1), node), node.certificate, now).ok());
}

}  // namespace
}  // namespace tholos::rpc
