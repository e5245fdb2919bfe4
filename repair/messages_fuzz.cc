// Arbitrary bytes as messages and sketches of repair. Decoding neither crashes nor reads beyond the input,
// and what decodes is encoded to bytes that decode again.
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "repair/messages.h"
#include "repair/sketch.h"
#include "repair/stale.h"

std::vector<std::string> FuzzSeeds() {
  namespace repair = tholos::repair;
  const tholos::data::Position position{tholos::data::DecoratedKey::Of("key"), "row"};
  return {repair::Encode(repair::Step{.tokens = {{1, 5}, {9, 12}}}),
          repair::Encode(repair::Step{
              .kind = repair::Step::Kind::kFetch, .after = position, .hashes = {1, 2}}),
          repair::Encode(repair::Reply{.gaps = {{-3, 4}}, .end = position, .payload = "items"}),
          repair::MakeSketch(std::vector<uint64_t>{1, 2, 3, 4}, repair::CellsFor(1))};
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace repair = tholos::repair;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto step = repair::DecodeStep(bytes); step.ok())
    THOLOS_CHECK(repair::DecodeStep(repair::Encode(*step)).ok());
  if (const auto reply = repair::DecodeReply(bytes); reply.ok())
    THOLOS_CHECK(repair::DecodeReply(repair::Encode(*reply)).ok());
  if (const auto marks = repair::DecodePassMarks(bytes))
    THOLOS_CHECK(repair::DecodePassMarks(repair::EncodePassMarks(*marks)) == marks);
  if (const auto standing = repair::DecodeStanding(bytes); standing.ok())
    THOLOS_CHECK(repair::DecodeStanding(repair::Encode(*standing)).ok());
  for (const uint32_t version : {1U, 2U, 3U, repair::kLedgerVersion}) {
    if (const auto records = repair::DecodeRecords(bytes, version))
      THOLOS_CHECK(repair::DecodeRecords(repair::EncodeRecords(records->node, records->tables),
                                         repair::kLedgerVersion)
                       .has_value());
  }
  const std::vector<uint64_t> own = {1, 2, 3};
  (void)repair::DifferenceOf(own, bytes, size / repair::kSketchCellBytes);
  (void)repair::DifferenceOf(own, bytes, 0);
  return 0;
}
