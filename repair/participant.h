// Participant: a replica's side of repair sessions (messages.h). The initiator uses its own one directly.
//
// A session holds its tokens, so no range is repaired twice at once. It takes the marks of those tokens,
// and puts them back unless it commits. It ends without a commit when the ring changes, when this node
// finds that it has lost data, or when the initiator falls silent.
//
// Confined to shard 0.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>

#include "repair/context.h"
#include "repair/ledger.h"
#include "repair/messages.h"

namespace tholos::repair {

class Participant {
 public:
  Participant(Context& context, Ledger& ledger);

  // kAborted: the session cannot begin or go on now, and a new one may succeed.
  base::Task<absl::StatusOr<Reply>> Handle(Step step);
  // Gives away the page that the session has scanned last.
  Page TakePage(uint64_t session);

  // Ends the sessions of silent initiators, or all of them when the node stops.
  void EndStaleSessions();

  // Returns the size that the table would have if this node held all tokens.
  uint64_t BytesOfAllTokens(const data::TableId& table) const;
  // Returns those of `tokens` that passes have yet to read, also where a session has taken the marks.
  TokenSet Unrepaired(const data::TableId& table, const TokenSet& tokens) const;

  // As Ledger::LimitHorizon. An open session may miss the value, so its commit keeps the limit.
  base::Task<absl::Status> HoldExpiry(data::TableId table, data::Token token,
                                      int64_t expiry_seconds);

  bool paused = false;

 private:
  struct Session {
    Step begin;
    TokenSet marks;
    uint64_t gap_version = 0;
    int64_t mark = 0;     // MarkForPass at the beginning
    uint64_t number = 0;  // of the latest step
    base::MonotonicTime began;
    base::MonotonicTime used;
    uint64_t table_bytes = 0;  // as BytesOfAllTokens
    double compression = 1;    // stored bytes for each encoded one
    uint64_t bytes_read = 0;
    int64_t horizon_limit = kNoHorizonLimit;  // the earliest expiry held since the beginning
    bool busy = false;
    bool ended = false;
    bool dropped_stale_values = false;
    Page page;
    std::vector<data::Partition> uncompared;  // the old tombstones that the page leaves out
    TokenSet full;                            // These tokens are compared whatever the marks say.
  };
  // The latest snapshot before a drop.
  struct Snapshot {
    int64_t wall_seconds = 0;  // Snapshots expire by the wall clock.
    uint64_t gap_version = 0;
  };
  using SessionPtr = std::shared_ptr<Session>;
  using Replied = base::Task<absl::StatusOr<Reply>>;

  Replied Begin(Step step);
  absl::Status Admit(const Step& step);
  absl::Status CheckStillValid(const Session& session) const;
  Replied Perform(SessionPtr session, Step step);
  base::Task<absl::Status> EnsureSnapshot(data::TableId table);
  Replied Scan(SessionPtr session, Step step);
  Replied Digest(SessionPtr session, Step step);
  Replied Push(SessionPtr session, Step step);
  Replied Commit(SessionPtr session, Step step);
  absl::Duration RestAfter(const Session& session) const;
  TokenSet DueForFullPass(const Session& session, const TableRecord& record) const;
  void End(const SessionPtr& session);

  Context& context_;
  Ledger& ledger_;
  std::map<uint64_t, SessionPtr> sessions_;
  std::map<data::TableId, Snapshot> snapshots_;
  std::deque<uint64_t> recent_;  // A repeated kBegin must not open its session again.
  base::Counter& read_bytes_;
  base::Counter& repaired_;
};

}  // namespace tholos::repair
