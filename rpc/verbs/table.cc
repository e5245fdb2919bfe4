// The name and the stream class of every verb. A new verb is a header in this folder and a row here.
#include <array>
#include <cstddef>
#include <string_view>

#include "rpc/transport.h"
#include "rpc/verbs/admin.h"
#include "rpc/verbs/backup.h"
#include "rpc/verbs/copies.h"
#include "rpc/verbs/counter_cut.h"
#include "rpc/verbs/datacenters.h"
#include "rpc/verbs/forward_statement.h"
#include "rpc/verbs/health.h"
#include "rpc/verbs/hold.h"
#include "rpc/verbs/log_hash.h"
#include "rpc/verbs/log_relay.h"
#include "rpc/verbs/prepare_accept.h"
#include "rpc/verbs/progress.h"
#include "rpc/verbs/purge.h"
#include "rpc/verbs/read_many.h"
#include "rpc/verbs/repair.h"
#include "rpc/verbs/repair_source.h"
#include "rpc/verbs/report.h"
#include "rpc/verbs/scan.h"
#include "rpc/verbs/statements.h"
#include "rpc/verbs/transfer.h"
#include "rpc/verbs/watch.h"

namespace tholos::rpc {
namespace {

constexpr auto kNoVerb = static_cast<Verb>(0);

struct VerbRow {
  Verb verb = kNoVerb;
  std::string_view name = "UNKNOWN";
  VerbClass stream_class = VerbClass::kBulk;
};

// In the order of their numbers.
constexpr VerbRow kVerbRows[] = {
    {Verb::kEcho, "ECHO", VerbClass::kUrgent},
    {Verb::kGossipSyn, "GOSSIP_SYN", VerbClass::kUrgent},
    {Verb::kGossipAck, "GOSSIP_ACK", VerbClass::kUrgent},
    {Verb::kWrite, "WRITE", VerbClass::kBulk},
    {Verb::kReadData, "READ_DATA", VerbClass::kBulk},
    {Verb::kReadDigest, "READ_DIGEST", VerbClass::kBulk},
    {Verb::kHint, "HINT", VerbClass::kHints},
    {Verb::kRepairWrite, "REPAIR_WRITE", VerbClass::kBulk},
    {Verb::kForwardWrite, "FORWARD_WRITE", VerbClass::kBulk},
    {Verb::kForwardAnswer, "FORWARD_ANSWER", VerbClass::kBulk},
    {Verb::kTraced, "TRACED", VerbClass::kBulk},
    {Verb::kBatchStore, "BATCH_STORE", VerbClass::kBulk},
    {Verb::kBatchRemove, "BATCH_REMOVE", VerbClass::kBulk},
    {Verb::kReplayWrite, "REPLAY_WRITE", VerbClass::kHints},
    {Verb::kRepairRead, "REPAIR_READ", VerbClass::kRepair},
    {Verb::kRepairDigest, "REPAIR_DIGEST", VerbClass::kRepair},
    {Verb::kCount, "COUNT", VerbClass::kBulk},
    {Verb::kLogMessage, "LOG_MESSAGE", VerbClass::kUrgent},
    {Verb::kLogPropose, "LOG_PROPOSE", VerbClass::kUrgent},
    {Verb::kLogRead, "LOG_READ", VerbClass::kUrgent},
    {Verb::kLogFetch, "LOG_FETCH", VerbClass::kUrgent},
    {Verb::kLogFollow, "LOG_FOLLOW", VerbClass::kUrgent},
    {Verb::kEpoch, "EPOCH", VerbClass::kUrgent},
    {Verb::kHello, "HELLO", VerbClass::kUrgent},
    {Verb::kRangeSize, "RANGE_SIZE", VerbClass::kStreaming},
    {Verb::kRangeExport, "RANGE_EXPORT", VerbClass::kStreaming},
    {Verb::kRangeRead, "RANGE_READ", VerbClass::kStreaming},
    {Verb::kRangeRelease, "RANGE_RELEASE", VerbClass::kStreaming},
    {Verb::kPrepare, "PREPARE", VerbClass::kBulk},
    {Verb::kAccept, "ACCEPT", VerbClass::kBulk},
    {Verb::kFind, "FIND", VerbClass::kBulk},
    {kScanVerb, "SCAN", VerbClass::kBulk},
    {kPrepareAcceptVerb, "PREPARE_ACCEPT", VerbClass::kBulk},
    {kCounterCutVerb, "COUNTER_CUT", VerbClass::kBulk},
    {kTransferVerb, "TRANSFER", VerbClass::kHints},
    {kRepairVerb, "REPAIR", VerbClass::kRepair},
    {kProgressVerb, "PROGRESS", VerbClass::kUrgent},
    {kBackupVerb, "BACKUP", VerbClass::kStreaming},
    {kLogHashVerb, "LOG_HASH", VerbClass::kUrgent},
    {kHoldVerb, "HOLD", VerbClass::kBulk},
    {kPollChangesVerb, "POLL_CHANGES", VerbClass::kBulk},
    {kAwaitChangesVerb, "AWAIT_CHANGES", VerbClass::kBulk},
    {kReportVerb, "REPORT", VerbClass::kBulk},
    {kRelayHintsVerb, "RELAY_HINTS", VerbClass::kHints},
    {kRelayedHintsVerb, "RELAYED_HINTS", VerbClass::kBulk},
    {kRelayRepairVerb, "RELAY_REPAIR", VerbClass::kRepair},
    {kRelayedRepairVerb, "RELAYED_REPAIR", VerbClass::kBulk},
    {kLocalPrepareVerb, "LOCAL_PREPARE", VerbClass::kBulk},
    {kLocalAcceptVerb, "LOCAL_ACCEPT", VerbClass::kBulk},
    {kLocalPrepareAcceptVerb, "LOCAL_PREPARE_ACCEPT", VerbClass::kBulk},
    {kNewAddressVerb, "NEW_ADDRESS", VerbClass::kUrgent},
    {kPingVerb, "PING", VerbClass::kUrgent},
    {kReadManyVerb, "READ_MANY", VerbClass::kBulk},
    {kIdentifyVerb, "IDENTIFY", VerbClass::kUrgent},
    {kFindDuplicateVerb, "FIND_DUPLICATE", VerbClass::kUrgent},
    {kStatementsVerb, "STATEMENTS", VerbClass::kBulk},
    {kReadinessVerb, "READINESS", VerbClass::kUrgent},
    {kFormatHoldVerb, "FORMAT_HOLD", VerbClass::kUrgent},
    {kAdminVerb, "ADMIN", VerbClass::kBulk},
    {kRepairSourceVerb, "REPAIR_SOURCE", VerbClass::kBulk},
    {kPurgeVerb, "PURGE", VerbClass::kBulk},
    {kPurgeReportVerb, "PURGE_REPORT", VerbClass::kBulk},
    {kStartCheckVerb, "START_CHECK", VerbClass::kUrgent},
    {kTrialWriteVerb, "TRIAL_WRITE", VerbClass::kBulk},
    {kLogRelayProposeVerb, "LOG_RELAY_PROPOSE", VerbClass::kUrgent},
    {kLogRelayReadVerb, "LOG_RELAY_READ", VerbClass::kUrgent},
    {kRestartCheckVerb, "RESTART_CHECK", VerbClass::kUrgent},
    {kForwardStatementVerb, "FORWARD_STATEMENT", VerbClass::kBulk},
};

constexpr bool VerbNumbersAreUnique() {
  size_t previous = 0;
  for (const VerbRow& row : kVerbRows) {
    const auto number = static_cast<size_t>(row.verb);
    const bool of_earlier_release = number == 20 || number == 21 || number == 25 || number == 44;
    if (number <= previous || of_earlier_release) return false;
    previous = number;
  }
  return true;
}
static_assert(VerbNumbersAreUnique(), "a verb's number is taken, or its row is out of order");

constexpr auto kVerbsByNumber = [] {
  std::array<VerbRow, static_cast<size_t>(std::end(kVerbRows)[-1].verb) + 1> rows;
  for (const VerbRow& row : kVerbRows) rows[static_cast<size_t>(row.verb)] = row;
  return rows;
}();

// A peer can send any number. No verb has the number 0.
const VerbRow& RowOfVerb(Verb verb) {
  const auto number = static_cast<size_t>(verb);
  return kVerbsByNumber[number < kVerbsByNumber.size() ? number : 0];
}

}  // namespace

bool IsKnown(Verb verb) { return RowOfVerb(verb).verb != kNoVerb; }
std::string_view VerbName(Verb verb) { return RowOfVerb(verb).name; }
VerbClass ClassOf(Verb verb) { return RowOfVerb(verb).stream_class; }

}  // namespace tholos::rpc
