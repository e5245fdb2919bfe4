#include "rpc/tls/certificate.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "base/check.h"
#include "base/host.h"
#include "base/strings.h"

namespace tholos::rpc {
namespace {

template <auto kFree>
struct Frees {
  template <typename T>
  void operator()(T* thing) const {
    kFree(thing);
  }
};
using X509Ptr = std::unique_ptr<X509, Frees<X509_free>>;
using KeyPtr = std::unique_ptr<EVP_PKEY, Frees<EVP_PKEY_free>>;
using BioPtr = std::unique_ptr<BIO, Frees<BIO_free>>;

constexpr size_t kNameBytesMax = 64;  // of a common name, by X.520

std::string CommonName(const X509_NAME* name) {
  const int at = X509_NAME_get_index_by_NID(name, NID_commonName, -1);
  if (at < 0) return "";
  unsigned char* text = nullptr;
  const int length =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)));
  if (length < 0) return "";
  std::string result(reinterpret_cast<const char*>(text), static_cast<size_t>(length));
  OPENSSL_free(text);
  return result;
}

std::string Moment(const ASN1_TIME* time) {
  tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return "?";
  return absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", absl::FromTM(parts, absl::UTCTimeZone()),
                          absl::UTCTimeZone());
}

std::string Hosts(X509* certificate) {
  std::vector<std::string> hosts;
  auto* const names = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names, i);
    if (name->type != GEN_DNS && name->type != GEN_IPADD) continue;
    const ASN1_STRING* const text = name->type == GEN_DNS ? name->d.dNSName : name->d.iPAddress;
    const std::string bytes(reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                            static_cast<size_t>(ASN1_STRING_length(text)));
    char shown[INET6_ADDRSTRLEN];
    if (name->type == GEN_DNS) {
      hosts.push_back(bytes);
    } else if (bytes.size() != 4 && bytes.size() != 16) {
      continue;  // no address
    } else if (inet_ntop(bytes.size() == 4 ? AF_INET : AF_INET6, bytes.data(), shown,
                         sizeof(shown)) != nullptr) {
      hosts.emplace_back(shown);
    }
  }
  GENERAL_NAMES_free(names);
  return hosts.empty() ? "no host" : absl::StrJoin(hosts, ", ");
}

std::string Purpose(X509* certificate) {
  if (X509_check_ca(certificate) > 0) return "authority";
  return X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) == 1 ? "node" : "client";
}

template <typename Write>
std::string ToPem(const Write& write) {
  const BioPtr out(BIO_new(BIO_s_mem()));
  THOLOS_CHECK(write(out.get()) == 1) << "PEM";
  char* text = nullptr;
  const long length = BIO_get_mem_data(out.get(), &text);
  return {text, static_cast<size_t>(length)};
}

X509Ptr CertificateFrom(const std::string& pem) {
  const BioPtr in(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  return X509Ptr(PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr));
}

KeyPtr KeyFrom(const std::string& pem) {
  const BioPtr in(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  return KeyPtr(PEM_read_bio_PrivateKey(in.get(), nullptr, nullptr, nullptr));
}

// As the extension for alternative names is written: what else is in a host would change its meaning.
absl::StatusOr<std::string> AlternativeName(const std::string& host) {
  unsigned char address[sizeof(in6_addr)];
  const std::string bare = base::WithoutBrackets(host);
  for (const int family : {AF_INET, AF_INET6}) {
    if (inet_pton(family, bare.c_str(), address) == 1) return "IP:" + bare;
  }
  const bool plain = std::all_of(host.begin(), host.end(), [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_' || c == '*';
  });
  if (host.empty() || !plain || host.size() > 253) {
    return absl::InvalidArgumentError(
        base::StrCat("'", host, "' is neither the name of a host nor an address"));
  }
  return "DNS:" + host;
}

void Extend(X509* certificate, X509* issuer, int what, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, &context, what, value.c_str());
  THOLOS_CHECK(extension != nullptr) << "extension " << value;
  X509_add_ext(certificate, extension, -1);
  X509_EXTENSION_free(extension);
}

void AddExtensions(const CertificateOrder& order, const std::string& names, X509* made,
                   X509* issuer) {
  const bool authority = order.use == CertificateUse::kAuthority;
  Extend(made, issuer, NID_basic_constraints, authority ? "critical,CA:TRUE" : "critical,CA:FALSE");
  Extend(made, issuer, NID_key_usage,
         authority ? "critical,keyCertSign,cRLSign" : "critical,digitalSignature");
  Extend(made, issuer, NID_subject_key_identifier, "hash");
  if (authority) return;
  Extend(made, issuer, NID_authority_key_identifier, "keyid");
  Extend(made, issuer, NID_ext_key_usage,
         order.use == CertificateUse::kNode ? "serverAuth,clientAuth" : "clientAuth");
  if (!names.empty()) Extend(made, issuer, NID_subject_alt_name, names);
}

}  // namespace

CertificateFacts FactsOf(X509* certificate) {
  return {.name = CommonName(X509_get_subject_name(certificate)),
          .issuer = CommonName(X509_get_issuer_name(certificate)),
          .hosts = Hosts(certificate),
          .begins = Moment(X509_get0_notBefore(certificate)),
          .expires = Moment(X509_get0_notAfter(certificate)),
          .purpose = Purpose(certificate)};
}

absl::StatusOr<CertificateFacts> ReadCertificate(const std::string& pem) {
  const X509Ptr certificate = CertificateFrom(pem);
  if (certificate == nullptr) return absl::InvalidArgumentError("there is no certificate in it");
  return FactsOf(certificate.get());
}

absl::Time EarliestExpiry(const std::string& pem) {
  const BioPtr in(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  absl::Time earliest = absl::InfiniteFuture();
  while (const X509Ptr certificate{PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr)}) {
    tm parts{};
    if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate.get()), &parts) == 1)
      earliest = std::min(earliest, absl::FromTM(parts, absl::UTCTimeZone()));
  }
  ERR_clear_error();
  return earliest;
}

absl::StatusOr<Certificate> MakeCertificate(const CertificateOrder& order,
                                            const Certificate* authority) {
  if (order.name.empty() || order.name.size() > kNameBytesMax) {
    return absl::InvalidArgumentError(base::StrCat(
        "'", order.name, "': a certificate's name has 1 to ", kNameBytesMax, " bytes"));
  }
  std::vector<std::string> names;
  for (const std::string& host : order.hosts) {
    const auto name = AlternativeName(host);
    if (!name.ok()) return name.status();
    names.push_back(*name);
  }
  const X509Ptr made(X509_new());
  const KeyPtr key(EVP_EC_gen("P-256"));
  THOLOS_CHECK(made != nullptr && key != nullptr) << "no memory, or no curve P-256";
  X509Ptr issuer;
  KeyPtr issuer_key;
  if (order.use != CertificateUse::kAuthority) {
    issuer = CertificateFrom(authority->certificate);
    issuer_key = KeyFrom(authority->key);
    if (issuer == nullptr || issuer_key == nullptr || X509_check_ca(issuer.get()) == 0 ||
        X509_check_private_key(issuer.get(), issuer_key.get()) != 1) {
      return absl::InvalidArgumentError(
          "the authority's certificate and key do not belong together");
    }
  }
  X509* const signer = issuer == nullptr ? made.get() : issuer.get();
  X509_set_version(made.get(), X509_VERSION_3);
  unsigned char serial[16];
  THOLOS_CHECK(RAND_bytes(serial, sizeof(serial)) == 1) << "no randomness";
  serial[0] &= 0x7F;
  BIGNUM* const number = BN_bin2bn(serial, sizeof(serial), nullptr);
  BN_to_ASN1_INTEGER(number, X509_get_serialNumber(made.get()));
  BN_free(number);
  ASN1_TIME_set(X509_getm_notBefore(made.get()), absl::ToTimeT(order.begins));
  ASN1_TIME_set(X509_getm_notAfter(made.get()), absl::ToTimeT(order.expires));
  X509_set_pubkey(made.get(), key.get());
  X509_NAME_add_entry_by_NID(X509_get_subject_name(made.get()), NID_commonName, MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>(order.name.data()),
                             static_cast<int>(order.name.size()), -1, 0);
  X509_set_issuer_name(made.get(), X509_get_subject_name(signer));
  AddExtensions(order, absl::StrJoin(names, ","), made.get(), signer);
  EVP_PKEY* const signing = issuer == nullptr ? key.get() : issuer_key.get();
  if (X509_sign(made.get(), signing, SigningDigest(signing)) <= 0)
    return absl::InvalidArgumentError("the authority's key is of a kind that cannot sign here");
  return Certificate{
      ToPem([&](BIO* out) { return PEM_write_bio_X509(out, made.get()); }), ToPem([&](BIO* out) {
        return PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
      })};
}

const EVP_MD* SigningDigest(const EVP_PKEY* key) {
  const bool own = EVP_PKEY_is_a(key, "ED25519") == 1 || EVP_PKEY_is_a(key, "ED448") == 1;
  return own ? nullptr : EVP_sha256();
}

}  // namespace tholos::rpc
