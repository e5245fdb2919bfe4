# Debian's gRPC is not instrumented: under ThreadSanitizer what it orders looks like races.
if(NOT THOLOS_SANITIZE MATCHES thread)
  set(grpc_tests client_test.cc testing/scripted_server.cc)
endif()

tholos_module(client
  SOURCES
    call.cc
    channels.cc
    client.cc
    cluster.cc
    column_type.cc
    connection.cc
    login.cc
    messages.cc
    pages.cc
    prepared.cc
    remote_watcher.cc
    result.cc
    retry.cc
    route.cc
    rows.cc
    session.cc
    timers.cc
    topology.cc
    value.cc
  DEPS base data proto
  LIBS
    absl::flat_hash_map absl::any_invocable absl::hash absl::status absl::statusor absl::strings
    absl::time
  TESTS
    ${grpc_tests}
    future_test.cc
    prepared_test.cc
    result_test.cc
    retry_test.cc
    topology_test.cc
    value_test.cc)

# What programs link.
add_library(tholos::client ALIAS tholos_client)
if(THOLOS_TESTS)
  add_executable(client_example example/shop.cc)
  target_link_libraries(client_example PRIVATE tholos::client)
endif()
