# tholosd with the seeded bugs of coordinators and replicas. It is never installed.
add_executable(tholosd-mutants seeded_faults.cc)
set_target_properties(tholosd-mutants PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${tholos_BINARY_DIR}/bin)
target_link_libraries(tholosd-mutants PRIVATE tholos_coordinator_seeded tholos_replica_seeded tholos_server_main)
target_link_libraries(tholosd-mutants PRIVATE tholos_allocator)
