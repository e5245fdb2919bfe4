tholos_module(replica
  SOURCES
    read_batch.cc
    bulk_traffic.cc
    acceptor.cc
    backdated.cc
    decisions.cc
    digest.cc
    expiry_faults.cc
    generation.cc
    holding.cc
    own_table.cc
    range_fetch.cc
    range_messages.cc
    range_source.cc
    repair_state.cc
    replica.cc
    read_holds.cc
    request_notes.cc
    service.cc
    steps.cc
    timestamp_source.cc
    token_set.cc
    write.cc
    stored_data.cc
    prepare_accept.cc
  SEEDED acceptor.cc digest.cc replica.cc
  DEPS base data ring rpc sstable storage
  TESTS
    decisions_test.cc
    holding_test.cc
    replica_test.cc
    request_notes_test.cc
    timestamp_source_test.cc
    write_test.cc
    prepare_accept_test.cc
    read_holds_test.cc
  TEST_DEPS base_sim)
