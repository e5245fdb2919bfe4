// ConnectionShare: what one connection holds of its shard's bytes and slots.
//
// A request is admitted before anything is known of it. So all of a connection is charged to one account: that of logins, then
// that of its role, and the role's long one while the connection runs scans.
#pragma once

#include "node/native/answer_room.h"
#include "node/request_slots.h"

namespace tholos::node::native {

class ConnectionShare {
 public:
  ConnectionShare(ShardBytes& bytes, RequestSlots& slots) : bytes_(bytes), slots_(slots) {}

  base::Account account() const { return account_; }
  void MoveTo(base::Account account) {
    if (account == account_) return;
    bytes_.Take(held_, account);
    bytes_.Give(held_, account_);
    slots_.Move(running_, running_bytes_, {.from = account_, .to = account});
    account_ = account;
  }

  bool Fits(int64_t bytes, ShardBytes::Part part) const {
    return bytes_.Fits(bytes, part) || bytes_.MayUseReserve(account_, bytes);
  }
  bool FitsInstead(int64_t bytes, int64_t instead) const {
    return bytes_.FitsInstead(bytes, instead) || bytes_.MayUseReserve(account_, bytes - instead);
  }
  // Bytes are scarce, and this account is one of the causes.
  bool crowds() const { return bytes_.crowded() && !bytes_.IsLight(account_); }
  // A negative number gives back.
  void Take(int64_t bytes) {
    held_ += bytes;
    bytes_.Take(bytes, account_);
  }

  void TakeSlot(int64_t bytes) {
    ++running_;
    running_bytes_ += bytes;
    slots_.Take(bytes, account_);
  }
  void GiveSlot(int64_t bytes) {
    --running_;
    running_bytes_ -= bytes;
    slots_.Give(bytes, account_);
  }

 private:
  ShardBytes& bytes_;
  RequestSlots& slots_;
  base::Account account_ = base::WorkOwner::Logins().account();
  int64_t held_ = 0;
  int64_t running_ = 0;
  int64_t running_bytes_ = 0;
};

}  // namespace tholos::node::native
