// The Paxos rounds report their timeouts and failures as those of a write.
#pragma once

#include "base/errors.h"
#include "base/strings.h"

namespace tholos::coordinator {

inline absl::Status AsErrorOfRead(const absl::Status& status) {
  std::optional<base::RequestError> error = base::GetRequestError(status);
  if (!error.has_value() || !error->write) return status;
  error->write = false;
  error->write_type.clear();
  error->contentions = 0;
  return base::MakeRequestError(*error, base::ToStd(status.message()));
}

}  // namespace tholos::coordinator
