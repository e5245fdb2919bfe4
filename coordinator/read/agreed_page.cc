#include "coordinator/read/agreed_page.h"

#include <utility>

#include "coordinator/read/resolve.h"

namespace tholos::coordinator {

ReadPage PageOfAgreed(const data::ReadCommand& command, data::EncodedResult&& result,
                      bool encoded) {
  ReadPage page{.next = std::move(result.next),
                .tombstones = result.tombstones,
                .answer_bytes = result.counted_bytes,
                .newest = result.newest};
  if (result.partitions.live_rows == 0) return page;
  if (encoded) {
    page.encoded = std::move(result.partitions);
  } else {
    page.partitions = LiveOnly(command, result.Decode().partitions, /*resumed_rows_given=*/false);
  }
  return page;
}

}  // namespace tholos::coordinator
