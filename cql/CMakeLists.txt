tholos_module(cql
  SOURCES
    analysis/alternatives.cc
    analysis/clustering.cc
    analysis/conditions.cc
    analysis/context.cc
    analysis/expression.cc
    analysis/literal.cc
    analysis/filter.cc
    analysis/grouping.cc
    analysis/literal_match.cc
    analysis/operand.cc
    analysis/call_analysis.cc
    analysis/class_type.cc
    analysis/resolve_type.cc
    analysis/restrictions.cc
    analysis/restrictions_builder.cc
    analysis/row_expression.cc
    analysis/row_view.cc
    analysis/selection.cc
    analysis/selector_analysis.cc
    analysis/wildcard_pattern.cc
    ast_print.cc
    ast_print_roles.cc
    auth/anonymous_role.cc
    auth/authenticator.cc
    auth/hide_password.cc
    auth/login_pace.cc
    auth/needs.cc
    auth/password_authenticator.cc
    auth/password_hash.cc
    auth/permission.cc
    auth/role_restore.cc
    auth/role_store.cc
    auth/roles.cc
    binding.cc
    clients.cc
    functions/aggregates.cc
    functions/arithmetic.cc
    functions/big_decimal.cc
    functions/big_decimal_math.cc
    functions/blob.cc
    functions/calendar.cc
    functions/casts.cc
    functions/collections.cc
    functions/function.cc
    functions/json.cc
    functions/masks.cc
    functions/math.cc
    functions/numbers.cc
    functions/registry.cc
    functions/time.cc
    functions/token.cc
    functions/vectors.cc
    given_kind.cc
    json/java_text.cc
    json/json.cc
    json/json_codec.cc
    keywords.cc
    lexer.cc
    paging.cc
    parser.cc
    parser_alterations.cc
    parser_definitions.cc
    parser_describe.cc
    parser_indexes.cc
    parser_modifications.cc
    parser_relations.cc
    parser_roles.cc
    parser_select.cc
    parser_terms.cc
    prepared_cache.cc
    processor.cc
    protocol/compression.cc
    protocol/error.cc
    protocol/event.cc
    protocol/frame.cc
    protocol/frame_stream.cc
    protocol/query_parameters.cc
    protocol/request.cc
    protocol/request_batch.cc
    protocol/response.cc
    protocol/result.cc
    protocol/segment.cc
    protocol/type.cc
    protocol/wire.cc
    rows.cc
    script.cc
    statements/alter_table.cc
    statements/answer.cc
    statements/batch.cc
    statements/column_operation.cc
    statements/column_writes.cc
    statements/conditional_answer.cc
    statements/conditional_write.cc
    statements/create_table.cc
    statements/delete.cc
    statements/describe.cc
    statements/grouper.cc
    statements/indexes.cc
    statements/insert.cc
    statements/insert_json.cc
    statements/keyspace.cc
    statements/options.cc
    statements/permissions.cc
    statements/roles.cc
    statements/row_reader.cc
    statements/schema_plan.cc
    statements/select.cc
    statements/select_nearest.cc
    statements/point_read.cc
    statements/select_plan.cc
    statements/statements.cc
    statements/truncate.cc
    statements/unpaged_room.cc
    statements/update.cc
    statements/user_types.cc
    statements/write_plan.cc
    system/cluster_tables.cc
    system/empty_tables.cc
    system/index_tables.cc
    system/row_collector.cc
    system/schema_tables.cc
    system/size_estimates.cc
    system/view_tables.cc
    system_tables.cc
    text.cc
    time_uuid.cc
    token_cursor.cc
    statements/select_report.cc
    statements/select_scan.cc
    statements/select_watch.cc
    statements/filtered_read.cc
    statements/select_by_value.cc
    statements/value_groups.cc
  DEPS base data ring coordinator cluster
  LIBS
    absl::statusor absl::status absl::strings absl::str_format absl::inlined_vector
    absl::flat_hash_map absl::flat_hash_set absl::function_ref absl::synchronization
    PkgConfig::crypto PkgConfig::lz4 PkgConfig::snappy crypt
  TESTS
    analysis/clustering_test.cc
    analysis/markers_test.cc
    analysis/row_view_test.cc
    auth/anonymous_role_test.cc
    auth/login_pace_test.cc
    auth/password_authenticator_test.cc
    auth/permission_matrix_test.cc
    auth/roles_test.cc
    clients_test.cc
    functions/big_decimal_test.cc
    functions/functions_test.cc
    lexer_test.cc
    limits_test.cc
    paging_test.cc
    parser_test.cc
    prepared_cache_test.cc
    processor_test.cc
    roundtrip_test.cc
    script_test.cc
    statements/batch_test.cc
    statements/clock_refusal_test.cc
    statements/conditional_write_test.cc
    statements/empty_pages_test.cc
    statements/options_test.cc
    statements/row_reader_test.cc
    statements/unpaged_room_test.cc
    analysis/wildcard_pattern_test.cc
    select_property_test.cc
    testing/memory_node.cc
  TEST_DEPS base_sim)

# system.local shows it.
target_compile_definitions(tholos_cql PRIVATE THOLOS_VERSION="${PROJECT_VERSION}")

# Apart from the statements' tests: built in seconds.
if(THOLOS_TESTS)
  tholos_test(cql_protocol_test
    SOURCES
      auth/password_hash_test.cc
      protocol/mutation_test.cc
      protocol/protocol_test.cc
      protocol/type_test.cc
    LIBS tholos_cql)
endif()

# Measured by hand, not run with the tests.
if(THOLOS_TESTS)
  find_package(benchmark REQUIRED)
  add_executable(cql_bench EXCLUDE_FROM_ALL query_bench.cc testing/memory_node.cc)
  target_link_libraries(cql_bench PRIVATE tholos_cql tholos_base_sim benchmark::benchmark)
endif()

tholos_fuzzer(cql_parser_fuzz SOURCES parser_fuzz.cc LIBS tholos_cql)
tholos_fuzzer(cql_frame_fuzz SOURCES protocol/frame_fuzz.cc LIBS tholos_cql)
