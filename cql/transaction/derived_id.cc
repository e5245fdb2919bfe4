#include "cql/transaction/derived_id.h"

#include "base/check.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "replica/request_notes.h"

namespace tholos::cql {

void DerivedId::Add(const Plan& plan, const std::vector<BoundValue>& values) {
  base::PutFixed64(&digests_, plan.statement_hash());
  for (const BoundValue& bound : values) {
    base::PutBytes(&digests_, bound.name);
    base::PutFixed64(&digests_,
                     bound.value ? base::Checksum64(*bound.value) : uint64_t{bound.unset});
  }
}

void DerivedId::Assign(const QueryOptions& options, Request* request) {
  THOLOS_CHECK(AppliesTo(options));
  const DriverConnection connection = options.connection.value_or(DriverConnection());
  base::PutBytes(&digests_, request->who.role);
  base::PutBytes(&digests_, options.client);
  base::PutFixed64(&digests_, connection.session);
  base::PutSignedVarint(&digests_, options.timestamp.value_or(0));
  request->id = replica::DeriveRequestId(digests_);
  base::PutBytes(&digests_, request->services->local_node.AsBytes());
  base::PutFixed64(&digests_, connection.number);
  request->connection_note = replica::DeriveRequestId(digests_);
}

}  // namespace tholos::cql
