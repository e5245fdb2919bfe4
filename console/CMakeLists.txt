file(GLOB files CONFIGURE_DEPENDS *.html *.css *.js *.svg ${tholos_SOURCE_DIR}/docs/runbooks/*.md)

find_file(THOLOS_DYGRAPHS dygraph.min.js PATHS /usr/share/javascript/dygraphs NO_CMAKE_FIND_ROOT_PATH)
if(THOLOS_DYGRAPHS)
  list(APPEND files ${THOLOS_DYGRAPHS})
else()
  message(WARNING "The console will have no charts: install libjs-dygraphs, or set THOLOS_DYGRAPHS to dygraph.min.js")
endif()

add_custom_command(OUTPUT files.cc
  COMMAND ${CMAKE_COMMAND} "-DFILES=${files}" -DOUTPUT=files.cc -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  DEPENDS ${files} embed.cmake
  VERBATIM)
add_library(tholos_console STATIC ${CMAKE_CURRENT_BINARY_DIR}/files.cc)
target_include_directories(tholos_console PUBLIC ${tholos_SOURCE_DIR})
target_compile_options(tholos_console PRIVATE -Wno-overlength-strings)
