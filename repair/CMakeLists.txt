tholos_module(repair
  SOURCES
    pass_clock.cc
    proofs.cc
    relay.cc
    groups.cc
    initiator.cc
    jobs.cc
    ledger.cc
    loss_detector.cc
    manifests.cc
    messages.cc
    page.cc
    participant.cc
    pass.cc
    plan.cc
    records.cc
    scheduler.cc
    scrubber.cc
    service.cc
    sketch.cc
    stale.cc
    trusted_clock.cc
  SEEDED initiator.cc ledger.cc loss_detector.cc participant.cc pass.cc scheduler.cc scrubber.cc
  DEPS base data sstable ring rpc storage gossip replica coordinator cluster
  TESTS
    trusted_clock_test.cc
    ../data/testing/random_data.cc
    page_test.cc
    rate_test.cc
    sketch_test.cc
    stale_test.cc
    tokens_test.cc)

tholos_fuzzer(repair_messages_fuzz SOURCES messages_fuzz.cc LIBS tholos_repair)
