tholos_module(watch
  SOURCES
    backlog.cc
    coverage.cc
    cursor.cc
    follower.cc
    hub.cc
    messages.cc
    partition_read.cc
    publisher.cc
    row_format.cc
    service.cc
    stream.cc
    stream_reads.cc
  SEEDED follower.cc partition_read.cc stream.cc stream_reads.cc
  DEPS base data sstable ring rpc storage replica coordinator cql
  TESTS backlog_test.cc coverage_test.cc cursor_test.cc)

tholos_fuzzer(watch_messages_fuzz SOURCES messages_fuzz.cc LIBS tholos_watch)
