// The steps of a repair session, as the bodies of the verb kRepair (format level 6).
//
//   kBegin    tokens              -> tokens to compare, gaps, clock, horizons, size of the table
//   kScan     tokens, after, end  -> end, count, checksum reads the next page
//   kDigest   tokens              -> count, checksum, totals of all their pages; an end if it gave up (level 12)
//   kTrim     end                 -> the same             another replica's page ended earlier
//   kSketch   cells               -> sketch
//   kFetch    hashes              -> items
//   kPush     items               -> tombstones that shadow them, and were not compared
//   kCommit   time, lost tokens   ->                      advances the horizon and closes gaps
//   kAbort                        ->
//
//   kRun      tokens              -> the tokens that are left, totals
//
// In a healing pass, the replies to kBegin and kScan also have the replica's standing (stale.h).
//
// kRun is no part of a session. It asks a replica to run one for a node that does not hold the tokens.
//
// Every field is encoded, in the order of its struct, after a version byte: numbers as varints, hashes and
// ids as they are. Fields that a kind does not use cost a byte each.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "repair/page.h"
#include "replica/token_set.h"
#include "ring/cluster_state.h"

namespace tholos::repair {

// One row can be larger than a message. Items beyond this size travel in several.
inline constexpr size_t kItemBytesMax = 16 << 20;

// How a pass is run.
struct Mode {
  bool full = false;              // Unmarked tokens are compared too.
  bool preview = false;           // Differences are counted, and nothing is changed.
  bool scheduled = false;         // A node on which repair is paused refuses it.
  uint64_t bytes_per_second = 0;  // 0: no limit
  bool heals = false;             // It fills a gap. Other passes wait until the gap is closed.
};

struct Totals {
  uint64_t partitions = 0;   // compared, with live rows
  uint64_t rows = 0;         // compared, and live
  uint64_t bytes_read = 0;   // on the replica that read the most
  uint64_t repaired = 0;     // partitions, at each replica that lacked something of them
  uint64_t bytes_moved = 0;  // of all messages

  Totals& operator+=(const Totals& more);
};

struct Step {
  enum class Kind : uint8_t {
    kBegin,
    kScan = 2,  // 1 was a step of release 0.3.
    kTrim,
    kSketch,
    kFetch,
    kPush,
    kCommit,
    kAbort,
    kRun,
    kDigest
  };
  Kind kind = Kind::kBegin;
  // The upper half names the initiator's process. The number seeds the hashes.
  uint64_t session = 0;
  uint64_t number = 0;  // It grows with each step, so a repeated message is refused.

  // kBegin and kRun. A replacement may listen at the address of the node that is meant.
  ring::NodeId initiator = {};
  ring::NodeId target = {};
  data::TableId table = {};
  uint64_t ring_epoch = 0;
  Mode mode = {};

  replica::TokenSet tokens = {};
  PageEnd after = {};
  PageEnd end = {};
  int64_t began_seconds = 0;
  int64_t cut_off_seconds = 0;  // kPush: older values count as backdated.
  // kScan: bytes to read. kSketch: cells. kPush: 1 if it drops stale values.
  // kFetch: 1 + the offset of the wanted bytes; the reply's count is their total. 0: all at once.
  // kCommit: 1 if the horizon advances.
  uint64_t amount = 0;
  std::vector<uint64_t> hashes = {};
  std::string items = {};  // data::EncodePartitions. kCommit: EncodePassMarks.
};

struct Reply {
  replica::TokenSet tokens = {};
  replica::TokenSet gaps = {};
  int64_t now_seconds = 0;
  int64_t horizon_min_seconds = 0;
  int64_t horizon_max_seconds = 0;
  // kBegin: the table's size if the replica had all tokens. kScan, kDigest: the stored bytes that it has read.
  uint64_t bytes = 0;
  PageEnd end = {};
  uint64_t count = 0;     // kBegin: 1 + the replica's progress mark, or 0 before format level 12.
  uint64_t checksum = 0;  // kBegin: of the passes that the replica has seen. kScan: of the page.
  std::string payload = {};  // A sketch, items or a standing.
  Totals totals = {};
};

std::string Encode(const Step& step);
std::string Encode(const Reply& reply);
// kDataLoss if the bytes are malformed.
absl::StatusOr<Step> DecodeStep(std::string_view bytes);
absl::StatusOr<Reply> DecodeReply(std::string_view bytes);

}  // namespace tholos::repair
