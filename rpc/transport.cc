#include "rpc/transport.h"

#include "absl/strings/cord.h"

namespace tholos::rpc {
namespace {

constexpr char kBrokenOffUrl[] = "tholos/broken_off";

}  // namespace

std::string_view VerbName(Verb verb) {
  switch (verb) {
    case Verb::kEcho:
      return "ECHO";
    case Verb::kGossipSyn:
      return "GOSSIP_SYN";
    case Verb::kGossipAck:
      return "GOSSIP_ACK";
    case Verb::kWrite:
      return "WRITE";
    case Verb::kReadData:
      return "READ_DATA";
    case Verb::kReadDigest:
      return "READ_DIGEST";
    case Verb::kHint:
      return "HINT";
    case Verb::kRepairWrite:
      return "REPAIR_WRITE";
    case Verb::kForwardWrite:
      return "FORWARD_WRITE";
    case Verb::kForwardAnswer:
      return "FORWARD_ANSWER";
    case Verb::kTraced:
      return "TRACED";
    case Verb::kBatchStore:
      return "BATCH_STORE";
    case Verb::kBatchRemove:
      return "BATCH_REMOVE";
    case Verb::kTransfer:
      return "TRANSFER";
    case Verb::kRepair:
      return "REPAIR";
    case Verb::kProgress:
      return "PROGRESS";
    case Verb::kBackup:
      return "BACKUP";
    case Verb::kCount:
      return "COUNT";
    case Verb::kCounterCut:
      return "COUNTER_CUT";
    case Verb::kReplayWrite:
      return "REPLAY_WRITE";
    case Verb::kRepairRead:
      return "REPAIR_READ";
    case Verb::kRepairDigest:
      return "REPAIR_DIGEST";
    case Verb::kLogMessage:
      return "LOG_MESSAGE";
    case Verb::kLogPropose:
      return "LOG_PROPOSE";
    case Verb::kLogRead:
      return "LOG_READ";
    case Verb::kLogFetch:
      return "LOG_FETCH";
    case Verb::kLogFollow:
      return "LOG_FOLLOW";
    case Verb::kEpoch:
      return "EPOCH";
    case Verb::kHello:
      return "HELLO";
    case Verb::kRangeSize:
      return "RANGE_SIZE";
    case Verb::kRangeExport:
      return "RANGE_EXPORT";
    case Verb::kRangeRead:
      return "RANGE_READ";
    case Verb::kRangeRelease:
      return "RANGE_RELEASE";
    case Verb::kMissedWrites:
      return "MISSED_WRITES";
    case Verb::kPrepare:
      return "PREPARE";
    case Verb::kAccept:
      return "ACCEPT";
    case Verb::kPrepareAccept:
      return "PREPARE_ACCEPT";
    case Verb::kFind:
      return "FIND";
    case Verb::kScan:
      return "SCAN";
  }
  return "UNKNOWN";
}

VerbClass ClassOf(Verb verb) {
  switch (verb) {
    case Verb::kEcho:
    case Verb::kGossipSyn:
    case Verb::kGossipAck:
    case Verb::kLogMessage:
    case Verb::kLogPropose:
    case Verb::kLogRead:
    case Verb::kLogFetch:
    case Verb::kLogFollow:
    case Verb::kEpoch:
    case Verb::kHello:
    case Verb::kMissedWrites:
    case Verb::kProgress:
      return VerbClass::kUrgent;
    case Verb::kWrite:
    case Verb::kReadData:
    case Verb::kReadDigest:
    case Verb::kRepairWrite:
    case Verb::kForwardWrite:
    case Verb::kForwardAnswer:
    case Verb::kTraced:
    case Verb::kBatchStore:
    case Verb::kBatchRemove:
    case Verb::kCounterCut:
    case Verb::kCount:
    case Verb::kPrepare:
    case Verb::kAccept:
    case Verb::kPrepareAccept:
    case Verb::kFind:
    case Verb::kScan:
      return VerbClass::kBulk;
    case Verb::kHint:
    case Verb::kReplayWrite:
    case Verb::kTransfer:
      return VerbClass::kHints;
    case Verb::kRepairRead:
    case Verb::kRepairDigest:
    case Verb::kRepair:
      return VerbClass::kRepair;
    case Verb::kRangeSize:
    case Verb::kRangeExport:
    case Verb::kRangeRead:
    case Verb::kRangeRelease:
    case Verb::kBackup:
      return VerbClass::kStreaming;
  }
  return VerbClass::kBulk;
}

std::string_view ClassName(VerbClass stream_class) {
  switch (stream_class) {
    case VerbClass::kUrgent:
      return "urgent";
    case VerbClass::kBulk:
      return "bulk";
    case VerbClass::kHints:
      return "hints";
    case VerbClass::kRepair:
      return "repair";
    case VerbClass::kStreaming:
      return "streaming";
  }
  return "unknown";
}

absl::Status BrokenOff(absl::Status why) {
  why.SetPayload(kBrokenOffUrl, absl::Cord());
  return why;
}

bool IsBrokenOff(const absl::Status& answer) {
  return absl::IsUnavailable(answer) && answer.GetPayload(kBrokenOffUrl).has_value();
}

}  // namespace tholos::rpc
