// Puts changed certificates into use.
#pragma once

#include "base/executor.h"
#include "base/job_runner.h"
#include "rpc/tls/tls.h"

namespace tholos::rpc {

inline constexpr absl::Duration kCertificateCheck = absl::Seconds(5);

inline absl::Status CertificatesKept(const absl::Status& why) {
  return absl::InvalidArgumentError(
      base::StrCat("the certificates stay as they were: ", why.message()));
}

// A job's step. It reads the files on a background loop. The arguments outlive the task.
inline base::Task<absl::Status> ReloadCertificates(TlsContext* tls, base::Executor* executor,
                                                   base::Log* log, const char* port) {
  base::Loop& home = base::Loop::Current();
  co_await base::SwitchTo(executor->background());
  const absl::StatusOr<bool> reloaded = tls->ReloadIfChanged();
  co_await base::SwitchTo(home);
  if (!reloaded.ok()) co_return CertificatesKept(reloaded.status());
  if (*reloaded) log->Info("tls", base::StrCat("new certificates are in use ", port));
  co_return absl::OkStatus();
}

}  // namespace tholos::rpc
