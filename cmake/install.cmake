# cmake --install BUILD --prefix PREFIX [--component server | tool | development]
#
#   server        tholosd, its example settings and systemd unit
#   tool          tholos
#   development   libraries and headers for find_package(tholos)
include(CMakePackageConfigHelpers)

install(TARGETS tholosd COMPONENT server)
install(FILES deploy/tholos.yaml deploy/tholosd.service
  DESTINATION ${CMAKE_INSTALL_DATADIR}/tholos COMPONENT server)
install(FILES LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT server)
install(TARGETS tholos COMPONENT tool)
install(DIRECTORY proto/tholos/v1 DESTINATION ${CMAKE_INSTALL_DATADIR}/tholos/proto/tholos COMPONENT tool
  FILES_MATCHING PATTERN "*.proto" PATTERN "*.json")

# Programs include "client/client.h", as here: the folders stand under include/tholos.
foreach(folder base data client embedded sstable storage)
  install(DIRECTORY ${folder} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/tholos COMPONENT development
    FILES_MATCHING PATTERN "*.h"
    PATTERN sim EXCLUDE PATTERN testing EXCLUDE PATTERN bench EXCLUDE PATTERN example EXCLUDE
    PATTERN go EXCLUDE PATTERN python EXCLUDE)
endforeach()

set(modules base data encryption proto client sstable ring rpc storage gossip replica coordinator cluster repair backup cql watch node embedded)
foreach(module ${modules})
  set_target_properties(tholos_${module} PROPERTIES EXPORT_NAME ${module})
endforeach()
list(TRANSFORM modules PREPEND tholos_ OUTPUT_VARIABLE libraries)
set(package ${CMAKE_INSTALL_LIBDIR}/cmake/tholos)
install(TARGETS ${libraries} EXPORT tholos
  ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR}/tholos COMPONENT development)
install(EXPORT tholos NAMESPACE tholos:: FILE tholosTargets.cmake DESTINATION ${package} COMPONENT development)
write_basic_package_version_file(${tholos_BINARY_DIR}/tholosConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(FILES cmake/tholosConfig.cmake ${tholos_BINARY_DIR}/tholosConfigVersion.cmake
  DESTINATION ${package} COMPONENT development)
