add_library(tholos_cli STATIC
  backup_job.cc
  bad_records.cc
  cell_times.cc
  bench_cql.cc
  bench_keys.cc
  character_width.cc
  completion.cc
  compression.cc
  consistency.cc
  connection.cc
  json_output.cc
  copy.cc
  copy_options.cc
  counter_ids.cc
  csv.cc
  csv_look.cc
  csv_rows.cc
  csv_survey.cc
  debezium.cc
  departure.cc
  error_place.cc
  help.cc
  index_builds.cc
  interrupt.cc
  json_rows.cc
  latency.cc
  line_editor.cc
  load.cc
  load_progress.cc
  nodetool/arguments.cc
  nodetool/change_text.cc
  nodetool/change_verbs.cc
  nodetool/node_client.cc
  nodetool/node_verbs.cc
  nodetool/nodetool.cc
  nodetool/repair_scope.cc
  nodetool/ring_text.cc
  nodetool/ring_verbs.cc
  nodetool/snapshot_verbs.cc
  nodetool/stats_text.cc
  nodetool/stats_verbs.cc
  nodetool/stream_verbs.cc
  nodetool/setting_verbs.cc
  nodetool/table_verbs.cc
  nodetool/tables.cc
  nodetool/text.cc
  nodetool/verbs.cc
  options.cc
  process_cpu.cc
  progress.cc
  repairer.cc
  result_printer.cc
  ring_change_text.cc
  row_batches.cc
  row_exporter.cc
  row_loader.cc
  row_sender.cc
  row_source.cc
  row_windows.cc
  script_rows.cc
  session_client.cc
  shell.cc
  shell_commands.cc
  shell_words.cc
  table.cc
  table_names.cc
  text_escapes.cc
  text_source.cc
  value_survey.cc
  value_text.cc
  view_reader.cc
  doctor/bundle.cc
  doctor/findings.cc
  nodetool/top_partitions.cc)
target_compile_definitions(tholos_cli PRIVATE THOLOS_VERSION="${PROJECT_VERSION}")
target_include_directories(tholos_cli PUBLIC ${tholos_SOURCE_DIR})
target_link_libraries(tholos_cli PUBLIC tholos_backup tholos_client tholos_cql tholos_proto PkgConfig::edit CLI11::CLI11 absl::synchronization
  PRIVATE PkgConfig::utf8proc PkgConfig::zlib PkgConfig::zstd)

tholos_cold_sources(tholos_cli "nodetool/|doctor/|backup_job|completion|copy_options|departure|help|index_builds|line_editor|options|repairer|ring_change|shell|view_reader")

add_executable(tholos main.cc backup.cc backup_offline.cc bench.cc certificates.cc command_help.cc cql.cc import.cc maintenance.cc metadata.cc repair.cc repair_control.cc ring_changes.cc snapshot.cc sstable.cc status.cc settings.cc watch.cc watch_output.cc doctor/commands.cc)
target_link_libraries(tholos PRIVATE tholos_cli tholos_backup_s3 tholos_release tholos_migrate tholos_sstable tholos_allocator CLI11::CLI11)

if(THOLOS_TESTS)
  tholos_test(cli_test SOURCES 
    backup_job_test.cc
    bench_keys_test.cc
    completion_test.cc
    compression_test.cc
    copy_test.cc
    counter_ids_test.cc
    csv_look_test.cc
    csv_test.cc
    departure_test.cc
    error_place_test.cc
    index_builds_test.cc
    latency_test.cc
    load_progress_test.cc
    load_test.cc
    nodetool/change_text_test.cc
    nodetool/nodetool_test.cc
    nodetool/repair_scope_test.cc
    nodetool/ring_text_test.cc
    nodetool/stats_text_test.cc
    row_batches_test.cc
    row_source_test.cc
    script_rows_test.cc
    shell_words_test.cc
    table_test.cc
    text_source_test.cc
    value_text_test.cc
    LIBS tholos_cli)
endif()

tholos_fuzzer(load_rows_fuzz SOURCES rows_fuzz.cc LIBS tholos_cli)
