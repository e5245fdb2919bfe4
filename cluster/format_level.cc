#include <cstdint>

#include "cluster/metadata.h"

namespace tholos::cluster {

// The levels, and what a cluster does until all of its nodes know each:
//
//   1  the first
//   2  changes of the ring that move data: until all know it, a node that joins has its place at once
//   3  nodes that wait for their turn, and then join and leave together: until all know it, there is one
//      node in a change, and whoever comes meanwhile is refused
//   4  changes that move different data go side by side: until all know it, each waits for the one before
//   5  nodes move to other tokens and are rebuilt, and shares are evened out: until all know it, that is refused
//   6  TRUNCATE is an entry, and a decommissioned node transfers its hints (docs/internals/format-metadata-log.md has the
//      full list): until all know it, TRUNCATE is refused
//   7  index files have the terms of analyzers and of full ASCII folding: until all know it, queries do not use them
//   8  backups, restores and bulk loads: until all know it, they are refused
//   9  replicas filter and aggregate (the verb SCAN): until all know it, coordinators read all rows
//  10  Paxos has the verb PREPARE_ACCEPT: until all know it, every transaction has a prepare round
//  11  a range that loses replicas is streamed to all that stay, and nodes compare their metadata logs: until all know
//      it, only replicas that may lack a quorum's writes are streamed to, and a fork goes unnoticed. Also the verb
//      HOLD, and the removal of dropped columns' cells
//  12  shards own stripes of the ring, and repair has the step kDigest: until all know it, a node with data keeps its
//      sharding, and repair compares page by page. Also the verbs of rpc/verbs/datacenters.h and read_many.h, and hints
//      for a whole datacenter
//  13  directories are stamped, clients get the cluster's id, and the metadata keeps the types of dropped columns: until all
//      know it, clients compare the cluster's name, and the id of a prepared statement does not depend on types. Also the owners
//      in envelopes, service levels, and all of intent.h
//  14  a replica marks its responses while it awaits a peer after a start, backups pause batches and transactions, and SSTables
//      record the latest expiry of what was merged into them: until all know it, every read repair asks its sources, a backup is
//      no single cut, and expired files wait for repair. Also roles and access in the log (role_book.h, access.h)
constinit const uint32_t kFormatLevel = 14;

}  // namespace tholos::cluster
