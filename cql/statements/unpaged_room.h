// Memory of results that are not paged.
//
// Such a result is whole before its first byte is sent: the protocol says its length first. So it
// takes room as it grows, and where there is none it waits until others have ended, but for the
// oldest, which always goes on. All of a shard together hold at most
//
//   bytes_max  +  the largest result, which is bytes_max
//
// in bytes of rows; a string that grows may have twice its bytes. Other roles have the reserve of base/async/holdings.h.
#pragma once

#include <cstddef>
#include <list>

#include "absl/status/status.h"
#include "base/async/event.h"
#include "base/async/holdings.h"
#include "base/async/task.h"
#include "base/time.h"

namespace tholos::cql {

// Confined to its shard.
class UnpagedRoom {
 public:
  explicit UnpagedRoom(size_t bytes_max) : bytes_max_(bytes_max) {}
  UnpagedRoom(const UnpagedRoom&) = delete;

  // What one result holds. The destructor gives it back.
  class Share {
   public:
    explicit Share(UnpagedRoom& room)
        : room_(room), place_(room.shares_.insert(room.shares_.end(), this)) {}
    Share(const Share&) = delete;
    ~Share();

    // So many bytes more. kInvalid: one result may not hold so much; kOverloaded: others do until
    // the deadline. Both say to ask for pages.
    base::Task<absl::Status> Take(size_t bytes, base::Deadline deadline);

   private:
    UnpagedRoom& room_;
    const std::list<Share*>::iterator place_;
    size_t bytes_ = 0;
    const base::Account account_ = base::CurrentOwner().account();
  };

  size_t held() const { return static_cast<size_t>(held_.total()); }

 private:
  const size_t bytes_max_;
  base::Holdings held_;
  std::list<Share*> shares_;  // the oldest first
  base::Event released_;
};

}  // namespace tholos::cql
