// X.509 certificates: what one says, and new ones. `tholos certificates` is the command for it.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

struct evp_md_st;
struct evp_pkey_st;
struct x509_st;

namespace tholos::rpc {

struct CertificateFacts {
  std::string name;    // the common name: of a client's certificate a role
  std::string issuer;  // the common name of who signed it
  std::string hosts;   // "10.0.0.1, db1.example.org"
  std::string begins;  // "2026-12-24 10:00:00 UTC"
  std::string expires;
  std::string purpose;  // "authority", "node", "client"
};
CertificateFacts FactsOf(x509_st* certificate);
// The facts are those of the first certificate in the PEM text. kInvalidArgument means that there is none.
absl::StatusOr<CertificateFacts> ReadCertificate(const std::string& pem);
// When the first of the certificates in a PEM text expires; the infinite future if it has none.
absl::Time EarliestExpiry(const std::string& pem);

// PEM texts.
struct Certificate {
  std::string certificate;
  std::string key;
};

enum class CertificateUse : uint8_t {
  kAuthority,  // signs the others
  kNode,       // of a node, on all of its ports and where it connects to others
  kClient,     // of a client; nodes do not take it for one of theirs
};

struct CertificateOrder {
  CertificateUse use = CertificateUse::kNode;
  std::string name;                // an authority's own, a node's first host, a role
  std::vector<std::string> hosts;  // names and addresses of a node
  absl::Time begins;
  absl::Time expires;
};

// With a new key (P-256). `authority` signs; an authority signs itself. kInvalidArgument names what
// cannot be in a certificate, or that `authority` is none.
absl::StatusOr<Certificate> MakeCertificate(const CertificateOrder& order,
                                            const Certificate* authority);

// What `key` signs is digested with this first; null: it does so itself.
const evp_md_st* SigningDigest(const evp_pkey_st* key);

}  // namespace tholos::rpc
