// Room for requests and answers: what a shard's connections hold, against the shard's share of the
// node's bytes, and how large an answer is expected to be. Confined to the shard.
//
// How large an answer is shows only when it has been read, so a request is charged for what its
// statement answered before:
//
//   waits ──room──> runs: kCopies times the expected answer ──> queued: the answer ──> sent: 0
//
// An answer that turns out larger than expected and does not fit is refused with OVERLOADED, before
// its statement has an effect (cql/result_receiver.h). So what is held is bounded by the share and
// the answers that are being made.
//
// The last eighth of the share is for small requests with small answers to clients that take them:
// they go on while large ones wait, or while nobody reads what fills the rest. Other roles also have the reserve of
// base/async/holdings.h.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "base/async/holdings.h"

namespace tholos::node::native {

// A request or an answer up to this size is small.
inline constexpr int64_t kSmallBytes = 64 << 10;

class ShardBytes {
 public:
  explicit ShardBytes(int64_t bytes_max) : own_max_(bytes_max) { Borrow(0); }
  ShardBytes(const ShardBytes&) = delete;

  // The share is larger by this much, for now.
  void Borrow(int64_t bytes) {
    max_ = own_max_ + bytes;
    large_max_ = max_ - max_ / 8;
  }
  // This much of what was borrowed is in use.
  int64_t borrowed() const { return std::max<int64_t>(held() - own_max_, 0); }
  bool could_use_more() const { return held() > own_max_ / 2; }

  enum class Part : uint8_t { kShared, kAll };  // without or with the last eighth
  // Whatever is larger than half of it counts as half: it has its turn too, once the other half is
  // free.
  bool Fits(int64_t bytes, Part part) const {
    const int64_t limit = part == Part::kAll ? max_ : large_max_;
    return held() + std::min(bytes, limit / 2) <= limit;
  }
  // The same with `instead` given back first.
  bool FitsInstead(int64_t bytes, int64_t instead) const {
    return held() - instead + std::min(bytes, large_max_ / 2) <= large_max_;
  }
  bool MayUseReserve(base::Account account, int64_t bytes) {
    const bool may = holdings_.IsWithinShare(account, std::min(bytes, large_max_ / 2), large_max_);
    if (may) overdraft_ = std::min(overdraft_ + bytes, max_);
    return may;
  }
  // What others have taken from the reserve must not get a small request refused. It then waits for room for its answer.
  bool FitsBesideReserve(int64_t bytes) const { return held() + bytes <= max_ + overdraft_; }
  bool IsLight(base::Account account) const { return holdings_.IsLight(account); }
  void Take(int64_t bytes, base::Account account = {}) {
    holdings_.Add(account, bytes);
    if (!crowded()) overdraft_ = 0;
  }
  void Give(int64_t bytes, base::Account account = {}) { holdings_.Add(account, -bytes); }

  int64_t held() const { return holdings_.total(); }
  // Somebody may have to wait.
  bool crowded() const { return held() > large_max_ / 2; }
  // So little is held that clients may be read from before it is their turn.
  bool roomy() const { return held() < large_max_ / 8 * 3; }
  // What an expected answer is charged with while it is made: it lies in the message from a
  // replica, in its decoded form and in the result at once.
  int64_t ChargeOf(int64_t expected) const { return std::min(expected * kCopies, large_max_ / 2); }
  // What a page of `bytes` needs in addition to `charge`. It lies in the result and in its frame. A page that exceeds
  // the share counts as a request does, so there is only one such page at a time.
  int64_t GrowthOfPage(int64_t bytes, int64_t charge) const {
    return std::max<int64_t>(ChargeOfRequest(2 * bytes) - charge, 0);
  }
  // What a request counts as. The largest frame can exceed the share of a small node. It counts as so much that it fits,
  // a second one does not, and small ones still do if it came while the share was half full.
  int64_t ChargeOfRequest(size_t bytes) const {
    return std::min(static_cast<int64_t>(bytes), large_max_ / 16 * 9);
  }

 private:
  static constexpr int64_t kCopies = 3;
  const int64_t own_max_;
  int64_t max_ = 0;
  int64_t large_max_ = 0;
  int64_t overdraft_ = 0;  // taken from the reserve since bytes became scarce
  base::Holdings holdings_;
};

// The answers of each statement: the largest of late. One that was never seen is taken for large if
// it reads, so that a crowd of them begins with a few.
class AnswerSizes {
 public:
  // Equal for texts that differ in what follows their first literal.
  static uint64_t KeyOfText(std::string_view statement);
  static uint64_t KeyOfId(std::string_view prepared_id);
  // INSERT, UPDATE, DELETE or BEGIN.
  static bool IsWrite(std::string_view statement);

  static constexpr int64_t kUnknownRead = 4 << 20;
  static constexpr int64_t kUnknownWrite = 256;
  bool Knows(uint64_t key) const { return expected_.contains(key); }
  int64_t Expected(uint64_t key, int64_t unknown) const {
    const auto found = expected_.find(key);
    return found == expected_.end() ? unknown : found->second;
  }
  // A larger answer counts at once; after smaller ones it is forgotten, an eighth each time.
  void Answered(uint64_t key, int64_t bytes);
  // An error says nothing of the size; but many of them must not hold up what follows.
  void Failed(uint64_t key, int64_t expected);

 private:
  // Forgetting is safe: it begins with a few again.
  static constexpr size_t kStatementsMax = 4096;
  int64_t& Entry(uint64_t key, int64_t first);
  absl::flat_hash_map<uint64_t, int64_t> expected_;
};

}  // namespace tholos::node::native
