tholos_module(base
  SOURCES
    async/event.cc
    async/frame_pool.cc
    async/holdings.cc
    async/loop.cc
    async/owner.cc
    async/run_now.cc
    async/scheduler.cc
    async/scope.cc
    async/semaphore.cc
    async/timer_heap.cc
    check.cc
    checksum.cc
    clock.cc
    clock_jumps.cc
    clock_words.cc
    coding.cc
    digest.cc
    disk_error.cc
    endpoint.cc
    errors.cc
    executor.cc
    file_system.cc
    host.cc
    huge_block.cc
    job_list.cc
    job_runner.cc
    metric_sums.cc
    metrics.cc
    random.cc
    real/blocking_pool.cc
    real/fd_watch.cc
    real/io_error.cc
    real/io_ring.cc
    real/mailbox.cc
    real/outside_calls.cc
    real/outside_files.cc
    real/real_clock.cc
    real/real_executor.cc
    real/real_file.cc
    real/real_file_system.cc
    real/real_loop.cc
    real/real_random.cc
    real/threads.cc
    seal.cc
    sharding.cc
    time_zone.cc
    uuid.cc
  LIBS
    absl::btree absl::any_invocable absl::status absl::statusor absl::strings absl::time
    absl::flat_hash_map absl::flat_hash_set absl::cord absl::synchronization
    PkgConfig::uring PkgConfig::xxhash Threads::Threads
  TESTS
    async/frame_pool_test.cc
    async/timer_heap_test.cc
    checksum_test.cc
    persistent_map_test.cc
    coding_test.cc
    sharding_test.cc
    short_bytes_test.cc
    endpoint_test.cc
    errors_test.cc
    huge_block_test.cc
    host_test.cc
    metrics_test.cc
    pacing_test.cc
    random_test.cc
    seal_test.cc
    secure_random_test.cc
    real/fd_watch_test.cc
    real/outside_files_test.cc
    real/piece_size_test.cc
    real/real_executor_test.cc
    real/real_file_system_test.cc
    time_zone_test.cc
    uuid_test.cc)

add_subdirectory(sim)

# The absolute path keeps it out of the unity groups.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64")
  target_sources(tholos_base PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/checksum_avx2.cc)
  set_source_files_properties(checksum_avx2.cc PROPERTIES COMPILE_OPTIONS -mavx2 SKIP_PRECOMPILE_HEADERS ON)
endif()
tholos_complete_abseil(tholos_base)
