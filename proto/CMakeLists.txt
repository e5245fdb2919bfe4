# The gRPC contracts. To add a file, add a line to PROTOS; include it as "proto/....grpc.pb.h".
set(PROTOS
  internode.proto
  tholos/v1/admin.proto
  tholos/v1/tholos.proto)

find_program(GRPC_CPP_PLUGIN grpc_cpp_plugin REQUIRED)
set(generated ${tholos_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated}/proto)

set(sources)
foreach(file ${PROTOS})
  string(REGEX REPLACE "\\.proto$" "" stem proto/${file})
  set(outputs ${generated}/${stem}.pb.cc ${generated}/${stem}.pb.h
              ${generated}/${stem}.grpc.pb.cc ${generated}/${stem}.grpc.pb.h)
  add_custom_command(
    OUTPUT ${outputs}
    COMMAND protobuf::protoc -I ${tholos_SOURCE_DIR} --cpp_out=${generated} --grpc_out=${generated}
            --plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN} ${tholos_SOURCE_DIR}/proto/${file}
    DEPENDS ${tholos_SOURCE_DIR}/proto/${file}
    VERBATIM)
  list(APPEND sources ${outputs})
endforeach()

add_library(tholos_proto STATIC ${sources})
target_include_directories(tholos_proto SYSTEM PUBLIC $<BUILD_INTERFACE:${generated}>)
target_compile_options(tholos_proto PRIVATE -w)
target_link_libraries(tholos_proto PUBLIC PkgConfig::grpc protobuf::libprotobuf)
tholos_complete_abseil(tholos_proto)

# Only the server has these, because an application may link gRPC's own copies of them.
set(sources)
foreach(stem proto/standard/health proto/standard/reflection)
  add_custom_command(
    OUTPUT ${generated}/${stem}.pb.cc ${generated}/${stem}.pb.h
    COMMAND protobuf::protoc -I ${tholos_SOURCE_DIR} --cpp_out=${generated} ${tholos_SOURCE_DIR}/${stem}.proto
    DEPENDS ${tholos_SOURCE_DIR}/${stem}.proto
    VERBATIM)
  list(APPEND sources ${generated}/${stem}.pb.cc ${generated}/${stem}.pb.h)
endforeach()
add_library(tholos_standard_proto STATIC ${sources})
target_compile_options(tholos_standard_proto PRIVATE -w)
target_link_libraries(tholos_standard_proto PUBLIC tholos_proto)
