tholos_module(cluster
  SOURCES
    ring_remote.cc
    new_addresses.cc
    acquisitions.cc
    cluster.cc
    copy_check.cc
    copy_messages.cc
    directory_stamps.cc
    disk_notice.cc
    first_release.cc
    follower.cc
    floor.cc
    foreign_cluster.cc
    fork_check.cc
    fresh_start.cc
    hello.cc
    in_force.cc
    intent_codec.cc
    join.cc
    local_node.cc
    membership.cc
    membership_upkeep.cc
    metadata.cc
    metadata_codec.cc
    metadata_intent.cc
    metadata_keys.cc
    metadata_log.cc
    metadata_moves.cc
    metadata_removal.cc
    metadata_ring.cc
    metadata_roles.cc
    metadata_turns.cc
    moved_ranges.cc
    new_cluster.cc
    peer_check.cc
    peer_fence.cc
    raft/catch_up.cc
    raft/election.cc
    raft/entry_log.cc
    raft/fetch.cc
    raft/follower.cc
    raft/leader.cc
    raft/log_file.cc
    raft/log_store.cc
    raft/message.cc
    raft/proposal.cc
    raft/propose.cc
    raft/raft.cc
    raft/replicated_log.cc
    raft/voters.cc
    raft/write.cc
    range_cleanup.cc
    redundancy.cc
    ring_admission.cc
    ring_balancer.cc
    ring_mover.cc
    ring_obstacles.cc
    ring_outcomes.cc
    ring_plan.cc
    ring_recovery.cc
    ring_redundancy.cc
    ring_room.cc
    ring_settler.cc
    role_book.cc
    role_book_codec.cc
    role_service_impl.cc
    schema_service_impl.cc
    sealed_file.cc
    seed_list.cc
    system_replication.cc
    truncation.cc
    upgrade.cc
    voters.cc
  SEEDED floor.cc ring_remote.cc new_addresses.cc cluster.cc follower.cc in_force.cc membership.cc membership_upkeep.cc peer_check.cc raft/election.cc raft/follower.cc raft/leader.cc raft/raft.cc
    copy_check.cc fork_check.cc range_cleanup.cc ring_mover.cc ring_recovery.cc ring_redundancy.cc ring_settler.cc role_service_impl.cc schema_service_impl.cc
  DEPS base data ring rpc sstable storage gossip replica
  TESTS
    acquisitions_test.cc
    first_release_test.cc
    foreign_cluster_test.cc
    fresh_start_test.cc
    hello_test.cc
    join_test.cc
    local_node_test.cc
    membership_test.cc
    metadata_intent_test.cc
    metadata_moves_test.cc
    metadata_ring_test.cc
    metadata_roles_test.cc
    metadata_turns_test.cc
    metadata_test.cc
    ring_obstacles_test.cc
    ring_plan_test.cc
    schema_service_impl_test.cc
    system_replication_test.cc
    voters_test.cc
  TEST_DEPS rpc_sim base_sim)

# The replicated log has a program of its own: most of it needs nothing else of this module.
if(THOLOS_TESTS)
  tholos_test(raft_test
    SOURCES
      raft/log_store_test.cc
      raft/raft_pool_test.cc
      raft/raft_test.cc
      raft/replicated_log_lives_test.cc
      raft/replicated_log_test.cc
      raft/testing_pool.cc
    LIBS tholos_cluster_seeded tholos_cluster tholos_rpc_sim tholos_base_sim)
  add_executable(log_bench raft/log_bench.cc)
  target_link_libraries(log_bench PRIVATE tholos_cluster)
endif()

tholos_fuzzer(log_message_fuzz SOURCES raft/message_fuzz.cc LIBS tholos_cluster)
