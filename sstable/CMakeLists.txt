tholos_module(sstable
  SOURCES
    block.cc
    block_builder.cc
    block_cache.cc
    block_prefix.cc
    large_partitions.cc
    compaction.cc
    compaction/entry_merge.cc
    compaction/option_map.cc
    compaction/garbage.cc
    compaction/picker.cc
    compaction/steps.cc
    compaction/strategy.cc
    compaction/token_interval.cc
    compression.cc
    copy_for_table.cc
    directory.cc
    drop_times.cc
    dump.cc
    entry.cc
    file_cache.cc
    filter.cc
    filter_cache.cc
    format.cc
    json_dump.cc
    reader.cc
    row_lookup.cc
    scrub.cc
    size_histogram.cc
    sole_owner.cc
    slice_copy.cc
    statistics.cc
    table_cursor.cc
    table_scan.cc
    table_source.cc
    verifier.cc
    writer.cc
    writer_blocks.cc
  SEEDED compaction/entry_merge.cc
  DEPS data base
  LIBS PkgConfig::lz4 PkgConfig::zstd absl::flat_hash_map absl::inlined_vector
  TESTS
    ../data/testing/random_data.cc
    ../data/testing/sources.cc
    block_cache_test.cc
    block_prefix_test.cc
    block_test.cc
    compaction/picker_test.cc
    compaction/steps_test.cc
    compaction/strategy_test.cc
    compaction/token_interval_test.cc
    caches_test.cc
    compaction_test.cc
    compression_test.cc
    corruption_test.cc
    drop_times_test.cc
    format_test.cc
    reader_test.cc
    row_lookup_test.cc
    slice_copy_test.cc
    testing/tables.cc
    verifier_test.cc
    writer_test.cc
  TEST_DEPS base_sim)

tholos_fuzzer(sstable_reader_fuzz SOURCES reader_fuzz.cc LIBS tholos_sstable tholos_base_sim)
