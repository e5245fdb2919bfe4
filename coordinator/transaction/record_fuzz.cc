// Arbitrary bytes as a transaction record: what decodes must survive another round trip.
#include "base/check.h"
#include "coordinator/transaction/record.h"

std::vector<std::string> FuzzSeeds() {
  tholos::coordinator::TransactionRecord record;
  record.anchors.emplace_back().key = tholos::data::DecoratedKey::Of("key");
  const std::string lock = Encode(record);
  record.writes = {"one", "another"};
  return {lock, Encode(record)};
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using tholos::coordinator::DecodeTransactionRecord;
  const auto record = DecodeTransactionRecord({reinterpret_cast<const char*>(data), size});
  if (!record.ok()) return 0;
  const auto again = DecodeTransactionRecord(Encode(*record));
  THOLOS_CHECK(again.ok() && Encode(*again) == Encode(*record));
  return 0;
}
