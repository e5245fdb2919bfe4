#include "cql/system/traces.h"

#include <utility>
#include <vector>

#include "base/checksum.h"
#include "base/status_macros.h"
#include "coordinator/trace.h"
#include "cql/auth/roles.h"

namespace tholos::cql {

uint64_t TraceOwnerOf(const auth::Identity& who) {
  return base::Checksum64(who.role, static_cast<uint64_t>(who.login_granted.value_or(0)));
}

base::Task<absl::StatusOr<coordinator::ReadPage>> ReadTraces(std::string table, Request* request,
                                                             data::ReadCommand command) {
  const auth::Needs needs = auth::ToRead(coordinator::kTracesKeyspace, table);
  const absl::Status granted = request->services->roles->Check(request->who, needs);
  if (!granted.ok() && !absl::IsPermissionDenied(granted)) co_return granted;
  if (!granted.ok() && !command.key.has_value() && request->result.warnings.empty())
    request->result.warnings.emplace_back(
        "only your own traces are listed: all need SELECT on system_traces");
  THOLOS_CO_ASSIGN_OR_RETURN(
      coordinator::ReadPage page,
      co_await request->services->coordinator.Read(std::move(command), request->routing));
  if (granted.ok()) co_return page;
  std::erase_if(page.partitions,
                [owner = TraceOwnerOf(request->who)](const data::Partition& trace) {
                  const auto session = base::Uuid::FromBytes(trace.key.key);
                  return !session.ok() || *session != coordinator::WithTraceOwner(*session, owner);
                });
  co_return page;
}

}  // namespace tholos::cql
