tholos_module(encryption
  SOURCES
    cipher.cc
    encrypted_files.cc
    file_contents.cc
    file_writer.cc
    key_file.cc
    keyring.cc
    path_uses.cc
    read_key_file.cc
    rewrite.cc
  SEEDED encrypted_files.cc
  DEPS base
  LIBS PkgConfig::crypto
  TESTS
    encrypted_files_test.cc
    key_file_test.cc
  TEST_DEPS base_sim)
