// TLS by OpenSSL over buffers in memory: the sockets stay with their connections, between nodes and of
// clients alike.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"

struct ssl_ctx_st;
struct ssl_st;
struct bio_st;
struct x509_store_ctx_st;

namespace tholos::rpc {

enum class TlsMode : uint8_t {
  kOff,
  kOptional,  // both on the same port: who begins with a TLS handshake gets TLS
  kRequired,
};

struct TlsFiles {
  // PEM: this side's, then those that lead to the root; empty: of a client that has none.
  std::string certificate;
  std::string key;        // PEM
  std::string authority;  // PEM: of those who sign the peers'; empty: nobody is trusted
};

// This says what is asked of those who connect. A peer that this side connects to always shows a
// certificate that `authority` signed.
enum class PeerCertificate : uint8_t { kNotAsked, kIfShown, kRequired };

// The protocol that a server chooses among those that a client offers. gRPC's libraries require HTTP/2.
enum class Alpn : uint8_t { kNone, kHttp2 };

// What new connections start from, in both directions. Thread-safe.
//
// A client may take up the session of an earlier connection to this node again, which saves both
// the public-key arithmetic and the client its certificate: sessions travel as tickets, sealed with
// keys of the current files. When these are read again, old tickets mean nothing any more.
class TlsContext {
 public:
  // Reads the files. kFailedPrecondition names the file and what is wrong.
  static absl::StatusOr<std::unique_ptr<TlsContext>> Load(TlsFiles files, PeerCertificate peers,
                                                          Alpn alpn = Alpn::kNone);
  // Reads them again if one of them has changed; what is there stays if they are wrong. True if new
  // ones are in use. Connections keep what they began with.
  absl::StatusOr<bool> ReloadIfChanged();

  const TlsFiles& files() const { return files_; }
  std::shared_ptr<ssl_ctx_st> current() const;

 private:
  TlsContext(TlsFiles files, PeerCertificate peers, Alpn alpn)
      : files_(std::move(files)), peers_(peers), alpn_(alpn) {}
  absl::Status LoadFiles();
  std::string Stamp() const;

  const TlsFiles files_;
  const PeerCertificate peers_;
  const Alpn alpn_;
  mutable absl::Mutex mutex_;
  std::shared_ptr<ssl_ctx_st> current_ ABSL_GUARDED_BY(mutex_);
  std::string stamp_ ABSL_GUARDED_BY(mutex_);  // of the files that were read
};

// Whether a connection's first byte is that of a TLS handshake. Neither HTTP/2 nor any version of
// Cassandra's native protocol begins so.
inline bool LooksLikeTls(char first) { return first == 0x16; }

// One connection's TLS. Confined to one thread.
class TlsSession {
 public:
  // This session serves a connection that came in.
  explicit TlsSession(const TlsContext& context);
  // This session serves a connection to `host`, a name or an address, for which the peer's
  // certificate must have been made; if `host` is empty, it may have been made for any. The first
  // bytes to be sent are there at once.
  TlsSession(const TlsContext& context, std::string host);
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;

  // Bytes from the socket.
  void Feed(std::string_view bytes);
  // Decrypted bytes: how many; 0: none now; -1: the session has ended or is broken. Runs the
  // handshake.
  int Read(char* out, size_t size);
  // The handshake is over, as far as this side can tell: the other one may still refuse this one's
  // certificate.
  bool established() const;
  // When it is established.
  void Write(std::string_view bytes);
  // Why Read gave -1, in words for an operator: whose certificate was refused by whom, and why.
  const std::string& error() const { return error_; }
  // It broke before it was established, as it does where the peer speaks no TLS at all.
  bool peer_speaks_none() const { return peer_speaks_none_; }

  // "TLSv1.3", "TLS_AES_256_GCM_SHA384". When it is established.
  std::string protocol() const;
  std::string cipher() const;
  // The common name of the peer's certificate, which was verified; empty: it showed none.
  std::string peer_name() const;
  // OK: the peer's certificate is one of a node, not of a client, and made for `host` (empty: for
  // any). Only nodes' certificates may be used to serve.
  absl::Status CheckPeerIsNode(const std::string& host) const;

  // Tells the peer that nothing more will come: without it, it cannot tell the end of the stream
  // from one that somebody cut off. Nothing is written after it.
  void End();
  // Appends what is to be sent.
  void TakeOutput(std::string* out);
  // Frees the buffers that are empty, which otherwise keep their largest size.
  void ReleaseBuffers();

 private:
  static int OnVerified(int ok, x509_store_ctx_st* chain);
  void Explain(int result);
  bool PeerIsStillGood();

  std::shared_ptr<ssl_ctx_st> context_;
  const std::string authority_;  // the file's name, for errors
  std::string host_;
  ssl_st* ssl_;
  bio_st* in_;  // owned by ssl_, as out_
  bio_st* out_;
  std::string refused_;  // what this side has against the peer's certificate
  std::string error_;
  bool peer_speaks_none_ = false;
  bool looked_ = false;  // at the peer's certificate, when the handshake was over
};

}  // namespace tholos::rpc
