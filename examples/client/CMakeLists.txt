# Outside the tree of Tholos, with the development files installed:
#   cmake -B build -DCMAKE_CXX_COMPILER=clang++-19 && cmake --build build
cmake_minimum_required(VERSION 3.25)
project(greeting LANGUAGES CXX)

find_package(tholos REQUIRED COMPONENTS client)
add_executable(greeting greeting.cc)
target_link_libraries(greeting PRIVATE tholos::client)
