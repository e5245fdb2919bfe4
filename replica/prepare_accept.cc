#include "replica/prepare_accept.h"

#include "base/coding.h"
#include "base/status_macros.h"

namespace tholos::replica {

bool IsAsExpected(const DecisionState& state, const PrepareAcceptMessage& message) {
  return message.prepare.ballot.moment > state.latest() &&
         state.latest() <= message.expected_latest && state.proposed == message.expected_ballot &&
         state.proposal == message.expected_proposal;
}

std::string Encode(const PrepareAcceptMessage& message) {
  std::string out;
  base::PutFixed64(&out, static_cast<uint64_t>(message.expected_latest));
  base::PutFixed64(&out, static_cast<uint64_t>(message.expected_ballot));
  base::PutBytes(&out, message.expected_proposal);
  base::PutFixed64(&out, message.expected_rows.low);
  base::PutFixed64(&out, message.expected_rows.high);
  base::PutBytes(&out, message.proposal);
  out += Encode(message.prepare);
  return out;
}

absl::StatusOr<PrepareAcceptMessage> DecodePrepareAcceptMessage(std::string_view bytes) {
  base::Reader in(bytes);
  PrepareAcceptMessage message;
  message.expected_latest = static_cast<int64_t>(in.Fixed64());
  message.expected_ballot = static_cast<int64_t>(in.Fixed64());
  message.expected_proposal = std::string(in.Bytes());
  message.expected_rows.low = in.Fixed64();
  message.expected_rows.high = in.Fixed64();
  message.proposal = std::string(in.Bytes());
  THOLOS_RETURN_IF_ERROR(in.status("PREPARE_ACCEPT message"));
  THOLOS_ASSIGN_OR_RETURN(message.prepare, DecodePrepareMessage(in.rest()));
  return message;
}

}  // namespace tholos::replica
