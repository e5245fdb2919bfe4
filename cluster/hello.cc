#include "cluster/hello.h"

#include "base/coding.h"
#include "base/status_macros.h"
#include "base/uuid_coding.h"

namespace tholos::cluster {
namespace {

constexpr uint8_t kVersion = 1;

}  // namespace

// version (1 byte), state (1 byte), cluster name, host id (16 bytes), log id (16 bytes), epoch, members,
// flags (1 byte; bit 0: has keyspaces, bit 1: has itself, bit 2: migrates), itself (metadata_codec.cc), schema.
std::string Encode(const Hello& hello) {
  std::string out;
  base::PutU8(&out, kVersion);
  base::PutU8(&out, static_cast<uint8_t>(hello.state));
  base::PutBytes(&out, hello.cluster_name);
  base::PutUuid(&out, hello.id);
  base::PutUuid(&out, hello.log);
  base::PutVarint(&out, hello.epoch);
  base::PutVarint(&out, hello.members);
  base::PutU8(&out, static_cast<uint8_t>((hello.has_keyspaces ? 1 : 0) | (hello.self ? 2 : 0) |
                                         (hello.migrates ? 4 : 0)));
  if (hello.self.has_value()) PutMember(&out, *hello.self);
  base::PutBytes(&out, hello.schema);
  return out;
}

absl::StatusOr<Hello> DecodeHello(std::string_view bytes) {
  base::Reader in(bytes);
  if (in.U8() != kVersion) in.Fail();
  Hello hello;
  const uint8_t state = in.U8();
  if (state < static_cast<uint8_t>(Hello::State::kNew) ||
      state > static_cast<uint8_t>(Hello::State::kMember)) {
    in.Fail();
  }
  hello.state = static_cast<Hello::State>(state);
  hello.cluster_name = in.Bytes();
  hello.id = base::TakeUuid(&in);
  hello.log = base::TakeUuid(&in);
  hello.epoch = in.Varint();
  hello.members = in.Varint();
  const uint8_t flags = in.U8();
  hello.has_keyspaces = (flags & 1) != 0;
  hello.migrates = (flags & 4) != 0;
  if ((flags & 2) != 0) hello.self = TakeMember(&in);
  hello.schema = in.Bytes();
  if (!in.AtEnd()) in.Fail();
  THOLOS_RETURN_IF_ERROR(in.status("hello"));
  return hello;
}

bool GivesWay(const Hello& mine, const Hello& other) {
  if (other.state != Hello::State::kMember || other.log == mine.log) return false;
  if (mine.has_keyspaces || mine.members > 1) return false;
  if (other.has_keyspaces || other.members > 1) return true;
  return other.log < mine.log;
}

}  // namespace tholos::cluster
