tholos_module(data
  SOURCES
    schema/views.cc
    schema/view_codec.cc
    schema/view_tables.cc
    schema/stored_tables.cc
    codec.cc
    collect.cc
    counter.cc
    difference.cc
    encoded_result.cc
    element_slice.cc
    encoded_row.cc
    expire.cc
    index_places.cc
    index_query.cc
    index_terms.cc
    key.cc
    merge_source.cc
    mutation_builder.cc
    mutation_view.cc
    partition.cc
    partition_reader.cc
    range_collector.cc
    range_tombstones.cc
    read.cc
    read_codec.cc
    dropped_cells.cc
    result_limits.cc
    result_writer.cc
    row_codec.cc
    row_cursor.cc
    row_state.cc
    reconcile.cc
    schema/alter.cc
    schema/cdc.cc
    schema/constraints.cc
    schema/changes.cc
    schema/compact.cc
    schema/describe.cc
    schema/generation.cc
    schema/indexes.cc
    schema/option_checks.cc
    schema/resolve.cc
    schema/sasi.cc
    schema/rate_limit.cc
    schema/schema.cc
    schema/schema_codec.cc
    schema/state.cc
    schema/table.cc
    schema/table_options.cc
    schema/tombstone_gc.cc
    schema/type_history.cc
    schema/validate.cc
    selection.cc
    similarity.cc
    slice.cc
    text/ascii_folding.cc
    text/characters.cc
    text/like_pattern.cc
    text/search_terms.cc
    text_analysis.cc
    types/big_integer.cc
    types/calendar.cc
    types/comparable.cc
    types/comparable_parts.cc
    types/data_type.cc
    types/date.cc
    types/decimal.cc
    types/duration.cc
    types/elements.cc
    types/inet.cc
    types/literal.cc
    types/numbers.cc
    types/quote_name.cc
    types/shown.cc
    types/text_codec.cc
    types/timestamp.cc
    types/type_codec.cc
    types/type_info.cc
    types/type_parser.cc
    types/type_rules.cc
    types/unescape.cc
    types/utf8.cc
    types/validate_value.cc
    types/varint.cc
    types/vint.cc
    vector_source.cc
    scan/aggregator.cc
    scan/exact_sum.cc
    scan/scan.cc
    scan/group_key.cc
    scan/partial.cc
  DEPS base
  LIBS PkgConfig::utf8proc
  TESTS
    codec_test.cc
    collect_test.cc
    counter_test.cc
    encoded_result_test.cc
    index_places_test.cc
    index_query_test.cc
    index_terms_test.cc
    key_test.cc
    merge_source_test.cc
    mutation_view_test.cc
    range_tombstones_test.cc
    read_test.cc
    reconcile_test.cc
    row_parts_test.cc
    schema/alter_test.cc
    schema/describe_test.cc
    schema/indexes_test.cc
    schema/schema_test.cc
    schema/table_options_test.cc
    testing/random_data.cc
    testing/sources.cc
    text/text_search_test.cc
    types/big_integer_test.cc
    types/comparable_test.cc
    types/data_type_test.cc
    types/literal_forms_test.cc
    types/parametrised_test.cc
    types/text_codec_test.cc
  TEST_DEPS base_sim)
target_link_libraries(tholos_data PRIVATE $<BUILD_LOCAL_INTERFACE:Boost::headers>)

tholos_fuzzer(data_codec_fuzz SOURCES codec_fuzz.cc LIBS tholos_data)
tholos_fuzzer(data_schema_fuzz SOURCES schema/schema_fuzz.cc LIBS tholos_data)
tholos_fuzzer(data_types_fuzz SOURCES types/types_fuzz.cc LIBS tholos_data)

# Measured by hand, not run with the tests.
if(THOLOS_TESTS AND benchmark_FOUND)
  add_executable(data_bench EXCLUDE_FROM_ALL codec_bench.cc)
  target_link_libraries(data_bench PRIVATE tholos_data benchmark::benchmark)
  add_executable(data_types_bench EXCLUDE_FROM_ALL types/types_bench.cc)
  target_link_libraries(data_types_bench PRIVATE tholos_data benchmark::benchmark)
endif()
