#include "cluster/copy_messages.h"

#include "base/coding.h"
#include "base/status_macros.h"
#include "base/uuid_coding.h"

namespace tholos::cluster {

std::string Encode(const ProcessIdentity& process) {
  std::string out;
  base::PutUuid(&out, process.log);
  base::PutUuid(&out, process.node);
  base::PutFixed64(&out, process.nonce);
  base::PutU8(&out, process.is_starting ? 1 : 0);
  base::PutVarint(&out, process.epoch);
  base::PutFixed64(&out, process.log_hash);
  base::PutVarint(&out, process.addresses.size());
  for (const auto& [id, address] : process.addresses) {
    base::PutUuid(&out, id);
    base::PutBytes(&out, address.host);
    base::PutFixed16(&out, address.port);
  }
  return out;
}

absl::StatusOr<ProcessIdentity> DecodeProcessIdentity(std::string_view bytes) {
  base::Reader in(bytes);
  ProcessIdentity process{base::TakeUuid(&in), base::TakeUuid(&in), in.Fixed64(),
                          in.U8() != 0,        in.Varint(),         in.Fixed64()};
  for (size_t left = in.Count(base::kUuidBytes); left > 0 && in.ok(); --left) {
    const ring::NodeId id = base::TakeUuid(&in);
    process.addresses[id] = {std::string(in.Bytes()), in.Fixed16()};
  }
  THOLOS_RETURN_IF_ERROR(in.status("the identity of a process"));
  return process;
}

std::string Encode(const Duplicate& duplicate) {
  std::string out;
  base::PutU8(&out, static_cast<uint8_t>(duplicate.state));
  base::PutBytes(&out, duplicate.address);
  return out;
}

absl::StatusOr<Duplicate> DecodeDuplicate(std::string_view bytes) {
  base::Reader in(bytes);
  Duplicate duplicate{static_cast<Duplicate::State>(in.U8()), std::string(in.Bytes())};
  if (duplicate.state > Duplicate::State::kRunning) in.Fail();
  THOLOS_RETURN_IF_ERROR(in.status("the result of a search for a duplicate"));
  return duplicate;
}

}  // namespace tholos::cluster
