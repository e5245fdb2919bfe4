#include "migrate/counter_context.h"

#include <cstdlib>

#include "migrate/cursor.h"

namespace tholos::migrate {

std::optional<CounterContext> ParseCounterContext(std::string_view value) {
  constexpr size_t kShardBytes = 32;
  CounterContext context;
  Cursor in(value);
  // A negative count asks that the local shards be treated as unflagged.
  const int flagged = static_cast<int16_t>(in.Fixed<uint16_t>());
  for (int i = 0; i < std::abs(flagged) && in.ok(); ++i)
    if (static_cast<int16_t>(in.Fixed<uint16_t>()) >= 0 && flagged > 0)
      context.has_local_shards = true;
  if (!in.ok() || in.rest().size() % kShardBytes != 0) return std::nullopt;
  while (!in.rest().empty()) {
    context.shards.push_back({.host = *base::Uuid::FromBytes(in.Raw(16)),
                              .clock = static_cast<int64_t>(in.Fixed<uint64_t>()),
                              .count = static_cast<int64_t>(in.Fixed<uint64_t>())});
  }
  return context;
}

}  // namespace tholos::migrate
