# Compiler and linker settings that hold for every target.
# GCC 16.2 compiles coroutines wrongly (docs/internals/development.md).
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang" OR CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22)
  message(FATAL_ERROR
    "Tholos is built with clang 22 or later (found ${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}). "
    "Use a preset: cmake --preset release")
endif()

# A section for each function: what nobody calls is left out.
add_link_options(-fuse-ld=lld -Wl,--gc-sections)
add_compile_options(-Wall -Wextra -Wthread-safety -Wno-missing-field-initializers
                    -fno-omit-frame-pointer -ffunction-sections)
# Replicas of both architectures must compute the same results. On arm64 `char` is unsigned by default, and the compiler
# fuses a multiplication and an addition, which rounds differently.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "aarch64|arm64")
  add_compile_options(-fsigned-char -ffp-contract=off)
endif()
# Calls into shared libraries, such as those for copying and allocating, go there without a stub. Intel's processors from Skylake to
# Cascade Lake do not cache the decoded instructions around a jump that touches a 32-byte boundary.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_compile_options($<$<CONFIG:Release>:-fno-plt> $<$<CONFIG:Release>:-mbranches-within-32B-boundaries>)
endif()
# The standard library checks indexes and empty containers in every build, the shipped one too: a failed check ends the
# process with a stack trace, where an unchecked access could return or store wrong data.
option(THOLOS_BOUNDS_CHECKS "Compile with the standard library's bounds checks" ON)
if(THOLOS_BOUNDS_CHECKS)
  add_compile_definitions(_GLIBCXX_ASSERTIONS)
endif()
option(THOLOS_LINE_TABLES "Optimised programs have debug line tables, which take a tenth of the build" OFF)
set(CMAKE_CXX_FLAGS_RELEASE "-O2")
if(THOLOS_LINE_TABLES)
  string(APPEND CMAKE_CXX_FLAGS_RELEASE " -gline-tables-only")
endif()
set(CMAKE_CXX_FLAGS_DEBUG "-O0 -gline-tables-only")

set(THOLOS_SANITIZE "" CACHE STRING "Sanitizers to build with, comma separated")
# With sanitizers, -O1 takes about twice as long to compile as -O0. It pays only where tests spend their time.
set(THOLOS_OPTIMISED_TARGETS "" CACHE STRING "Targets that a Debug build compiles with -O1, as a regular expression")
if(THOLOS_SANITIZE)
  add_compile_options(-fsanitize=${THOLOS_SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${THOLOS_SANITIZE})
endif()
if(THOLOS_FUZZERS)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

# deploy/build-optimised uses both values in one directory, because a profile names static functions by their sources' paths.
set(THOLOS_PROFILE "" CACHE STRING "'generate' instruments the programs; a .profdata file optimises them by it, and with ThinLTO")
if(THOLOS_PROFILE STREQUAL "generate")
  add_compile_options(-fprofile-generate "SHELL:-mllvm -vp-counters-per-site=4")
  add_link_options(-fprofile-generate)
elseif(THOLOS_PROFILE)
  # Code that is compiled for size and for speed has one profile, which fits only one of them.
  add_compile_options(-fprofile-use=${THOLOS_PROFILE} -flto=thin -Wno-backend-plugin)
  add_link_options(-flto=thin -Wl,-z,keep-text-section-prefix)
endif()
