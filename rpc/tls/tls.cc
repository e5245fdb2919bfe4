#include "rpc/tls/tls.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "base/host.h"
#include "base/strings.h"
#include "rpc/tls/certificate.h"

namespace tholos::rpc {
namespace {

std::string OpenSslError() {
  char text[256] = "unknown error";
  const unsigned long code = ERR_get_error();
  if (code != 0) ERR_error_string_n(code, text, sizeof(text));
  ERR_clear_error();
  return text;
}

absl::Status Wrong(std::string_view what, const std::string& file) {
  return absl::FailedPreconditionError(
      base::ToAbsl(base::StrCat("TLS ", what, " ", file, ": ", OpenSslError())));
}

// Reasons from SSL_AD_REASON_OFFSET on are the alerts of the peer.
bool IsAboutCertificate(int alert) {
  switch (alert) {
    case SSL_AD_BAD_CERTIFICATE:
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
    case SSL_AD_CERTIFICATE_REVOKED:
    case SSL_AD_CERTIFICATE_EXPIRED:
    case SSL_AD_CERTIFICATE_UNKNOWN:
    case SSL_AD_UNKNOWN_CA:
    case TLS13_AD_CERTIFICATE_REQUIRED:
      return true;
    default:
      return false;
  }
}

int ChooseHttp2(SSL* /*ssl*/, const unsigned char** chosen, unsigned char* chosen_size,
                const unsigned char* offered, unsigned offered_size, void* /*argument*/) {
  static constexpr std::array<unsigned char, 3> kHttp2 = {2, 'h', '2'};
  return SSL_select_next_proto(const_cast<unsigned char**>(chosen), chosen_size, kHttp2.data(),
                               kHttp2.size(), offered, offered_size) == OPENSSL_NPN_NEGOTIATED
             ? SSL_TLSEXT_ERR_OK
             : SSL_TLSEXT_ERR_NOACK;
}

}  // namespace

absl::StatusOr<std::unique_ptr<TlsContext>> TlsContext::Load(TlsFiles files, PeerCertificate peers,
                                                             Alpn alpn) {
  std::unique_ptr<TlsContext> context(new TlsContext(std::move(files), peers, alpn));
  const absl::Status status = context->LoadFiles();
  if (!status.ok()) return status;
  return context;
}

absl::Status TlsContext::LoadFiles() {
  const std::string stamp = Stamp();
  std::shared_ptr<SSL_CTX> next(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  THOLOS_CHECK(next != nullptr) << OpenSslError();
  SSL_CTX_set_min_proto_version(next.get(), TLS1_2_VERSION);
  if (alpn_ == Alpn::kHttp2) SSL_CTX_set_alpn_select_cb(next.get(), ChooseHttp2, nullptr);
  // Sessions are kept by the clients alone, as tickets. Their keys go with this context, so none
  // outlives the certificates that it was made with. One that was made with a client's certificate
  // is taken up again only where it belongs, by this name.
  SSL_CTX_set_session_cache_mode(next.get(), SSL_SESS_CACHE_OFF);
  constexpr std::string_view kSessionContext = "tholos native";
  SSL_CTX_set_session_id_context(next.get(),
                                 reinterpret_cast<const unsigned char*>(kSessionContext.data()),
                                 kSessionContext.size());
  const bool has_one = !files_.certificate.empty();
  if (has_one && SSL_CTX_use_certificate_chain_file(next.get(), files_.certificate.c_str()) != 1) {
    return Wrong("certificate", files_.certificate);
  }
  if (has_one &&
      (SSL_CTX_use_PrivateKey_file(next.get(), files_.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
       SSL_CTX_check_private_key(next.get()) != 1)) {
    return Wrong("key", files_.key);
  }
  if (!files_.authority.empty()) {
    if (SSL_CTX_load_verify_locations(next.get(), files_.authority.c_str(), nullptr) != 1) {
      return Wrong("certificates of the peers' signers", files_.authority);
    }
    // Clients with several certificates choose by the names.
    STACK_OF(X509_NAME)* names = SSL_load_client_CA_file(files_.authority.c_str());
    if (names == nullptr) return Wrong("certificates of the peers' signers", files_.authority);
    SSL_CTX_set_client_CA_list(next.get(), names);
  }
  int verify = SSL_VERIFY_NONE;
  if (peers_ != PeerCertificate::kNotAsked) verify |= SSL_VERIFY_PEER;
  if (peers_ == PeerCertificate::kRequired) verify |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  SSL_CTX_set_verify(next.get(), verify, nullptr);
  absl::MutexLock lock(&mutex_);
  current_ = std::move(next);
  stamp_ = stamp;
  return absl::OkStatus();
}

std::string TlsContext::Stamp() const {
  std::string stamp;
  for (const std::string& file : {files_.certificate, files_.key, files_.authority}) {
    struct stat info{};
    stat(file.c_str(), &info);
    base::StrAppend(&stamp, info.st_ino, " ", info.st_size, " ", info.st_mtim.tv_sec, ".",
                    info.st_mtim.tv_nsec, "\n");
  }
  return stamp;
}

absl::StatusOr<bool> TlsContext::ReloadIfChanged() {
  {
    const std::string stamp = Stamp();
    absl::MutexLock lock(&mutex_);
    if (stamp == stamp_) return false;
  }
  const absl::Status status = LoadFiles();
  if (!status.ok()) return status;
  return true;
}

std::shared_ptr<SSL_CTX> TlsContext::current() const {
  absl::MutexLock lock(&mutex_);
  return current_;
}

TlsSession::TlsSession(const TlsContext& context)
    : context_(context.current()),
      authority_(context.files().authority),
      ssl_(SSL_new(context_.get())),
      in_(BIO_new(BIO_s_mem())),
      out_(BIO_new(BIO_s_mem())) {
  THOLOS_CHECK(ssl_ != nullptr && in_ != nullptr && out_ != nullptr) << OpenSslError();
  SSL_set_bio(ssl_, in_, out_);
  SSL_set_app_data(ssl_, this);
  SSL_set_verify(ssl_, SSL_get_verify_mode(ssl_), &TlsSession::OnVerified);
  SSL_set_accept_state(ssl_);
}

TlsSession::TlsSession(const TlsContext& context, std::string host) : TlsSession(context) {
  host_ = base::WithoutBrackets(host);
  SSL_set_connect_state(ssl_);
  SSL_set_verify(ssl_, SSL_VERIFY_PEER, &TlsSession::OnVerified);
  if (!host_.empty() && X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_), host_.c_str()) != 1) {
    SSL_set1_host(ssl_, host_.c_str());
    SSL_set_tlsext_host_name(ssl_, host_.c_str());
  }
  ERR_clear_error();
  SSL_do_handshake(ssl_);
  ERR_clear_error();
}

TlsSession::~TlsSession() { SSL_free(ssl_); }

int TlsSession::OnVerified(int ok, X509_STORE_CTX* chain) {
  if (ok == 1) return ok;
  auto* const ssl =
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
  auto* const self = static_cast<TlsSession*>(SSL_get_app_data(ssl));
  X509* const refused = X509_STORE_CTX_get_current_cert(chain);
  const int error = X509_STORE_CTX_get_error(chain);
  const CertificateFacts facts = refused == nullptr ? CertificateFacts() : FactsOf(refused);
  std::string why = X509_verify_cert_error_string(error);
  switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      why = base::StrCat("it expired on ", facts.expires);
      break;
    case X509_V_ERR_CERT_NOT_YET_VALID:
      why = base::StrCat("it is not valid before ", facts.begins);
      break;
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      why = base::StrCat("it was made for ", facts.hosts, ", not for ", self->host_);
      break;
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      why = base::StrCat("it was signed by \"", facts.issuer, "\", who is not in ",
                         self->authority_.empty() ? "any file" : self->authority_);
      break;
    default:
      break;
  }
  X509* const shown = X509_STORE_CTX_get0_cert(chain);
  self->refused_ =
      base::StrCat("the certificate of \"", shown == nullptr ? facts.name : FactsOf(shown).name,
                   "\" is refused: ", why);
  return ok;
}

void TlsSession::Feed(std::string_view bytes) {
  const int written = BIO_write(in_, bytes.data(), static_cast<int>(bytes.size()));
  THOLOS_CHECK(written == static_cast<int>(bytes.size())) << "BIO_write";
}

int TlsSession::Read(char* out, size_t size) {
  ERR_clear_error();
  const int n = SSL_read(ssl_, out, static_cast<int>(size));
  if (!looked_ && established()) {
    looked_ = true;
    if (!PeerIsStillGood()) return -1;
  }
  if (n > 0) return n;
  const int result = SSL_get_error(ssl_, n);
  if (result == SSL_ERROR_WANT_READ || result == SSL_ERROR_WANT_WRITE) return 0;
  Explain(result);
  ERR_clear_error();
  return -1;
}

// A session that is taken up again brings the certificate of its first handshake, unchecked.
bool TlsSession::PeerIsStillGood() {
  X509* const certificate = SSL_get0_peer_certificate(ssl_);
  if (SSL_session_reused(ssl_) != 1 || certificate == nullptr ||
      X509_cmp_current_time(X509_get0_notAfter(certificate)) > 0) {
    return true;
  }
  const CertificateFacts facts = FactsOf(certificate);
  error_ = base::StrCat("the certificate of \"", facts.name, "\" is refused: it expired on ",
                        facts.expires);
  return false;
}

void TlsSession::Explain(int result) {
  if (!error_.empty()) return;
  const unsigned long code = ERR_peek_error();
  const int reason = ERR_GET_REASON(code);
  if (!refused_.empty()) {
    error_ = refused_;
  } else if (result == SSL_ERROR_ZERO_RETURN) {
    error_ = "the peer ended the TLS session";
  } else if (ERR_GET_LIB(code) == ERR_LIB_SSL && reason > SSL_AD_REASON_OFFSET) {
    const int alert = reason - SSL_AD_REASON_OFFSET;
    error_ = base::StrCat(IsAboutCertificate(alert) ? "the peer refused this side's certificate: "
                                                    : "the peer broke the TLS session off: ",
                          SSL_alert_desc_string_long(alert));
  } else {
    const char* const text = ERR_reason_error_string(code);
    error_ = base::StrCat("TLS: ", text == nullptr ? "the session broke" : text);
    peer_speaks_none_ = reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_HTTP_REQUEST;
  }
}

bool TlsSession::established() const { return SSL_is_init_finished(ssl_) == 1; }

void TlsSession::Write(std::string_view bytes) {
  if (bytes.empty()) return;
  // A buffer in memory takes everything; a session that is broken sends nothing more.
  ERR_clear_error();
  SSL_write(ssl_, bytes.data(), static_cast<int>(bytes.size()));
  ERR_clear_error();
}

std::string TlsSession::protocol() const { return SSL_get_version(ssl_); }
std::string TlsSession::cipher() const { return SSL_get_cipher_name(ssl_); }

std::string TlsSession::peer_name() const {
  X509* const certificate = SSL_get0_peer_certificate(ssl_);
  return certificate == nullptr ? "" : FactsOf(certificate).name;
}

absl::Status TlsSession::CheckPeerIsNode(const std::string& host) const {
  X509* const certificate = SSL_get0_peer_certificate(ssl_);
  if (certificate == nullptr) return absl::UnauthenticatedError("the peer showed no certificate");
  const CertificateFacts facts = FactsOf(certificate);
  if (X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) != 1) {
    return absl::UnauthenticatedError(
        base::StrCat("the certificate of \"", facts.name, "\" is one of a client, not of a node"));
  }
  const std::string bare = base::WithoutBrackets(host);
  if (host.empty() || X509_check_ip_asc(certificate, bare.c_str(), 0) == 1 ||
      X509_check_host(certificate, bare.data(), bare.size(), 0, nullptr) == 1) {
    return absl::OkStatus();
  }
  return absl::UnauthenticatedError(base::StrCat(
      "the certificate of \"", facts.name, "\" was made for ", facts.hosts, ", not for ", bare));
}

void TlsSession::End() {
  // During a handshake there is nobody to tell.
  if (SSL_in_init(ssl_) != 0) return;
  ERR_clear_error();
  SSL_shutdown(ssl_);
  ERR_clear_error();
}

void TlsSession::TakeOutput(std::string* out) {
  const size_t pending = BIO_ctrl_pending(out_);
  if (pending == 0) return;
  const size_t start = out->size();
  out->resize(start + pending);
  const int n = BIO_read(out_, out->data() + start, static_cast<int>(pending));
  out->resize(start + static_cast<size_t>(std::max(n, 0)));
}

void TlsSession::ReleaseBuffers() {
  if (!established()) return;
  const auto renew = [this](BIO*& bio, void (*set)(SSL*, BIO*)) {
    if (BIO_ctrl_pending(bio) > 0 || BIO_number_written(bio) == 0) return;
    bio = BIO_new(BIO_s_mem());
    THOLOS_CHECK(bio != nullptr) << OpenSslError();
    set(ssl_, bio);
  };
  renew(in_, SSL_set0_rbio);
  renew(out_, SSL_set0_wbio);
}

}  // namespace tholos::rpc
