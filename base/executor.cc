#include "base/executor.h"

#include "base/check.h"

namespace tholos::base {

int ShardOfToken(int64_t token, int shard_count) {
  THOLOS_CHECK(shard_count > 0);
  return Sharding{shard_count}.ShardOf(token);
}

}  // namespace tholos::base
