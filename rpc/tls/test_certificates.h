// For tests: certificates in files, of an authority of their own.
#pragma once

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "absl/time/clock.h"
#include "rpc/tls/certificate.h"
#include "rpc/tls/tls.h"

namespace tholos::rpc {

class TestCertificates {
 public:
  explicit TestCertificates(const std::string& authority = "test authority") {
    char name[] = "/tmp/certificates.XXXXXX";
    directory_ = std::string(mkdtemp(name)) + "/";
    authority_ = Make({.use = CertificateUse::kAuthority, .name = authority}, nullptr);
    Save("ca.crt", authority_.certificate);
  }
  ~TestCertificates() { std::filesystem::remove_all(directory_); }
  TestCertificates(const TestCertificates&) = delete;

  // The certificate is a node's; files of the same name are replaced. `until` is counted from now.
  TlsFiles ForNode(const std::string& name, std::vector<std::string> hosts,
                   absl::Duration until = absl::Hours(1)) {
    return ForAny({.use = CertificateUse::kNode, .name = name, .hosts = std::move(hosts)}, until);
  }
  TlsFiles ForClient(const std::string& role) {
    return ForAny({.use = CertificateUse::kClient, .name = role}, absl::Hours(1));
  }
  const std::string& directory() const { return directory_; }

 private:
  TlsFiles ForAny(const CertificateOrder& order, absl::Duration until) {
    const Certificate made = Make(order, &authority_, until);
    Save(order.name + ".crt", made.certificate);
    Save(order.name + ".key", made.key);
    return {directory_ + order.name + ".crt", directory_ + order.name + ".key",
            directory_ + "ca.crt"};
  }
  static Certificate Make(CertificateOrder order, const Certificate* authority,
                          absl::Duration until = absl::Hours(1)) {
    order.begins = absl::Now() - absl::Hours(48);
    order.expires = absl::Now() + until;
    auto made = MakeCertificate(order, authority);
    EXPECT_TRUE(made.ok()) << made.status();
    return *std::move(made);
  }
  void Save(const std::string& name, const std::string& text) const {
    std::ofstream(directory_ + name, std::ios::trunc) << text;
  }

  std::string directory_;
  Certificate authority_;
};

}  // namespace tholos::rpc
