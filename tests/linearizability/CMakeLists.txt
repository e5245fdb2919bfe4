# tholosd with the seeded bugs of coordinators and replicas. It is never installed.
add_executable(tholosd-mutants ${tholos_SOURCE_DIR}/node/main.cc seeded_faults.cc)
set_target_properties(tholosd-mutants PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${tholos_BINARY_DIR}/bin)
target_compile_definitions(tholosd-mutants PRIVATE THOLOS_VERSION="${PROJECT_VERSION}")
target_link_libraries(tholosd-mutants PRIVATE tholos_coordinator_seeded tholos_replica_seeded tholos_server tholos_backup_s3 CLI11::CLI11)
target_link_libraries(tholosd-mutants PRIVATE tholos_allocator)
