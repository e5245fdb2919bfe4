// What tholos bench can measure.
#pragma once

#include <cstdint>
#include <string_view>

namespace tholos::cli {

struct BenchKind {
  std::string_view name;
  const char* statement;
  // Each letter says what one marker is given: k is the key, a bigint; t is the key's team, one of
  // ten keys; u is the team a hundred further; v is a blob, which comes last if there is one.
  // n is an int from 1 to 100.
  std::string_view values = "k";
  enum class Keys : uint8_t { kUniform, kEachOnce, kZipfian };
  Keys keys = Keys::kUniform;
  // A Zipfian kind replaces this share of its statements by kBenchWrite.
  uint32_t write_percent = 0;
  bool writes_new_keys = false;
};

inline constexpr BenchKind kBenchWrite = {
    "write", "INSERT INTO tholos_bench.rows (key, value) VALUES (?, ?)", "kv"};
inline constexpr const char* kBenchRead = "SELECT value FROM tholos_bench.rows WHERE key = ?";

inline constexpr BenchKind kBenchKinds[] = {
    kBenchWrite,
    {"read", kBenchRead},
    {"fill", kBenchWrite.statement, "kv", BenchKind::Keys::kEachOnce},
    {"ycsb-a", kBenchRead, "k", BenchKind::Keys::kZipfian, 50},
    {"ycsb-b", kBenchRead, "k", BenchKind::Keys::kZipfian, 5},
    {"ycsb-c", kBenchRead, "k", BenchKind::Keys::kZipfian},
    {"ycsb-e", "SELECT value FROM tholos_bench.rows WHERE token(key) >= token(?) LIMIT ?", "kn",
     BenchKind::Keys::kZipfian, 5, true},
    {"take", "INSERT INTO tholos_bench.rows (key, value) VALUES (?, ?) IF NOT EXISTS", "kv"},
    {"count", "UPDATE tholos_bench.counters SET count = count + 1 WHERE key = ?"},
    {"write-indexed", "INSERT INTO tholos_bench.members (team, key, value) VALUES (?, ?, ?)",
     "tkv"},
    {"find", "SELECT key FROM tholos_bench.members WHERE team = ?", "t"},
    {"find-range", "SELECT key FROM tholos_bench.members WHERE team >= ? AND team < ?", "tu"},
};
// One of the names above.
inline const BenchKind& FindBenchKind(std::string_view name) {
  for (const BenchKind& kind : kBenchKinds) {
    if (kind.name == name) return kind;
  }
  return kBenchKinds[0];
}

// The number that stands for 'k', 't' or 'u'.
inline uint64_t BenchNumber(char value, uint64_t key) {
  constexpr uint64_t kTeam = 10;
  constexpr uint64_t kTeamsOfRange = 100;
  if (value == 'k') return key;
  return key / kTeam + (value == 'u' ? kTeamsOfRange : 0);
}

struct BenchTable {
  std::string_view name;
  const char* statement;
  // An earlier release, which does not know all of them, can still be measured by the others.
  bool IsUsedBy(const BenchKind& kind) const {
    return std::string_view(kind.statement).find(name) != std::string_view::npos;
  }
};
inline constexpr BenchTable kBenchTables[] = {
    {"tholos_bench.rows",
     "CREATE TABLE IF NOT EXISTS tholos_bench.rows (key bigint PRIMARY KEY, value blob)"},
    {"tholos_bench.counters",
     "CREATE TABLE IF NOT EXISTS tholos_bench.counters (key bigint PRIMARY KEY, count counter)"},
    {"tholos_bench.members",
     "CREATE TABLE IF NOT EXISTS tholos_bench.members (key bigint PRIMARY KEY, team bigint, value "
     "blob)"},
    {"tholos_bench.members",
     "CREATE INDEX IF NOT EXISTS members_by_team ON tholos_bench.members (team) USING 'sai'"},
};

}  // namespace tholos::cli
