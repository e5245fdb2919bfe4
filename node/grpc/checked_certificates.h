// CheckedCertificates: copies in memory of the last valid certificate files.
//
// gRPC takes new certificates only from files that it watches, and refuses all connections while those are wrong, as they are halfway
// through a renewal. So it watches these copies.
#pragma once

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <fstream>
#include <sstream>
#include <string>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "rpc/tls/tls.h"

namespace tholos::node {

class CheckedCertificates {
 public:
  CheckedCertificates(rpc::TlsFiles files, rpc::PeerCertificate peers)
      : files_(std::move(files)), peers_(peers) {}
  CheckedCertificates(const CheckedCertificates&) = delete;
  CheckedCertificates& operator=(const CheckedCertificates&) = delete;
  ~CheckedCertificates() { Close(copies_); }

  // It blocks. After an error the copies stay as they were.
  absl::Status Refresh() {
    Texts texts = {Read(files_.certificate), Read(files_.key), Read(files_.authority)};
    if (copies_[0] >= 0 && texts == texts_) return absl::OkStatus();
    // This error names the user's file. The second check covers a change in between.
    THOLOS_RETURN_IF_ERROR(rpc::TlsContext::Load(files_, peers_).status());
    Descriptors next = {-1, -1, -1};
    const absl::Cleanup close_next = [&next] { Close(next); };
    for (size_t i = 0; i < next.size(); ++i) {
      next[i] = memfd_create("certificates", MFD_CLOEXEC);
      if (next[i] < 0 ||
          std::cmp_not_equal(write(next[i], texts[i].data(), texts[i].size()), texts[i].size()))
        return absl::ErrnoToStatus(errno, "cannot copy the certificates");
    }
    THOLOS_RETURN_IF_ERROR(rpc::TlsContext::Load(PathsOf(next), peers_).status());
    for (size_t i = 0; i < next.size(); ++i) {
      if (copies_[i] < 0) {
        std::swap(copies_[i], next[i]);
      } else if (dup3(next[i], copies_[i], O_CLOEXEC) < 0) {
        return absl::ErrnoToStatus(errno, "cannot replace the certificates");
      }
    }
    texts_ = std::move(texts);
    return absl::OkStatus();
  }
  // These names stay the same from the first successful Refresh on.
  rpc::TlsFiles copies() const { return PathsOf(copies_); }

 private:
  // Both are in the order of TlsFiles.
  using Descriptors = std::array<int, 3>;
  using Texts = std::array<std::string, 3>;

  // A file that cannot be read is empty here, and TlsContext says why.
  static std::string Read(const std::string& path) {
    std::ostringstream text;
    text << std::ifstream(path).rdbuf();
    return std::move(text).str();
  }
  static void Close(const Descriptors& descriptors) {
    for (const int fd : descriptors)
      if (fd >= 0) close(fd);
  }
  rpc::TlsFiles PathsOf(const Descriptors& fds) const {
    const auto path = [](int fd) { return base::StrCat("/proc/self/fd/", fd); };
    return {path(fds[0]), path(fds[1]), files_.authority.empty() ? "" : path(fds[2])};
  }

  const rpc::TlsFiles files_;
  const rpc::PeerCertificate peers_;
  Descriptors copies_ = {-1, -1, -1};
  Texts texts_;
};

}  // namespace tholos::node
