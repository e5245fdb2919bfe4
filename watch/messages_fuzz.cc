// Arbitrary bytes as cursors, messages and files of Watch. Decoding neither crashes nor reads beyond the input.
#include <string>
#include <vector>

#include "base/check.h"
#include "base/checksum.h"
#include "replica/read_batch.h"
#include "storage/changes/entry.h"
#include "watch/messages.h"

namespace base = tholos::base;
namespace storage = tholos::storage;
namespace watch = tholos::watch;

namespace {

template <typename Message>
void CheckRoundTrip(std::string_view bytes) {
  if (const auto message = Message::Decode(bytes); message.ok())
    THOLOS_CHECK(Message::Decode(message->Encode())->Encode() == message->Encode());
}

}  // namespace

std::vector<std::string> FuzzSeeds() {
  watch::Cursor cursor{.snapshot_after = tholos::data::Position{{1, "key"}, "row"}};
  cursor.logs[{}].position = {1, 2};
  cursor.unlogged[{}] = cursor.inexact[{}] = {{1, 5}, {9, 12}};
  const std::string encoded = cursor.Encode();
  std::string marker;
  storage::PutChange(&marker, 1, storage::ChangeMarker());
  std::string reads;
  tholos::replica::ReadBatch::Append(
      {.key = tholos::data::DecoratedKey{1, "key"}, .bytes_max = 9, .row_bytes_max = 9}, true,
      &reads);
  return {encoded.substr(0, encoded.size() - 8),
          reads,
          marker,
          watch::PollRequest().Encode(),
          watch::PollResponse{.entries = marker}.Encode(),
          storage::ChangeLogState{.covered = {{1, 2}}, .runs = {{1, 2, 3}}, .segments = {{1, 2, 3}}}
              .Encode()};
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  std::string sealed(bytes);
  base::PutFixed64(&sealed, base::Checksum64(bytes));
  CheckRoundTrip<watch::Cursor>(sealed);
  CheckRoundTrip<storage::ChangeLogState>(bytes);
  CheckRoundTrip<watch::PollRequest>(bytes);
  CheckRoundTrip<watch::PollResponse>(bytes);
  CheckRoundTrip<watch::AwaitRequest>(bytes);
  CheckRoundTrip<watch::AwaitResponse>(bytes);
  tholos::replica::ReadBatch::Decode(bytes).IgnoreError();
  base::Reader in(bytes);
  storage::DecodeChangeMarker(storage::TakeChange(&in)).IgnoreError();
  storage::DecodeLoggedWrite(bytes).IgnoreError();
  return 0;
}
