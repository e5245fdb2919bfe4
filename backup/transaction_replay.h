// Keeps transactions whole in a restore to a point in time.
//
// A transaction's writes reach their replicas at different times, so the restore's time can fall between them. Its commit
// record has them all, and is shipped too. The first pass over the logs collects the commits that had not ended well
// before that time. An accepted commit may never have been chosen, so a second pass looks for their writes.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backup/log_replay.h"
#include "data/mutation_view.h"

namespace tholos::backup {

// Returns the form in which a write to a Paxos table is shipped, or nothing if it is no transaction's commit or end.
std::optional<std::string> ShippedPaxosWrite(std::string_view mutation);

class TransactionReplay {
 public:
  // `replay` outlives it.
  explicit TransactionReplay(const LogReplay& replay) : replay_(replay) {}

  // The first pass, over the records with the nil table id. kResourceExhausted: too many commits are open.
  absl::Status TakePaxosWrite(const LogRecord& record);
  // Ends the first pass. Returns the time from which a second is needed, if one is.
  std::optional<int64_t> BeginSecondPass();
  absl::Status TakeWrite(const LogRecord& record, const data::MutationView& mutation);
  // The encoded mutations of the transactions that the restore must have whole.
  std::vector<std::string> TakeWritesToAdd();

 private:
  using Key = std::pair<data::TableId, std::string>;
  struct Part {
    Key key;
    data::Timestamp largest = 0;
    std::string mutation;
  };
  struct Commit {
    int64_t accepted_micros = 0;
    data::Timestamp timestamp = 0;
    size_t bytes = 0;
    std::vector<Part> parts = {};
    bool chosen = false;  // Some log has one of its writes.
    bool begun = false;   // The restore has one of them.
  };

  const LogReplay& replay_;
  std::map<base::Uuid, Commit> commits_;
  size_t bytes_ = 0;
  std::map<Key, std::multimap<data::Timestamp, std::pair<Commit*, const Part*>>> parts_;
};

}  // namespace tholos::backup
