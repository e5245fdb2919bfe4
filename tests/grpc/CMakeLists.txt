# The gRPC API, the client library and the CQL transcripts over real processes.
tholos_test(grpc_process_test
  SOURCES api_test.cc client_process_test.cc transcript_process_test.cc
  LIBS tholos_process_cluster tholos_transcripts tholos_client tholos_server)
add_dependencies(grpc_process_test tholosd client_example grpc_example)

add_executable(client_agent ../clients/agent.cc)
target_link_libraries(client_agent PRIVATE tholos_client)
set_target_properties(client_agent PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin/tests)
