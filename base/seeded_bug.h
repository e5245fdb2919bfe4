// The type of a few options that have no effect. They remain so that programs which name them compile.
// Seeded bugs are in base/seeded_bugs.h.
#pragma once

namespace tholos::base {

class SeededBug {
 public:
  constexpr SeededBug(bool /*set*/ = false) {}
  constexpr operator bool() const { return false; }
};

}  // namespace tholos::base
