// Tables that Cassandra always has and tools read, of what there is none of here:
// no conditional write, no repair that is recorded, no role before one is made. They have no rows. One
// that the schema has as well is the schema's: the tables of system_auth, once there are roles
// (auth/role_store.h). Those of view builds get their rows in cql/system_tables.cc.
#include "cql/system/row_collector.h"

namespace tholos::cql {

std::vector<SystemTablePtr> EmptyTables() {
  constexpr std::string_view kAuth = "system_auth";
  constexpr std::string_view kDistributed = "system_distributed";
  return {
      MakeSystemTable(
          "system", "built_views", {.partition = 1, .clustering = 1},
          {{"keyspace_name", "text"}, {"view_name", "text"}, {"status_replicated", "boolean"}}),
      MakeSystemTable("system", "compaction_history", {.partition = 1},
                      {{"id", "timeuuid"},
                       {"bytes_in", "bigint"},
                       {"bytes_out", "bigint"},
                       {"columnfamily_name", "text"},
                       {"compacted_at", "timestamp"},
                       {"compaction_properties", "frozen<map<text, text>>"},
                       {"keyspace_name", "text"},
                       {"rows_merged", "frozen<map<int, bigint>>"}}),
      MakeSystemTable("system", "paxos", {.partition = 1, .clustering = 1},
                      {{"row_key", "blob"},
                       {"cf_id", "uuid"},
                       {"in_progress_ballot", "timeuuid"},
                       {"in_progress_read_ballot", "timeuuid"},
                       {"most_recent_commit", "blob"},
                       {"most_recent_commit_at", "timeuuid"},
                       {"most_recent_commit_version", "int"},
                       {"proposal", "blob"},
                       {"proposal_ballot", "timeuuid"},
                       {"proposal_version", "int"}}),
      MakeSystemTable("system", "view_builds_in_progress", {.partition = 1, .clustering = 3},
                      {{"keyspace_name", "text"},
                       {"view_name", "text"},
                       {"start_token", "text"},
                       {"end_token", "text"},
                       {"keys_built", "bigint"},
                       {"last_token", "text"}}),
      MakeSystemTable(kAuth, "network_permissions", {.partition = 1},
                      {{"role", "text"}, {"dcs", "frozen<set<text>>"}}),
      MakeSystemTable(kAuth, "resource_role_permissons_index", {.partition = 1, .clustering = 1},
                      {{"resource", "text"}, {"role", "text"}}),
      MakeSystemTable(kAuth, "role_members", {.partition = 1, .clustering = 1},
                      {{"role", "text"}, {"member", "text"}}),
      MakeSystemTable(
          kAuth, "role_permissions", {.partition = 1, .clustering = 1},
          {{"role", "text"}, {"resource", "text"}, {"permissions", "frozen<set<text>>"}}),
      MakeSystemTable(kAuth, "roles", {.partition = 1},
                      {{"role", "text"},
                       {"can_login", "boolean"},
                       {"is_superuser", "boolean"},
                       {"member_of", "frozen<set<text>>"},
                       {"salted_hash", "text"}}),
      MakeSystemTable(kDistributed, "parent_repair_history", {.partition = 1},
                      {{"parent_id", "timeuuid"},
                       {"columnfamily_names", "frozen<set<text>>"},
                       {"exception_message", "text"},
                       {"exception_stacktrace", "text"},
                       {"finished_at", "timestamp"},
                       {"keyspace_name", "text"},
                       {"options", "frozen<map<text, text>>"},
                       {"requested_ranges", "frozen<set<text>>"},
                       {"started_at", "timestamp"},
                       {"successful_ranges", "frozen<set<text>>"}}),
      MakeSystemTable(kDistributed, "repair_history", {.partition = 2, .clustering = 1},
                      {{"keyspace_name", "text"},
                       {"columnfamily_name", "text"},
                       {"id", "timeuuid"},
                       {"coordinator", "inet"},
                       {"coordinator_port", "int"},
                       {"exception_message", "text"},
                       {"exception_stacktrace", "text"},
                       {"finished_at", "timestamp"},
                       {"parent_id", "timeuuid"},
                       {"participants", "frozen<set<inet>>"},
                       {"participants_v2", "frozen<set<text>>"},
                       {"range_begin", "text"},
                       {"range_end", "text"},
                       {"started_at", "timestamp"},
                       {"status", "text"}}),
      MakeSystemTable(kDistributed, "view_build_status", {.partition = 2, .clustering = 1},
                      {{"keyspace_name", "text"},
                       {"view_name", "text"},
                       {"host_id", "uuid"},
                       {"status", "text"}}),
  };
}

}  // namespace tholos::cql
