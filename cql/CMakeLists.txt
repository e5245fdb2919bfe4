tholos_module(cql
  SOURCES
    statements/views.cc
    analysis/timeout.cc
    analysis/type_revisions.cc
    statements/constraints.cc
    statements/dialects.cc
    analysis/alternatives.cc
    analysis/clustering.cc
    analysis/cell_needs.cc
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
    analysis/projection.cc
    analysis/resolve_type.cc
    analysis/restrictions.cc
    analysis/restrictions_builder.cc
    analysis/row_expression.cc
    analysis/row_view.cc
    analysis/selection.cc
    analysis/selector_analysis.cc
    analysis/wildcard_pattern.cc
    ast_print.cc
    auth/authenticator.cc
    auth/hide_password.cc
    auth/login_pace.cc
    auth/needs.cc
    auth/password_authenticator.cc
    auth/password_hash.cc
    auth/permission.cc
    auth/role_restore.cc
    auth/rights.cc
    auth/role_rows.cc
    auth/role_tables.cc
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
    kind_conversion.cc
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
    role_classes.cc
    rows.cc
    running_statements.cc
    script.cc
    statement_audit.cc
    statements/alter_table.cc
    statements/answer.cc
    statements/batch.cc
    statements/cancel.cc
    statements/column_operation.cc
    statements/column_writes.cc
    statements/conditional_answer.cc
    statements/conditional_write.cc
    statements/create_table.cc
    statements/delete.cc
    statements/describe.cc
    statements/drop_routine.cc
    statements/grouper.cc
    statements/indexes.cc
    statements/insert.cc
    statements/insert_json.cc
    statements/keyspace.cc
    statements/options.cc
    statements/permissions.cc
    statements/roles.cc
    statements/service_levels.cc
    statements/moving_rows.cc
    statements/row_reader.cc
    statements/schema_plan.cc
    statements/select.cc
    statements/select_nearest.cc
    statements/point_read.cc
    statements/point_write.cc
    statements/select_limits.cc
    statements/select_plan.cc
    statements/select_sorted.cc
    statements/sorted_rows.cc
    statements/statements.cc
    statements/truncate.cc
    statements/unpaged_room.cc
    memory_pool.cc
    planner.cc
    statement_memory.cc
    statements/update.cc
    statements/user_types.cc
    statements/plain_batch.cc
    statements/write_mutations.cc
    statements/write_plan.cc
    system/cluster_tables.cc
    system/empty_tables.cc
    system/index_tables.cc
    system/role_views.cc
    system/row_collector.cc
    system/schema_tables.cc
    system/size_estimates.cc
    system/traces.cc
    system/view_tables.cc
    system_tables.cc
    text.cc
    repeatable_values.cc
    time_uuid.cc
    token_cursor.cc
    statements/select_report.cc
    statements/select_scan.cc
    statements/select_watch.cc
    statements/filtered_read.cc
    statements/select_by_value.cc
    statements/value_groups.cc
    statistics/hot_partitions.cc
    statistics/normalize.cc
    statistics/records.cc
    statistics/shard_statistics.cc
    system/cluster_views.cc
    ast_print_view.cc
    parser_transaction.cc
    parser_workloads.cc
    transaction/analysis.cc
    transaction/condition.cc
    transaction/execution.cc
    transaction/read.cc
    transaction/row_references.cc
    transaction/footprint.cc
    transaction/kept_result.cc
    transaction/ordered_write.cc
    transaction/derived_id.cc
    transaction/first_transaction.cc
    effects.cc
    forward_message.cc
    forwarder.cc
    statements/later_values.cc
  SEEDED forwarder.cc transaction/read.cc transaction/first_transaction.cc statements/select_plan.cc statements/row_reader.cc
    statements/select_limits.cc statements/select_sorted.cc
  DEPS base data ring coordinator replica cluster
  LIBS
    absl::statusor absl::status absl::strings absl::str_format absl::inlined_vector
    absl::flat_hash_map absl::flat_hash_set absl::function_ref absl::synchronization
    PkgConfig::crypto PkgConfig::lz4 Snappy::snappy crypt
  TESTS
    analysis/clustering_test.cc
    analysis/markers_test.cc
    analysis/row_view_test.cc
    auth/login_pace_test.cc
    auth/password_authenticator_test.cc
    auth/permission_matrix_test.cc
    auth/roles_test.cc
    binding_test.cc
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
    statements/answer_test.cc
    statements/batch_test.cc
    statements/clock_refusal_test.cc
    statements/conditional_write_test.cc
    statements/empty_pages_test.cc
    statements/options_test.cc
    statements/row_reader_test.cc
    statements/sorted_rows_test.cc
    statements/unpaged_room_test.cc
    analysis/wildcard_pattern_test.cc
    select_property_test.cc
    transaction/transaction_test.cc
    effects_test.cc
    repeatable_values_test.cc
    testing/ast_print_roles.cc
    testing/ast_print_transaction.cc
    testing/memory_node.cc
  TEST_DEPS base_sim)

# system.local shows it.
target_compile_definitions(tholos_cql PRIVATE THOLOS_VERSION="${PROJECT_VERSION}")
tholos_cold_sources(tholos_cql "ast_print|system/|service_levels|parser_(alterations|definitions|describe|indexes|roles)|auth/(role_restore|role_rows|role_tables)|statements/(alter_table|cancel|create_table|describe|indexes|keyspace|options|permissions|roles|schema_plan|truncate|user_types|views)")

# Apart from the statements' tests: built in seconds.
if(THOLOS_TESTS)
  tholos_test(cql_protocol_test
    SOURCES
      auth/password_hash_test.cc
      protocol/mutation_test.cc
      protocol/protocol_test.cc
      protocol/type_test.cc
    LIBS tholos_cql)
  # It replaces operator new, so it is a program of its own.
  tholos_test(cql_memory_test SOURCES statement_memory_test.cc testing/memory_node.cc LIBS tholos_cql tholos_base_sim)
endif()

# Measured by hand, not run with the tests.
if(THOLOS_TESTS AND benchmark_FOUND)
  add_executable(cql_bench EXCLUDE_FROM_ALL query_bench.cc testing/memory_node.cc)
  target_link_libraries(cql_bench PRIVATE tholos_cql tholos_base_sim benchmark::benchmark)
endif()

tholos_fuzzer(cql_forward_fuzz SOURCES forward_fuzz.cc LIBS tholos_cql)
tholos_fuzzer(cql_parser_fuzz SOURCES parser_fuzz.cc testing/ast_print_roles.cc testing/ast_print_transaction.cc LIBS tholos_cql)
tholos_fuzzer(cql_frame_fuzz SOURCES protocol/frame_fuzz.cc LIBS tholos_cql)
target_link_libraries(tholos_cql PRIVATE $<BUILD_LOCAL_INTERFACE:Boost::headers>)
