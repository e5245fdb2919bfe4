tholos_module(migrate
  SOURCES
    chunk_codec.cc
    counter_context.cc
    data_stream.cc
    entry_decoder.cc
    file_name.cc
    json_dump.cc
    marshal_type.cc
    sstable_reader.cc
    statistics.cc
  DEPS base data
  LIBS PkgConfig::lz4 PkgConfig::snappy PkgConfig::zlib PkgConfig::zstd
  TESTS
    sstable_reader_test.cc
  TEST_DEPS base_sim migrate_testing)

if(THOLOS_TESTS)
  add_library(tholos_migrate_testing STATIC testing/samples.cc)
  target_link_libraries(tholos_migrate_testing PUBLIC tholos_migrate tholos_base_sim)
  target_compile_definitions(tholos_migrate_testing PRIVATE THOLOS_SOURCE_DIR="${tholos_SOURCE_DIR}")
  tholos_fuzzer(migrate_reader_fuzz SOURCES reader_fuzz.cc LIBS tholos_migrate_testing)
endif()
