#include "sstable/sole_owner.h"

#include "base/coding.h"
#include "base/status_macros.h"
#include "sstable/compaction.h"
#include "sstable/entry.h"
#include "sstable/table_cursor.h"

namespace tholos::sstable {

base::Task<absl::StatusOr<std::optional<int>>> SoleOwnerOf(std::shared_ptr<const SSTable> table,
                                                           base::Sharding sharding) {
  const TokenInterval contents = ContentsOf(table->metadata());
  const int owner = sharding.ShardOf(contents.first);
  TableCursor cursor(table, ReadPattern::kRandom);
  for (data::Token token = contents.first; sharding.ShardOf(token) == owner;) {
    const std::optional<data::Token> next_stripe =
        sharding.FirstTokenOf((owner + 1) % sharding.count, token, contents.last);
    if (sharding.count == 1 || !next_stripe.has_value()) co_return owner;
    if (!cursor.TrySeekAtOrAfter(TokenStart(*next_stripe)))
      THOLOS_CO_RETURN_IF_ERROR(co_await cursor.Complete());
    if (!cursor.valid() || cursor.key() < TokenStart(*next_stripe) ||
        cursor.key().size() < sizeof(token))
      co_return cursor.Corrupt("the last partition is missing");
    token =
        static_cast<data::Token>(base::LoadBigEndian64(cursor.key().begin()) ^ (uint64_t{1} << 63));
  }
  co_return std::nullopt;
}

}  // namespace tholos::sstable
