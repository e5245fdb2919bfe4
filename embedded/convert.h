// Between the client library's values and the query processor's.
#pragma once

#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "client/prepared.h"
#include "client/result.h"
#include "client/statement.h"
#include "client/watch.h"
#include "cql/query_processor.h"
#include "watch/change.h"

namespace tholos::embedded {

std::shared_ptr<const client::Prepared> ToPrepared(const cql::PreparedStatementInfo& info);
// The statement's values as the markers want them; kInvalid as of client::BindValues.
absl::StatusOr<std::vector<cql::BoundValue>> ToBoundValues(const client::Prepared& prepared,
                                                           const client::Statement& statement);
client::Result ToResult(cql::QueryResult result);

client::ChangeBatch ToChangeBatch(watch::Batch batch);

}  // namespace tholos::embedded
