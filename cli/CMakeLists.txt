add_library(tholos_cli STATIC
  backup/backup_job.cc
  load/bad_records.cc
  load/cell_times.cc
  bench/bench_cql.cc
  bench/bench_keys.cc
  character_width.cc
  shell/completion.cc
  load/compression.cc
  consistency.cc
  connection.cc
  json_output.cc
  load/copy.cc
  load/copy_options.cc
  load/counter_ids.cc
  load/csv.cc
  load/csv_look.cc
  load/csv_rows.cc
  load/csv_survey.cc
  watch/debezium.cc
  ring/departure.cc
  shell/error_place.cc
  shell/help.cc
  ring/index_builds.cc
  ring/jobs.cc
  home_path.cc
  interrupt.cc
  load/header_names.cc
  load/json_rows.cc
  bench/latency.cc
  shell/line_editor.cc
  load/load.cc
  load/load_progress.cc
  load/new_rows.cc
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
  bench/process_cpu.cc
  progress.cc
  maintenance/repairer.cc
  shell/result_printer.cc
  ring/ring_change_text.cc
  ring/stop_text.cc
  load/reading_notes.cc
  load/row_batches.cc
  load/row_exporter.cc
  load/row_loader.cc
  load/row_sender.cc
  load/row_source.cc
  load/row_windows.cc
  shell/script_rows.cc
  pipeline.cc
  shell/shell.cc
  shell/shell_commands.cc
  shell/shell_words.cc
  table.cc
  table_names.cc
  load/text_escapes.cc
  load/text_source.cc
  load/value_survey.cc
  load/value_text.cc
  view_reader.cc
  doctor/bundle.cc
  doctor/findings.cc
  nodetool/top_partitions.cc)
target_compile_definitions(tholos_cli PRIVATE THOLOS_VERSION="${PROJECT_VERSION}")
target_include_directories(tholos_cli PUBLIC ${tholos_SOURCE_DIR})
target_link_libraries(tholos_cli PUBLIC tholos_backup tholos_client tholos_cql tholos_proto PkgConfig::edit CLI11::CLI11 absl::synchronization
  PRIVATE Iconv::Iconv PkgConfig::archive PkgConfig::utf8proc PkgConfig::zlib PkgConfig::zstd)

tholos_cold_sources(tholos_cli "nodetool/|doctor/|backup/|ring/|maintenance/|load/copy_options|options|shell/(completion|help|line_editor|shell)|view_reader")

add_executable(tholos main.cc backup/backup.cc backup/backup_offline.cc bench/bench.cc maintenance/certificates.cc command_help.cc shell/cql.cc backup/import.cc backup/import_harms.cc maintenance/encryption.cc maintenance/logins.cc maintenance/purge.cc maintenance/maintenance.cc ring/metadata.cc maintenance/repair.cc maintenance/repair_control.cc ring/ring_changes.cc backup/snapshot.cc maintenance/sstable.cc ring/restarts.cc ring/rolling_restart.cc ring/status.cc maintenance/settings.cc watch/watch.cc watch/watch_output.cc doctor/commands.cc doctor/running.cc)
target_link_libraries(tholos PRIVATE tholos_cli tholos_backup_s3 tholos_release tholos_migrate tholos_sstable tholos_allocator CLI11::CLI11)

if(THOLOS_TESTS)
  tholos_test(cli_test SOURCES 
    backup/backup_job_test.cc
    bench/bench_keys_test.cc
    shell/completion_test.cc
    load/compression_test.cc
    load/copy_test.cc
    load/counter_ids_test.cc
    load/csv_look_test.cc
    load/csv_test.cc
    ring/departure_test.cc
    shell/error_place_test.cc
    ring/index_builds_test.cc
    bench/latency_test.cc
    load/load_progress_test.cc
    load/load_test.cc
    nodetool/change_text_test.cc
    nodetool/nodetool_test.cc
    nodetool/repair_scope_test.cc
    nodetool/ring_text_test.cc
    nodetool/stats_text_test.cc
    load/row_batches_test.cc
    load/row_source_test.cc
    shell/script_rows_test.cc
    shell/shell_words_test.cc
    table_test.cc
    load/text_source_test.cc
    load/value_text_test.cc
    LIBS tholos_cli)
endif()

tholos_fuzzer(load_rows_fuzz SOURCES load/rows_fuzz.cc LIBS tholos_cli)
