tholos_module(ring
  SOURCES
    cluster_state.cc
    placement.cc
    quorums.cc
    strategy.cc
    token_allocator.cc
    token_balance.cc
    transfers.cc
  DEPS base data
  TESTS
    cluster_state_test.cc
    placement_test.cc
    quorums_test.cc
    strategy_test.cc
    token_allocator_test.cc
    token_balance_test.cc
    transfers_test.cc)
