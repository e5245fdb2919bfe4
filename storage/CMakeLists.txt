tholos_module(storage
  SOURCES
    prefetch.cc
    cache/row_cache.cc
    changes/change_log.cc
    changes/change_log_scan.cc
    changes/change_logs.cc
    changes/entry.cc
    changes/log_state.cc
    changes/shard_changes.cc
    commitlog/commit_log.cc
    commitlog/recovery.cc
    commitlog/segment_format.cc
    commitlog/segment_pool.cc
    commitlog/shipping.cc
    compaction_throttle.cc
    dead_reads.cc
    directories.cc
    disk/budgeted_files.cc
    disk/disk_budget.cc
    disk/disk_space.cc
    disk/shard_disk.cc
    disk/snapshot_space.cc
    engine.cc
    engine_find.cc
    engine_maintenance.cc
    engine_open.cc
    engine_peek.cc
    engine_ranges.cc
    engine_schema.cc
    engine_snapshots.cc
    engine_cut.cc
    engine_upkeep.cc
    flush.cc
    index/compact_vectors.cc
    index/dot_products.cc
    index/find.cc
    index/find_nearest.cc
    index/index_file.cc
    index/nearest_places.cc
    index/places.cc
    index/sign_sums.cc
    index/table_indexes.cc
    index/term_set.cc
    index/vector_file.cc
    index/vector_scan.cc
    index/vector_set.cc
    index/vector_sketches.cc
    manifest.cc
    memory_budget.cc
    memtable/arena.cc
    memtable/lookahead.cc
    memtable/memtable.cc
    memtable/memtable_lookup.cc
    memtable/memtable_source.cc
    memtable/range_deletions.cc
    memtable/row_store.cc
    partition_turns.cc
    purge_watch.cc
    read/cursor_memory.cc
    read/merged_partitions.cc
    read/merged_rows.cc
    read/rows_read.cc
    replay_order.cc
    shard_background.cc
    shard_compactions.cc
    shard_engine.cc
    shard_flow.cc
    shard_reads.cc
    snapshot.cc
    snapshot_definition.cc
    storage_metrics.cc
    table.cc
    table_compaction.cc
    table_damage.cc
    table_files.cc
    table_find.cc
    table_flush.cc
    table_lookup.cc
    table_merge.cc
    table_open.cc
    table_purge.cc
    table_ranges.cc
    table_stats.cc
    table_transfer.cc
    write_moments.cc
    write_pressure.cc
    scan/engine_scan.cc
    scan/scan_cursor.cc
    scan/scan_step.cc
    shards/index_links.cc
    shards/range_view.cc
    shards/split_picker.cc
    shards/splitter.cc
    shards/table_view.cc
  SEEDED table_compaction.cc engine_ranges.cc read/merged_partitions.cc changes/change_log.cc commitlog/commit_log.cc index/table_indexes.cc table_merge.cc purge_watch.cc shards/splitter.cc
  DEPS base data sstable
  TEST_DEPS base_sim encryption
  TESTS
    ../data/testing/random_data.cc
    ../data/testing/sources.cc
    ../sstable/testing/tables.cc
    cache/row_cache_test.cc
    changes/change_log_test.cc
    commitlog/commit_log_test.cc
    commitlog/segment_format_test.cc
    compaction_throttle_test.cc
    disk/disk_budget_test.cc
    disk/full_disk_test.cc
    engine_compaction_crash_test.cc
    engine_crash_test.cc
    engine_flip_test.cc
    engine_maintenance_crash_test.cc
    engine_maintenance_test.cc
    engine_memory_test.cc
    engine_model_test.cc
    engine_purge_test.cc
    engine_ranges_crash_test.cc
    engine_ranges_test.cc
    engine_real_test.cc
    engine_share_test.cc
    engine_space_test.cc
    engine_test.cc
    engine_update_test.cc
    example_test.cc
    index/index_file_test.cc
    index/table_indexes_test.cc
    index/vector_edges_test.cc
    index/vector_file_test.cc
    index/vector_sketches_test.cc
    manifest_test.cc
    memory_budget_test.cc
    memtable/lookahead_test.cc
    memtable/memtable_test.cc
    memtable/prefix_tree_test.cc
    memtable/row_store_test.cc
    purge_watch_test.cc
    read/rows_read_test.cc
    replay_order_test.cc
    shard_flow_test.cc
    shards/stripes_test.cc
    snapshot_definition_test.cc
    table_stats_test.cc
    write_moments_test.cc
    write_pressure_test.cc
    testing/engine_world.cc
    testing/index_check.cc
    testing/model.cc
    testing/range_files.cc)

tholos_fuzzer(segment_fuzz SOURCES commitlog/segment_fuzz.cc LIBS tholos_storage)

# The engine for programs that embed it.
add_library(tholos::storage ALIAS tholos_storage)
if(THOLOS_TESTS)
  add_executable(storage_example example/embedded.cc)
  target_link_libraries(storage_example PRIVATE tholos::storage)
  add_dependencies(storage_test storage_example)
  set_property(SOURCE example_test.cc APPEND PROPERTY
    COMPILE_DEFINITIONS STORAGE_EXAMPLE="$<TARGET_FILE:storage_example>")
endif()

# Measured by hand, not run with the tests.
if(THOLOS_TESTS)
  add_executable(storage_bench EXCLUDE_FROM_ALL
    bench/ranges_bench.cc bench/storage_bench.cc bench/tholos_bench.cc bench/wide_bench.cc)
  target_link_libraries(storage_bench PRIVATE tholos_storage)
  # To compare with; nothing else links it.
  find_library(rocksdb_library NAMES rocksdb librocksdb.so.7.8)
  find_path(rocksdb_headers rocksdb/db.h)
  if(rocksdb_library AND rocksdb_headers)
    target_sources(storage_bench PRIVATE bench/rocksdb_bench.cc)
    target_link_libraries(storage_bench PRIVATE ${rocksdb_library})
  else()
    target_sources(storage_bench PRIVATE bench/no_rocksdb_bench.cc)
  endif()
endif()
