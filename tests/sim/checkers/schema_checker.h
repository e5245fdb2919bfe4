// Whether one order explains what many clients at once were told of their changes to a schema.
//
// A *thing* is what has a name: a table, a column, a type, a keyspace. It is absent, or there with a
// value (a table's comment). Changes are made in some order, each at one moment between its begin
// and its answer:
//
//     create  absent -> there        refused if it is there
//     set     there  -> there        refused if it is absent
//     drop    there  -> absent       refused if it is absent
//
// What nobody answered was made at any later moment, or never; what was refused as UNAVAILABLE never
// was. So an acknowledged change is never lost, and a dropped thing stays dropped:
//
//     client A   |--- create: done ---|
//     client B        |---- create: refused ----|
//     client C                          |-- drop: done --|     in the end it is there: wrong
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace tholos::sim {

class SchemaChecker {
 public:
  enum class Kind { kCreate, kSet, kDrop };
  enum class Answer { kDone, kRefused, kNotMade, kUnknown };
  static constexpr int kAbsent = 0;

  // What a client is told by the status of a schema statement.
  static Answer AnswerOf(const absl::Status& status);

  // A client begins a change. `value` is what a create and a set leave: not kAbsent.
  uint64_t Begin(const std::string& thing, Kind kind, int value = 1);
  void End(const std::string& thing, uint64_t change, Answer answer);

  std::vector<std::string> things() const;
  // `value` is what the thing has in the end, when all clients have stopped. The result says what
  // is wrong, if anything is.
  std::optional<std::string> Check(const std::string& thing, int value) const;

  uint64_t done() const { return done_; }
  uint64_t answered() const { return answered_; }

 private:
  static constexpr uint64_t kNever = std::numeric_limits<uint64_t>::max();
  struct Change {
    Kind kind = Kind::kCreate;
    int value = 1;
    uint64_t begin = 0;
    uint64_t end = kNever;
    Answer answer = Answer::kUnknown;
  };
  // The value after `change`, made when it was `value`; nothing if its answer says otherwise.
  static std::optional<int> After(const Change& change, int value);
  // Whether an order leads to `value`, or to any.
  static bool Explains(const std::vector<Change>& changes, std::optional<int> value);
  // What was known of them at a moment.
  static std::vector<Change> AsOf(const std::vector<Change>& changes, uint64_t moment);
  // The last few changes, the most that a reader can follow.
  static std::string DescribeLast(const std::vector<Change>& changes);
  static std::string Describe(const Change& change);

  std::map<std::string, std::map<uint64_t, Change>> things_;  // changes by begin
  uint64_t moment_ = 0;
  uint64_t done_ = 0;
  uint64_t answered_ = 0;
};

}  // namespace tholos::sim
