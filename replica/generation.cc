#include "replica/generation.h"

#include "base/check.h"
#include "base/errors.h"
#include "base/strings.h"

namespace tholos::replica {

absl::Status CheckGeneration(const ring::ClusterState& state, const data::TableId& table) {
  const auto truncated = state.schema().FindTruncatedTable(table);
  if (truncated == nullptr) return absl::OkStatus();
  return base::MakeRequestError(
      {.kind = base::RequestErrorKind::kNotReplica, .epoch = state.epoch()},
      base::StrCat("table ", truncated->QualifiedName(), " was truncated during the request"));
}

Write Readdressed(Write write, const data::TableId& table) {
  constexpr size_t kIdOffset = 1;  // The id follows the version byte (data/codec.h).
  const std::string_view id = table.AsBytes();
  THOLOS_CHECK(write.body.compare(kIdOffset, id.size(), write.table.AsBytes()) == 0);
  write.body.replace(kIdOffset, id.size(), id);
  write.table = table;
  return write;
}

}  // namespace tholos::replica
