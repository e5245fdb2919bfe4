#include "replica/read_holds.h"

#include <algorithm>

#include "base/coding.h"
#include "base/uuid_coding.h"

namespace tholos::replica {
namespace {

constexpr size_t kHoldsMax = 256;
constexpr size_t kReadersOfHoldMax = 1024;
constexpr absl::Duration kWritersTurnMin = absl::Milliseconds(10);
// The readers that have waited for the writers' turn to end arrive within this time.
constexpr absl::Duration kJoiningTime = absl::Milliseconds(5);
constexpr std::string_view kReadersMark = "read";

}  // namespace

std::string Encode(const HoldMessage& message) {
  std::string out;
  base::PutUuid(&out, message.table);
  base::PutFixed64(&out, static_cast<uint64_t>(message.token));
  base::PutFixed64(&out, message.reader);
  base::PutVarint(&out, static_cast<uint64_t>(absl::ToInt64Microseconds(message.time)));
  return out;
}

absl::StatusOr<HoldMessage> DecodeHoldMessage(std::string_view bytes) {
  base::Reader in(bytes);
  const HoldMessage message{base::TakeUuid(&in), static_cast<data::Token>(in.Fixed64()),
                            in.Fixed64(), absl::Microseconds(static_cast<int64_t>(in.Varint()))};
  if (!in.AtEnd()) return absl::DataLossError("malformed HOLD message");
  return message;
}

void MarkAsReaders(Ballot* ballot) {
  std::ranges::copy(kReadersMark, ballot->proposer.bytes.begin());
}

bool IsReaders(const Ballot& ballot) {
  return ballot.moment == data::kNoTimestamp || ballot.proposer.AsBytes().starts_with(kReadersMark);
}

base::MonotonicTime ReadHolds::Hold::EndOfWritersTurn() const {
  return has_refused ? ends + std::max(ends - began, kWritersTurnMin) : ends;
}

void ReadHolds::ForgetEnded(base::MonotonicTime now) {
  std::erase_if(holds_, [now](const auto& of) { return of.second.EndOfWritersTurn() <= now; });
  any_ = !holds_.empty();
}

absl::Duration ReadHolds::Apply(const HoldMessage& message, base::MonotonicTime now) {
  const base::MutexLock lock(&mutex_);
  ForgetEnded(now);
  const std::pair key(message.table, message.token);
  if (holds_.size() >= kHoldsMax && !holds_.contains(key)) return absl::ZeroDuration();
  Hold& hold = holds_.try_emplace(key, Hold{.began = now, .ends = now}).first->second;
  any_ = true;
  if (message.time <= absl::ZeroDuration()) {
    hold.readers.erase(message.reader);
    if (hold.readers.empty()) hold.ends = std::min(hold.ends, now);
    return absl::ZeroDuration();
  }
  if (hold.has_refused && hold.ends <= now) return hold.EndOfWritersTurn() - now;
  // A late reader uses what is left of the hold. If it waited here, two readers could wait for each other.
  const bool is_late = hold.has_refused && now - hold.began > kJoiningTime;
  if (is_late || hold.readers.size() >= kReadersOfHoldMax) return absl::ZeroDuration();
  hold.readers.insert(message.reader);
  hold.ends = std::clamp(now + std::min(message.time, kHoldMax), hold.ends, hold.began + kHoldMax);
  return absl::ZeroDuration();
}

bool ReadHolds::RefusesWriter(const DecisionPlace& place, base::MonotonicTime now) {
  if (!any_) return false;
  const base::MutexLock lock(&mutex_);
  ForgetEnded(now);
  const auto hold = holds_.find({place.table, place.key.token});
  if (hold == holds_.end() || hold->second.ends <= now) return false;
  hold->second.has_refused = true;
  return true;
}

}  // namespace tholos::replica
