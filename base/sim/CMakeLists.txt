# The simulated doors: linked into tests and tools, never into the server.
add_library(tholos_base_sim STATIC
  disk_image.cc
  file_content.cc
  sim_clock.cc
  sim_file.cc
  sim_file_system.cc
  sim_log.cc
  sim_loop.cc
  sim_node.cc
  simulation.cc
  test_world.cc
  trace.cc)
target_link_libraries(tholos_base_sim PUBLIC tholos_base absl::str_format absl::function_ref)

if(THOLOS_TESTS)
  tholos_test(base_sim_test
    SOURCES
      ../async/holdings_test.cc
      ../async/run_now_test.cc
      ../async/scheduler_test.cc
      ../job_runner_test.cc
      sim_file_system_test.cc
      simulation_test.cc
      test_world_test.cc
    LIBS tholos_base_sim)
endif()
