// What Watch (watch/service.h) needs of the query processor.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cql/query_processor.h"
#include "data/read.h"

namespace tholos::cql {

struct WatchedRows {
  std::shared_ptr<const data::TableSchema> table;
  std::optional<data::DecoratedKey> key;
  data::TokenRange range;            // if there is no key
  std::vector<std::string> columns;  // empty: all
};

// Usable from every shard.
class Watchable {
 public:
  virtual ~Watchable() = default;
  // Analyses, authorizes and audits a SELECT, and binds its values. kInvalid names what cannot be watched.
  virtual base::Task<absl::StatusOr<WatchedRows>> ResolveWatch(std::string query,
                                                               QueryOptions options) = 0;
};

}  // namespace tholos::cql
