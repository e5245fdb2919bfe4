tholos_module(migrate
  SOURCES
    backup_manifest.cc
    chunk_codec.cc
    column_mapping.cc
    convert_file.cc
    convert_table.cc
    counted_shards.cc
    counter_context.cc
    data_stream.cc
    dropped_columns.cc
    entry_decoder.cc
    file_name.cc
    json_dump.cc
    managed_backups.cc
    marshal_type.cc
    missing_files.cc
    missing_types.cc
    row_converter.cc
    run_writer.cc
    schema_script.cc
    source_tables.cc
    sstable_reader.cc
    statistics.cc
    target_table.cc
  DEPS base data sstable backup cql
  LIBS PkgConfig::lz4 Snappy::snappy PkgConfig::zlib PkgConfig::zstd
  TESTS
    convert_test.cc
    managed_backups_test.cc
    sources_test.cc
    sstable_reader_test.cc
    target_table_test.cc
  TEST_DEPS base_sim migrate_testing)

if(THOLOS_TESTS)
  add_library(tholos_migrate_testing STATIC testing/samples.cc)
  target_link_libraries(tholos_migrate_testing PUBLIC tholos_migrate tholos_base_sim)
  target_compile_definitions(tholos_migrate_testing PRIVATE THOLOS_SOURCE_DIR="${tholos_SOURCE_DIR}")
  tholos_fuzzer(migrate_reader_fuzz SOURCES reader_fuzz.cc LIBS tholos_migrate_testing)
  tholos_fuzzer(migrate_manifest_fuzz SOURCES manifest_fuzz.cc LIBS tholos_migrate)
endif()
