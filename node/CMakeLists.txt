tholos_module(node
  SOURCES
    datacenter_upkeep.cc
    data_directory.cc
    cgroup.cc
    memory.cc
    disk_monitor.cc
    disk_uses.cc
    encryption.cc
    purge/leftovers.cc
    purge/purger.cc
    purge/remains.cc
    purge/reports.cc
    purge/steps.cc
    health/disk_health.cc
    health/disk_judge.cc
    health/format_hold.cc
    health/health.cc
    health/outcome_judge.cc
    health/readiness.cc
    health/start_check.cc
    health/stop_check.cc
    health/stop_lease.cc
    health/trial_write.cc
    node.cc
    node_parts.cc
    notices.cc
    operator_hooks.cc
    part_options.cc
    raw_values.cc
    role_upkeep.cc
    system_views.cc
    monitor/cluster_checks.cc
    monitor/doctor.cc
    monitor/availability_checks.cc
    monitor/failure_log.cc
    monitor/future_writes.cc
    monitor/history.cc
    monitor/key_checks.cc
    monitor/symptom_checks.cc
    monitor/local_reports.cc
    monitor/monitor.cc
    monitor/node_checks.cc
    monitor/report.cc
    monitor/ring_checks.cc
    monitor/statement_control.cc
    monitor/table_checks.cc
    monitor/table_metrics.cc
    monitor/view_rows.cc
  SEEDED data_directory.cc datacenter_upkeep.cc health/disk_health.cc health/format_hold.cc health/readiness.cc health/start_check.cc health/stop_check.cc health/stop_lease.cc monitor/monitor.cc monitor/statement_control.cc monitor/symptom_checks.cc
  DEPS watch backup cql repair cluster coordinator replica gossip storage rpc ring sstable encryption data base)

target_compile_definitions(tholos_node PRIVATE THOLOS_VERSION="${PROJECT_VERSION}")

# The server program: the node on real doors, and the gRPC server in front of it.
add_library(tholos_server STATIC
  addresses.cc
  audit_file.cc
  cassandra_keys.cc
  config.cc
  config_keys.cc
  descriptors.cc
  door_options.cc
  driver_door.cc
  errands.cc
  first_superuser.cc
  grpc/admin_rights.cc
  grpc/admin_service.cc
  grpc/arrow_column.cc
  grpc/arrow_page.cc
  grpc/backup_calls.cc
  grpc/call_line.cc
  grpc/callers.cc
  grpc/client_call.cc
  grpc/client_connection.cc
  grpc/client_port.cc
  grpc/client_service.cc
  grpc/convert.cc
  grpc/plain_request.cc
  grpc/proto_wire.cc
  grpc/request_size.cc
  grpc/response_writer.cc
  grpc/standard_services.cc
  grpc/statement.cc
  grpc/statement_call.cc
  grpc/stream_call.cc
  grpc/health_calls.cc
  grpc/logins.cc
  grpc/metadata_calls.cc
  grpc/operator_calls.cc
  grpc/privacy_calls.cc
  grpc/relayed_calls.cc
  grpc/repair_calls.cc
  grpc/ring_calls.cc
  grpc/ring_forecast.cc
  grpc/server.cc
  grpc/session_call.cc
  grpc/status.cc
  grpc/topology.cc
  grpc/values.cc
  grpc/watch_calls.cc
  http/console.cc
  http/console_access.cc
  http/pages.cc
  http/query_json.cc
  http/request.cc
  http/server.cc
  listen.cc
  log.cc
  log_throttle.cc
  log_writer.cc
  grpc/runtime_settings.cc
  native/answer_room.cc
  native/changes.cc
  native/connection.cc
  native/event_source.cc
  native/handshake.cc
  native/metadata.cc
  native/peer.cc
  native/requests.cc
  native/server.cc
  native/shard_server.cc
  native/point_requests.cc
  native/waiting.cc
  process_stats.cc
  pulse.cc
  self_restart.cc
  service_manager.cc
  setting_forms.cc
  shard_usage.cc
  withdrawal.cc
  crash_report.cc)
target_link_libraries(tholos_server PRIVATE tholos_console Boost::headers absl::failure_signal_handler absl::stacktrace absl::symbolize)
target_link_libraries(tholos_server PUBLIC tholos_node tholos_proto PkgConfig::ssl yaml-cpp spdlog::spdlog tholos_standard_proto)
tholos_cold_sources(tholos_server "addresses|cassandra_keys|config|door_options|setting_forms|http/|grpc/(admin|backup|health|metadata|operator|privacy|relayed|repair|ring|standard)_")

# A new setting rebuilds these, so they share no translation unit with other sources.
tholos_compile_apart(settings addresses.cc config.cc config_keys.cc door_options.cc first_superuser.cc setting_forms.cc http/console.cc http/console_access.cc addresses_test.cc config_test.cc memory_test.cc)

add_library(tholos_server_main OBJECT command_line.cc main.cc next_start.cc serve.cc signals.cc)
target_link_libraries(tholos_server_main PUBLIC tholos_server tholos_backup_s3 tholos_release CLI11::CLI11)

add_executable(tholosd no_seeded_faults.cc)
target_link_libraries(tholosd PRIVATE tholos_server_main tholos_allocator)
if(THOLOS_QUICK)
  # Of the copies of an inline function, the linker keeps the first. That must be an optimised one, so the objects come
  # first. An archive would also have its cold ones.
  foreach(module base data sstable storage ring rpc replica coordinator cql server)
    target_link_options(tholosd PRIVATE $<TARGET_OBJECTS:tholos_${module}>)
  endforeach()
endif()

if(THOLOS_TESTS)
  tholos_test(server_test
    SOURCES
      addresses_test.cc
      audit_file_test.cc
      config_test.cc
      grpc/admin_rights_test.cc
      grpc/arrow_page_test.cc
      grpc/convert_test.cc
      grpc/plain_request_test.cc
      grpc/values_test.cc
      http/console_access_test.cc
      http/server_test.cc
      log_throttle_test.cc
      log_writer_test.cc
      memory_test.cc
      native/answer_room_test.cc
      native/changes_test.cc
      native/damage_test.cc
      native/server_test.cc
      pulse_test.cc
      request_slots_test.cc
      service_manager_test.cc
      shard_usage_test.cc
      stop_list_test.cc
    LIBS tholos_server tholos_base_sim)
endif()

tholos_fuzzer(http_request_fuzz SOURCES http/request_fuzz.cc LIBS tholos_server)

# Measured by hand, not run with the tests: what a native request costs at the least.
add_executable(native_floor EXCLUDE_FROM_ALL native/floor_server.cc)
target_link_libraries(native_floor PRIVATE tholos_cql)
