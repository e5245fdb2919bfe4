// The seeded bugs that a test has switched on. The test must then see a promise broken.
//
// A bug is one branch where it would be, outside of loops over data, and is known only by its name. No header
// declares it, so a new one rebuilds only its own source. tests/seeded_bugs.txt lists the names.
//
// The programs that people run have none of the bugs: Has is constantly false there. The sources that call it
// are compiled a second time for tests (SEEDED, cmake/tholos.cmake). Headers must not call it.
#pragma once

#include <string_view>

namespace tholos::base {

// If it is set, it is told each place of a bug that a run passes. Such places are the rare paths.
inline void (*on_seeded_place)(std::string_view name) = nullptr;

class SeededBugs {
 public:
  // The names must outlive the object. The second bug is for a test that needs one to set its scene.
  constexpr SeededBugs(std::string_view first = {}, std::string_view second = {})
      : first_(first), second_(second) {}

  // Always inline: the linker must not take the two versions for one function.
  [[gnu::always_inline]] bool Has([[maybe_unused]] std::string_view name) const {
#ifdef THOLOS_SEEDED_BUGS
    if (on_seeded_place != nullptr) on_seeded_place(name);
    return name == first_ || name == second_;
#else
    return false;
#endif
  }

 private:
  [[maybe_unused]] std::string_view first_;
  [[maybe_unused]] std::string_view second_;
};

inline constexpr SeededBugs kNoSeededBugs;

}  // namespace tholos::base
