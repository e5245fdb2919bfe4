# The main function of fuzz targets that libFuzzer does not run.
add_library(tholos_fuzz_driver STATIC fuzz/driver.cc)
target_link_libraries(tholos_fuzz_driver PUBLIC tholos_base)

# What spans modules: whole clusters in the simulator, and real processes.
add_library(tholos_cluster_sim STATIC
  sim/workloads/batches.cc
  sim/checkers/chain_checker.cc
  sim/checkers/checker.cc
  sim/checkers/counter_checker.cc
  sim/workloads/counters.cc
  sim/workloads/bank.cc
  sim/workloads/decisions.cc
  sim/workloads/deletes.cc
  sim/checkers/epochs.cc
  sim/checkers/final_reads.cc
  sim/workloads/hints.cc
  sim/workloads/index_answers.cc
  sim/workloads/indexes.cc
  sim/workloads/mixed.cc
  sim/world/nemesis.cc
  sim/workloads/outage.cc
  sim/workloads/local_levels.cc
  sim/world/plan.cc
  sim/world/planner.cc
  sim/workloads/random_tables.cc
  sim/workloads/repair.cc
  sim/checkers/quorum_check.cc
  sim/world/ring_operator.cc
  sim/workloads/scale.cc
  sim/workloads/schema.cc
  sim/checkers/schema_checker.cc
  sim/workloads/schema_things.cc
  sim/world/prepared_query.cc
  sim/world/settings.cc
  sim/world/sim_cluster.cc
  sim/world/topology.cc
  sim/workloads/ttl.cc
  sim/checkers/ttl_checker.cc
  sim/workloads/ttl_writes.cc
  sim/world/wall_clocks.cc
  sim/checkers/serial_checker.cc
  sim/workloads/transactions.cc
  sim/workloads/transfers.cc
  sim/workloads/watch_consumer.cc
  sim/workloads/workload_base.cc)
target_link_libraries(tholos_cluster_sim PUBLIC tholos_node tholos_base_sim tholos_rpc_sim)

# The workload "a year of a cluster". It calls the admin service's functions, which are in tholos_server.
add_library(tholos_year_sim STATIC
  sim/year/admin.cc
  sim/year/admin_privacy.cc
  sim/year/backups.cc
  sim/year/catalog.cc
  sim/year/cell_model.cc
  sim/year/census.cc
  sim/year/copied_node.cc
  sim/year/disks.cc
  sim/year/documents.cc
  sim/year/drill.cc
  sim/year/drill_faults.cc
  sim/year/episodes_deaths.cc
  sim/year/episodes_havoc.cc
  sim/year/episodes_identity.cc
  sim/year/episodes_loss.cc
  sim/year/episodes_overlap.cc
  sim/year/episodes_ring.cc
  sim/year/episodes_sickness.cc
  sim/year/episodes_unattended.cc
  sim/year/episodes_upkeep.cc
  sim/year/features.cc
  sim/year/history.cc
  sim/year/intent.cc
  sim/year/links.cc
  sim/year/lock_model.cc
  sim/year/leaderboards.cc
  sim/year/locks.cc
  sim/year/banks.cc
  sim/year/replication.cc
  sim/year/side_tables.cc
  sim/year/storm.cc
  sim/year/tables.cc
  sim/year/tables_cells.cc
  sim/year/tables_counters.cc
  sim/year/tables_ledger.cc sim/year/tables_views.cc
  sim/year/vault.cc
  sim/year/watchers.cc
  sim/year/world.cc
  sim/year/year.cc)
target_link_libraries(tholos_year_sim PUBLIC tholos_cluster_sim tholos_server)
tholos_test(year_sim_test SOURCES sim/world/plan_test.cc sim/year/coverage_test.cc sim/year/model_test.cc LIBS tholos_year_sim)

# A new setting rebuilds these (node/node_options.h), so they share no translation unit with other sources.
tholos_compile_apart(havoc sim/year/census.cc sim/year/episodes_havoc.cc sim/year/vault.cc)
tholos_compile_apart(settings sim/world/settings.cc sim/world/sim_cluster.cc sim/year/world.cc sim/year/copied_node.cc sim/year/episodes_identity.cc)

# The tables of all workloads and of all mutants.
add_library(tholos_sim_tables STATIC sim/mutants.cc sim/replay.cc sim/workloads/workload.cc)
target_link_libraries(tholos_sim_tables PUBLIC tholos_mutant_search tholos_year_sim)

add_library(tholos_mutant_search STATIC sim/isolated_run.cc sim/mutant_search.cc)
target_link_libraries(tholos_mutant_search PUBLIC tholos_base absl::flat_hash_set)
tholos_test(mutant_search_test SOURCES sim/isolated_run_test.cc sim/mutant_search_test.cc LIBS tholos_mutant_search)
target_compile_definitions(mutant_search_test PRIVATE THOLOS_SEEDED_BUGS)

add_executable(tholos-sim sim/main.cc)
target_link_libraries(tholos-sim PRIVATE tholos_sim_tables CLI11::CLI11)
# The same with the seeded bugs, which the first one does not have, like the programs that people run.
add_executable(tholos-mutants sim/main.cc)
target_link_libraries(tholos-mutants PRIVATE
  tholos_backup_seeded tholos_cluster_seeded tholos_coordinator_seeded tholos_repair_seeded tholos_replica_seeded tholos_sstable_seeded tholos_storage_seeded
  tholos_cql_seeded tholos_encryption_seeded tholos_node_seeded tholos_watch_seeded
  tholos_sim_tables CLI11::CLI11)
# A sixth of their time otherwise goes into the C library's malloc.
target_link_libraries(tholos-sim PRIVATE tholos_allocator)
target_link_libraries(tholos-mutants PRIVATE tholos_allocator)

tholos_test(cluster_sim_test SOURCES sim/checkers/chain_checker_test.cc sim/checkers/checker_test.cc sim/checkers/counter_checker_test.cc sim/checkers/schema_checker_test.cc sim/scenarios/stories_test.cc sim/checkers/ttl_checker_test.cc LIBS tholos_coordinator_seeded tholos_repair_seeded tholos_replica_seeded tholos_storage_seeded tholos_cluster_sim)
tholos_test(ring_sim_test SOURCES sim/scenarios/addresses_test.cc sim/scenarios/large_ring_test.cc sim/scenarios/leftovers_test.cc sim/scenarios/emergencies_test.cc
  sim/scenarios/redundancy_test.cc LIBS tholos_cluster_seeded tholos_cluster_sim)
tholos_test(identity_sim_test SOURCES sim/scenarios/copies_test.cc sim/scenarios/floor_test.cc sim/scenarios/prepared_ids_test.cc sim/scenarios/stamps_test.cc LIBS tholos_cluster_seeded tholos_year_sim)
tholos_test(roles_sim_test SOURCES sim/scenarios/roles_test.cc LIBS tholos_cluster_seeded tholos_cluster_sim)
tholos_test(link_sim_test SOURCES sim/scenarios/link_test.cc LIBS tholos_cluster_seeded tholos_cluster_sim)
tholos_test(scan_sim_test SOURCES sim/scenarios/scan_test.cc sim/scenarios/scan_limits_test.cc ../data/scan/scan_test.cc LIBS tholos_coordinator_seeded tholos_year_sim)
tholos_test(read_limits_sim_test SOURCES sim/scenarios/named_cells_test.cc sim/scenarios/read_limits_test.cc LIBS tholos_cql_seeded tholos_coordinator_seeded tholos_cluster_sim)

tholos_test(watch_sim_test SOURCES sim/scenarios/watch_test.cc LIBS tholos_storage_seeded tholos_watch_seeded tholos_year_sim)
tholos_test(view_sim_test SOURCES sim/scenarios/view_test.cc sim/scenarios/view_faults_test.cc
  sim/scenarios/view_moves_test.cc sim/scenarios/view_upkeep_test.cc LIBS tholos_coordinator_seeded tholos_replica_seeded tholos_year_sim)
tholos_test(transaction_sim_test SOURCES sim/scenarios/added_id_test.cc sim/scenarios/resend_test.cc sim/checkers/serial_checker_test.cc sim/scenarios/transaction_recovery_test.cc sim/scenarios/transaction_test.cc LIBS tholos_cql_seeded tholos_coordinator_seeded tholos_year_sim)
tholos_test(popular_row_sim_test SOURCES sim/scenarios/popular_row_test.cc LIBS tholos_cql_seeded tholos_coordinator_seeded tholos_cluster_sim)
tholos_test(monitor_sim_test SOURCES sim/scenarios/monitor_test.cc sim/scenarios/workloads_test.cc LIBS tholos_node_seeded tholos_cluster_sim)
tholos_test(health_sim_test SOURCES sim/scenarios/health_test.cc LIBS tholos_node_seeded tholos_coordinator_seeded tholos_year_sim)
tholos_test(backup_sim_test SOURCES sim/scenarios/backup_test.cc sim/scenarios/dropped_snapshots_test.cc sim/scenarios/full_cluster_test.cc sim/scenarios/jobs_test.cc sim/scenarios/point_in_time_test.cc sim/scenarios/undrop_test.cc LIBS tholos_year_sim)

tholos_test(defaults_sim_test SOURCES sim/scenarios/backup_cut_test.cc sim/scenarios/first_transaction_test.cc
  sim/scenarios/future_timestamps_test.cc sim/scenarios/isolation_test.cc
  LIBS tholos_backup_seeded tholos_cql_seeded tholos_replica_seeded tholos_year_sim)
tholos_test(privacy_sim_test SOURCES sim/scenarios/encryption_test.cc sim/scenarios/purge_test.cc LIBS tholos_node_seeded tholos_year_sim)

target_sources(cluster_sim_test PRIVATE sim/scenarios/healing_test.cc sim/scenarios/last_copy_test.cc sim/scenarios/early_expiry_test.cc sim/scenarios/hint_lifetime_test.cc sim/scenarios/repair_status_test.cc sim/scenarios/truncate_test.cc)
target_link_libraries(cluster_sim_test PRIVATE tholos_year_sim)

# Real tholosd processes, for tests.
add_library(tholos_process_cluster STATIC cluster/process_cluster.cc)
target_include_directories(tholos_process_cluster PUBLIC ${tholos_SOURCE_DIR})
target_link_libraries(tholos_process_cluster
  PUBLIC tholos_base tholos_proto absl::synchronization absl::time Threads::Threads GTest::gmock)
target_compile_definitions(tholos_process_cluster PRIVATE THOLOS_SOURCE_DIR="${tholos_SOURCE_DIR}")

tholos_test(cluster_process_test
  SOURCES cluster/bad_input_test.cc cluster/bulk_load.cc cluster/bulk_load_test.cc cluster/files_test.cc
          cluster/nodetool_test.cc cluster/promise_test.cc cluster/repair_test.cc cluster/ring_test.cc cluster/schema_test.cc
          cluster/shell_test.cc cluster/upgrade_test.cc cluster/writer.cc
  LIBS tholos_process_cluster tholos_cli tholos_client tholos_cluster_sim)
target_compile_definitions(cluster_process_test PRIVATE THOLOS_SOURCE_DIR="${tholos_SOURCE_DIR}")
add_dependencies(cluster_process_test tholosd tholos)

tholos_test(http_process_test SOURCES cluster/crash_test.cc cluster/estimates_test.cc cluster/http_test.cc
          cluster/commands_test.cc cluster/limits_test.cc
  LIBS tholos_process_cluster tholos_rpc)
target_compile_definitions(http_process_test PRIVATE THOLOS_SOURCE_DIR="${tholos_SOURCE_DIR}")
add_dependencies(http_process_test tholosd tholos)

tholos_test(login_process_test SOURCES cluster/closed_test.cc cluster/login_test.cc cluster/wiped_seed_test.cc
  LIBS tholos_process_cluster tholos_client)
add_dependencies(login_process_test tholosd tholos)

tholos_test(import_process_test SOURCES cluster/import_test.cc LIBS tholos_process_cluster)
target_compile_definitions(import_process_test PRIVATE THOLOS_SOURCE_DIR="${tholos_SOURCE_DIR}")
add_dependencies(import_process_test tholosd tholos)

# Run by hand and in short by tests/run.
add_executable(chaos cluster/bulk_load.cc cluster/chaos.cc cluster/chaos_batches.cc cluster/chaos_conditions.cc cluster/chaos_counters.cc cluster/chaos_overload.cc
               cluster/chaos_ring.cc cluster/chaos_upgrade.cc cluster/load.cc cluster/repeats.cc)
set_target_properties(chaos PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${tholos_BINARY_DIR}/bin/tests)
target_link_libraries(chaos PRIVATE tholos_process_cluster tholos_cli tholos_client CLI11::CLI11)
add_dependencies(chaos tholosd)

if(THOLOS_SANITIZE)
  add_executable(sanitizer_canary sanitizers/canary.cc)
  target_link_libraries(sanitizer_canary PRIVATE absl::synchronization Threads::Threads)
endif()
if(THOLOS_SANITIZE MATCHES thread)
  add_library(tholos_library_ordering OBJECT sanitizers/library_ordering.cc)
  get_property(programs GLOBAL PROPERTY THOLOS_TEST_PROGRAMS)
  foreach(program sanitizer_canary tholosd ${programs})
    target_link_libraries(${program} PRIVATE tholos_library_ordering)
  endforeach()
endif()

add_subdirectory(cql)
add_subdirectory(linearizability)
add_subdirectory(grpc)
