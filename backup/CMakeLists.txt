tholos_module(backup
  SOURCES
    cluster_snapshot.cc
    batch_replay.cc
    bulk_load.cc
    choice.cc
    commit_pause.cc
    context.cc
    coverage.cc
    create.cc
    directory_store.cc
    encrypted_store.cc
    location.cc
    log_index.cc
    log_replay.cc
    log_shipper.cc
    manifest.cc
    objects.cc
    open_transactions.cc
    peers.cc
    pieces.cc
    prune.cc
    reach.cc
    repository.cc
    restore.cc
    restore_room.cc
    restore_schema.cc
    retention.cc
    scheduler.cc
    service.cc
    snapshots.cc
    sources_backup.cc
    sources_local.cc
    store.cc
    uploads.cc
    window.cc
    worker.cc
    transaction_replay.cc
  SEEDED bulk_load.cc commit_pause.cc cluster_snapshot.cc create.cc log_replay.cc peers.cc retention.cc scheduler.cc sources_backup.cc
  DEPS base data encryption sstable ring rpc storage gossip replica coordinator cluster
  TESTS
    encrypted_store_test.cc
    plans_test.cc
    prune_test.cc
  TEST_DEPS base_sim)

# The stores of real programs. The node itself, which the embedded database has too, does not need libcurl.
add_library(tholos_backup_s3 STATIC s3/client.cc s3/credentials.cc s3/http.cc s3/key_servers.cc s3/real_stores.cc s3/s3_store.cc)
target_link_libraries(tholos_backup_s3 PUBLIC tholos_backup PRIVATE PkgConfig::curl PkgConfig::pugixml PkgConfig::crypto yaml-cpp)

tholos_fuzzer(backup_files_fuzz SOURCES files_fuzz.cc LIBS tholos_backup)
