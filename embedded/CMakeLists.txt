tholos_module(embedded
  SOURCES
    convert.cc
    database.cc
    watchers.cc
  DEPS node watch client cql coordinator rpc encryption base
  TESTS
    database_test.cc)

# What programs link.
add_library(tholos::embedded ALIAS tholos_embedded)
