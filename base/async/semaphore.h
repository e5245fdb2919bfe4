// Semaphore: a bounded resource (bytes, requests) shared by the tasks of one loop, first come first
// served. One that is ByOwner is a pool that owners share as holdings.h describes, each with its own queue.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <memory>

#include "base/async/event.h"
#include "base/async/holdings.h"
#include "base/async/task.h"

namespace tholos::base {

class Semaphore {
 public:
  explicit Semaphore(int64_t units) : available_(units), capacity_(units) {}
  struct ByOwner {
    int64_t units;
  };
  explicit Semaphore(ByOwner pool)
      : available_(pool.units), capacity_(pool.units), by_owner_(true) {}
  Semaphore(const Semaphore&) = delete;

  // What was acquired; the destructor gives it back.
  class Units {
   public:
    Units() = default;
    Units(Semaphore* semaphore, int64_t count, Account account = {})
        : semaphore_(semaphore), count_(count), account_(account) {}
    Units(Units&& o) noexcept
        : semaphore_(std::exchange(o.semaphore_, nullptr)),
          count_(std::exchange(o.count_, 0)),
          account_(o.account_) {}
    Units& operator=(Units&& o) noexcept {
      Release();
      semaphore_ = std::exchange(o.semaphore_, nullptr);
      count_ = std::exchange(o.count_, 0);
      account_ = o.account_;
      return *this;
    }
    ~Units() { Release(); }
    void Release();
    int64_t count() const { return count_; }
    explicit operator bool() const { return semaphore_ != nullptr; }

   private:
    Semaphore* semaphore_ = nullptr;
    int64_t count_ = 0;
    Account account_;
  };

  // Waits for `count` units; a request beyond the capacity is served alone, once all units are
  // free.
  Task<Units> Acquire(int64_t count);
  // Nothing if they are not free now, or somebody waits already.
  Units TryAcquire(int64_t count);
  // Nothing if the AdmissionDeadline passes first. The earliest deadline goes first, and of equal ones the last to come.
  Task<Units> AcquireUntil(int64_t count, Deadline deadline);
  // Whether they are free or not.
  Units Overdraw(int64_t count);

  int64_t available() const { return available_; }
  int64_t capacity() const { return capacity_; }
  size_t waiters() const { return waiters_; }
  // Those of the current owner.
  size_t own_waiters();

 private:
  struct Waiter {
    int64_t count;
    Deadline deadline;
    Event granted;
  };
  struct Line {
    Account account;
    std::deque<Waiter*> waiters;  // at least one
  };
  using Lines = std::list<Line>;

  Account Asker() const { return by_owner_ ? CurrentOwner().account() : Account(); }
  Lines::iterator LineOf(Account account);
  bool MayTakeNow(Account account, int64_t count);
  void Take(Account account, int64_t count);
  Task<Units> Wait(int64_t count, Deadline deadline);
  void Grant();
  int64_t available_;
  const int64_t capacity_;
  const bool by_owner_ = false;
  size_t waiters_ = 0;
  Holdings holdings_;
  Lines lines_;
};

}  // namespace tholos::base
