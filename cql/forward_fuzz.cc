// Arbitrary bytes as a forwarded statement and as its reply: what decodes must survive another round trip.
#include "base/check.h"
#include "base/errors.h"
#include "cql/forward_message.h"

std::vector<std::string> FuzzSeeds() {
  namespace cql = tholos::cql;
  const cql::ForwardMessage message{
      .batch = cql::BatchType::kLogged,
      .statements = {{.id = "id", .text = "UPDATE", .values = {{"one"}, {}, {.unset = true}}}},
      .timestamp = 1,
      .note = tholos::base::Uuid()};
  const cql::ForwardReply reply{
      .status = tholos::base::Overloaded("busy"),
      .rows = cql::RowsResult{std::make_shared<const std::vector<cql::ResultColumn>>(
          1, cql::ResultColumn{"k", "t", "c", tholos::data::DataType(tholos::data::TypeId::kInt)})},
      .warnings = {"warning"},
      .writes = {{.update = {.key = tholos::data::DecoratedKey::Of("key")}}}};
  return {Encode(message), Encode(reply)};
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto check = [bytes = std::string(data, data + size)](const auto& decode) {
    const auto decoded = decode(bytes);
    if (!decoded.ok()) return;
    const auto again = decode(Encode(*decoded));
    THOLOS_CHECK(again.ok() && Encode(*again) == Encode(*decoded));
  };
  check(tholos::cql::DecodeForwardMessage);
  check(tholos::cql::DecodeForwardReply);
  return 0;
}
