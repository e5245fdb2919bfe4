# Outside the tree of Tholos, with the development files installed:
#   cmake -B build && cmake --build build
cmake_minimum_required(VERSION 4.4)
project(greeting LANGUAGES CXX)

find_package(tholos REQUIRED COMPONENTS client)
add_executable(greeting greeting.cc)
target_link_libraries(greeting PRIVATE tholos::client)
