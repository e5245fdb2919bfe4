# The library tholos_release defines base/release.h. Its one source is rewritten when the commit changes, and only the programs
# link it. A source tree without .git takes the commit from the environment variable THOLOS_COMMIT, if that is set.
if(NOT CMAKE_SCRIPT_MODE_FILE)
  set(release_source ${tholos_BINARY_DIR}/release.cc)
  add_custom_target(tholos_release_source BYPRODUCTS ${release_source} COMMENT "Checking the commit" VERBATIM
    COMMAND ${CMAKE_COMMAND} -Droot=${tholos_SOURCE_DIR} -Drelease=${PROJECT_VERSION} -Dsource=${release_source}
            -P ${CMAKE_CURRENT_LIST_FILE})
  add_library(tholos_release STATIC ${release_source})
  target_include_directories(tholos_release PRIVATE ${tholos_SOURCE_DIR})
  return()
endif()

set(commit "$ENV{THOLOS_COMMIT}")
if(EXISTS ${root}/.git)
  execute_process(COMMAND git -C ${root} rev-parse HEAD OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif()
if(commit MATCHES "^[0-9a-f]+$")
  string(SUBSTRING ${commit} 0 7 commit)
  string(APPEND release "+${commit}")
endif()
file(CONFIGURE OUTPUT ${source} CONTENT "#include \"base/release.h\"\nconst char* tholos::base::Release() { return \"${release}\"; }\n")
