# Outside the tree of Tholos, with the development files installed:
#   cmake -B build && cmake --build build
cmake_minimum_required(VERSION 4.4)
project(notes LANGUAGES CXX)

find_package(tholos REQUIRED COMPONENTS embedded)
add_executable(notes notes.cc)
target_link_libraries(notes PRIVATE tholos::embedded)
