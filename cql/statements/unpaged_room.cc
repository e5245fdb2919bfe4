#include "cql/statements/unpaged_room.h"

#include "base/errors.h"
#include "base/strings.h"

namespace tholos::cql {

base::Task<absl::Status> UnpagedRoom::Share::Take(size_t bytes, base::Deadline deadline) {
  if (share_.bytes() + bytes > share_.pool().bytes_max()) {
    co_return base::InvalidRequest(
        base::StrCat("the result has more than ", share_.bytes(),
                     " bytes, too many for one answer (unpaged_bytes_max): set a page size"));
  }
  if (co_await share_.TakeUntil(bytes, deadline)) co_return absl::OkStatus();
  co_return base::Overloaded(
      "this node is making too many large results that are not paged: set a page size");
}

}  // namespace tholos::cql
