// Seeded bugs of the metadata's way into force. Tests set them, one at a time, and must see a promise
// broken (tests/sim/mutants.cc); nothing else ever does. Each is one branch where the bug would be.
#pragma once

#include "base/seeded_bug.h"
#include "cluster/raft/faults.h"

namespace tholos::cluster {

struct Faults {
  using Bug = base::SeededBug;
  raft::Faults log;

  // A statement.
  Bug overtaken_change_kept;   // what it worked out goes into the log whoever was faster
  Bug refused_by_old_schema;   // what this node knows is taken for the newest
  Bug unknown_is_unavailable;  // a change that may yet come is reported as not made
  Bug others_not_told;         // it is done when it is in force here
  Bug overtaken_is_done;       // what the log refused is reported as done

  // Every node.
  Bug epoch_before_schema;   // requests see a new epoch before its schema
  Bug newer_epochs_ignored;  // nobody is asked for the epochs that messages tell of
  Bug schema_not_restored;   // a restart begins with the tables of the release alone
  // A node of another cluster with the same name is taken for a peer.
  Bug foreign_nodes_accepted;
  // Requests go to a member's recorded address although another member listens there by now.
  Bug old_addresses_trusted;
  Bug named_seeds_not_awaited;  // A new seed founds a cluster while names do not resolve.

  // Changes of the ring.
  Bug received_unfetched;    // a node says that it has its data, and has fetched nothing
  Bug last_piece_skipped;    // it fetches all but a part
  Bug one_source_enough;     // of a dead node's ranges it asks one replica alone
  Bug stayer_for_all;        // whoever takes a place fetches from a node that stays
  Bug replanned_as_done;     // when another node is withdrawn, what came until then is all
  Bug resumed_as_done;       // what was begun before a restart counts as fetched
  Bug settled_at_once;       // whoever still reads by the old ring is not waited for
  Bug kept_ranges_dropped;   // what a node will keep is dropped when a change is over
  Bug moved_unfetched;       // when tokens are shifted nothing is fetched
  Bug later_tables_skipped;  // of each keyspace one table moves
  Bug leftovers_kept;        // data of an earlier ownership stays when a range returns
  Bug dead_nodes_awaited;    // a ring change waits for a node that is being removed as dead
};

inline constexpr Faults kNoFaults;

}  // namespace tholos::cluster
