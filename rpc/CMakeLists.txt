tholos_module(rpc
  SOURCES
    frame_compression.cc
    background_queue.cc
    byte_budget.cc
    dialer.cc
    dns.cc
    frame.cc
    grpc_address.cc
    grpc_call.cc
    grpc_client.cc
    grpc_headers.cc
    grpc_server.cc
    grpc_session.cc
    grpc_socket.cc
    grpc_transport.cc
    grpc_wire.cc
    handshake.cc
    http2_guard.cc
    internode_socket.cc
    shard_port.cc
    stream.cc
    tls/certificate.cc
    tls/tls.cc
    tls/token.cc
    transport.cc
    verbs/table.cc
  DEPS base proto
  LIBS PkgConfig::nghttp2 PkgConfig::ssl PkgConfig::crypto PkgConfig::zlib PkgConfig::zstd
  TESTS
    frame_compression_test.cc
    call_table_test.cc
    dns_test.cc
    epoch_test.cc
    frame_test.cc
    grpc_interop_test.cc
    grpc_server_test.cc
    grpc_session_test.cc
    grpc_tls_test.cc
    grpc_transport_test.cc
    grpc_wire_test.cc
    handshake_test.cc
    shard_port_test.cc
    stream_test.cc
    tls/tls_test.cc)

tholos_fuzzer(frame_fuzz SOURCES frame_fuzz.cc LIBS tholos_rpc)
tholos_fuzzer(grpc_session_fuzz SOURCES grpc_session_fuzz.cc LIBS tholos_rpc)

# The simulated transport: linked into tests and tools, never into the server.
add_library(tholos_rpc_sim STATIC sim_network.cc sim_transport.cc)
target_link_libraries(tholos_rpc_sim PUBLIC tholos_rpc tholos_base_sim)
if(THOLOS_TESTS)
  tholos_test(rpc_sim_test SOURCES background_queue_test.cc sim_transport_test.cc LIBS tholos_rpc_sim)
endif()

if(THOLOS_TESTS)
  add_executable(transport_bench transport_bench.cc)
  target_link_libraries(transport_bench PRIVATE tholos_rpc)
endif()
