# tholos_module(NAME SOURCES ... DEPS ... LIBS ... [SEEDED ...] [TESTS ...])
#   A static library tholos_NAME of the folder NAME. DEPS are the modules it may include, as declared
#   here and nowhere else; a link test and tests/tidy hold the folder to them.
#   LIBS are third-party libraries. TESTS are foo_test.cc files beside their sources; they form one
#   program NAME_test.
#   SEEDED are the sources in which bugs are seeded (base/seeded_bugs.h). The library has them without; tests that set
#   the bugs link tholos_NAME_seeded, the same sources with them, which then stands in for that part of the library.
function(tholos_module NAME)
  cmake_parse_arguments(M "" "" "SOURCES;DEPS;LIBS;SEEDED;TESTS;TEST_DEPS" ${ARGN})
  add_library(tholos_${NAME} STATIC ${M_SOURCES})
  target_include_directories(tholos_${NAME} PUBLIC
    $<BUILD_INTERFACE:${tholos_SOURCE_DIR}> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}/tholos>)
  target_compile_features(tholos_${NAME} PUBLIC cxx_std_23)
  list(TRANSFORM M_DEPS PREPEND tholos_ OUTPUT_VARIABLE deps)
  target_link_libraries(tholos_${NAME} PUBLIC ${deps} ${M_LIBS})
  if(M_SEEDED AND THOLOS_TESTS)
    tholos_compile_apart(seeded ${M_SEEDED})
    add_library(tholos_${NAME}_seeded OBJECT ${M_SEEDED})
    target_compile_definitions(tholos_${NAME}_seeded PUBLIC THOLOS_SEEDED_BUGS)
    target_link_libraries(tholos_${NAME}_seeded PRIVATE tholos_${NAME})
  endif()
  # The link test: the whole module with nothing but what it declares.
  if(THOLOS_TESTS)
    add_executable(${NAME}_link_test ${tholos_SOURCE_DIR}/cmake/link_test.cc)
    target_link_libraries(${NAME}_link_test PRIVATE "$<LINK_LIBRARY:WHOLE_ARCHIVE,tholos_${NAME}>")
    set_target_properties(${NAME}_link_test PROPERTIES
      RUNTIME_OUTPUT_DIRECTORY ${tholos_BINARY_DIR}/bin/link_tests)
  endif()
  if(THOLOS_TESTS AND M_TESTS)
    list(TRANSFORM M_TEST_DEPS PREPEND tholos_ OUTPUT_VARIABLE test_deps)
    if(M_SEEDED)
      list(APPEND test_deps tholos_${NAME}_seeded)
    endif()
    tholos_test(${NAME}_test SOURCES ${M_TESTS} LIBS tholos_${NAME} ${test_deps})
  endif()
endfunction()

file(REMOVE_RECURSE ${tholos_BINARY_DIR}/test_sources)

# tholos_test(NAME SOURCES ... LIBS ...): a GoogleTest program, found by ctest and tests/run.
function(tholos_test NAME)
  cmake_parse_arguments(T "" "" "SOURCES;LIBS" ${ARGN})
  add_executable(${NAME} ${T_SOURCES})
  target_link_libraries(${NAME} PRIVATE ${T_LIBS} GTest::gmock_main)
  # Tests in virtual time otherwise spend a sixth of it in the C library's malloc.
  target_link_libraries(${NAME} PRIVATE tholos_allocator)
  set_property(GLOBAL APPEND PROPERTY THOLOS_TEST_PROGRAMS ${NAME})
  set_target_properties(${NAME} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${tholos_BINARY_DIR}/bin/tests)
  # tests/programs-for-filter reads this.
  file(GENERATE OUTPUT ${tholos_BINARY_DIR}/test_sources/${NAME}
    CONTENT "${CMAKE_CURRENT_SOURCE_DIR};$<TARGET_PROPERTY:${NAME},SOURCES>")
  add_test(NAME ${NAME} COMMAND ${NAME} --gtest_brief=1)
  set(label unit)
  if(NAME MATCHES "_process_test$")
    set(label processes)
  elseif(NAME MATCHES "_sim_test$" AND CMAKE_CURRENT_SOURCE_DIR STREQUAL "${tholos_SOURCE_DIR}/tests")
    set(label simulation)
  endif()
  set_tests_properties(${NAME} PROPERTIES LABELS ${label})
endfunction()

if(THOLOS_FUZZERS)
  add_custom_target(fuzzers)
endif()

# tholos_fuzzer(NAME SOURCES ... LIBS ...): a libFuzzer program where THOLOS_FUZZERS is on; elsewhere, with the tests, one
# that mutates at random (tests/fuzz/driver.cc).
function(tholos_fuzzer NAME)
  cmake_parse_arguments(F "" "" "SOURCES;LIBS" ${ARGN})
  if(THOLOS_FUZZERS)
    add_executable(${NAME} ${F_SOURCES} ${tholos_SOURCE_DIR}/tests/fuzz/seeds.cc)
    target_link_libraries(${NAME} PRIVATE ${F_LIBS})
    target_link_options(${NAME} PRIVATE -fsanitize=fuzzer)
    set_target_properties(${NAME} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${tholos_BINARY_DIR}/bin/fuzz)
    add_dependencies(fuzzers ${NAME})
  elseif(THOLOS_TESTS)
    add_executable(${NAME} ${F_SOURCES})
    target_link_libraries(${NAME} PRIVATE ${F_LIBS} tholos_fuzz_driver)
    set_target_properties(${NAME} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${tholos_BINARY_DIR}/bin/fuzz)
  endif()
endfunction()
