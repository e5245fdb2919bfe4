# What the build needs, from conda-forge, for any Linux on x86-64 and without root (docs/guides/install.md#other-linux-systems).
name: tholos
channels: [conda-forge, nodefaults]
dependencies:
  - clangxx>=22
  - binutils
  - lld
  - cmake>=4.4
  - ninja
  - ccache
  - pkgconf
  - sysroot_linux-64=2.34
  - libgrpc
  - libprotobuf
  - libabseil
  - libnghttp2
  - openssl
  - lz4-c
  - snappy
  - zstd
  - zlib
  - xxhash
  - libutf8proc
  - liburing
  - yaml-cpp
  - spdlog
  - cli11
  - libedit
  - libiconv
  - libxcrypt
  - mimalloc
  - libcurl
  - pugixml
  - libarchive
  - libboost-devel
  - gtest
  - gmock
  - python=3.14
