// What clients and the operator know: requests with their outcomes, and when the cluster was
// changed. The models (cell_model.h, lock_model.h) judge by this alone, and include nothing of the
// product.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace tholos::sim::year {

// True wall time in microseconds, which is also the unit of CQL timestamps.
using Micros = int64_t;
inline constexpr Micros kSecond = 1'000'000;
inline constexpr Micros kNever = std::numeric_limits<Micros>::max();
// The time at which every simulation begins: 2026-01-01 00:00:00 UTC.
inline constexpr Micros kNewYear = 1'767'225'600 * kSecond;

// The tables' gc_grace_seconds. Only a leap outlasts it: no run takes that long between two leaps.
inline constexpr Micros kGrace = 1800 * kSecond;

enum class Level : uint8_t {
  kAny,
  kOne,
  kLocalQuorum,
  kQuorum,
  kEachQuorum,
  kAll,
  kLocalSerial,
  kSerial
};
enum class Result : uint8_t { kPending, kDone, kNotApplied, kUnknown };

// One statement as its client saw it, including all its pages and retries.
struct Request {
  std::string text;
  int node = 0;  // the coordinator
  int datacenter = 0;
  Level level = Level::kQuorum;
  uint64_t epoch = 0;  // of the coordinator's metadata when the request began
  Micros began = 0;
  Micros ended = kNever;
  Result result = Result::kPending;
  std::string answer;
  // For a read of the past, which a restored table stands for: when its values were checked for expiry.
  Micros expiry_checked = 0;

  std::string ToString() const;
};
using RequestPtr = std::shared_ptr<Request>;

struct Span {
  Micros began = 0;
  Micros ended = kNever;
};

// A TRUNCATE, or a DROP with the following CREATE, from its first attempt to its acknowledgement.
// One that was refused as not applied is taken off the timeline.
struct Wipe {
  Micros began = 0;
  Micros ended = kNever;
  uint64_t epoch = 0;
  bool drops = false;

  // A coordinator that was cut off goes on with the old rows until it has reached the epoch. After
  // a TRUNCATE it does so only at ONE and ANY.
  bool IsBefore(const Request& request) const {
    return ended < request.began &&
           (epoch <= request.epoch || (!drops && request.level > Level::kOne));
  }
  bool IsAfter(const Request& request) const { return request.ended < began; }
};

struct Timeline {
  Micros clock_error = 0;                          // of any node, at most
  std::map<std::string, std::vector<Wipe>> wipes;  // by table, in order
  std::vector<Span> ring_changes;
  // The ring changes in which a datacenter's quorum may not survive: replication changes and deaths.
  std::vector<Span> replica_losses;
  std::vector<Span> damages;  // a node lost writes that it had acknowledged
  std::vector<Span> repairs;  // complete ones, of all tables

  // Whether `read` must see what the acknowledged request `earlier` wrote or read.
  bool MustSee(const Request& earlier, const Request& read) const;
  const std::vector<Wipe>& WipesOf(const std::string& table) const;
};

bool Overlaps(const std::vector<Span>& spans, Micros began, Micros ended);
// Seconds since the simulation began.
std::string TimeText(Micros time);

}  // namespace tholos::sim::year
