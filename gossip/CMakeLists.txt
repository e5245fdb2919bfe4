tholos_module(gossip
  SOURCES
    clock_skew.cc
    endpoint_state.cc
    failure_detector.cc
    gossiper.cc
    gossiper_clock.cc
    gossiper_messages.cc
    gossip_state.cc
    health_notice.cc
    message.cc
    phi_accrual.cc
    target_picker.cc
  DEPS base data ring rpc
  TESTS
    clock_skew_test.cc
    failure_detector_test.cc
    gossip_state_test.cc
    gossiper_clock_test.cc
    gossiper_test.cc
    link_quality_test.cc
    message_test.cc
    phi_accrual_test.cc
    target_picker_test.cc
  TEST_DEPS rpc_sim base_sim)

tholos_fuzzer(gossip_message_fuzz SOURCES message_fuzz.cc LIBS tholos_gossip)
