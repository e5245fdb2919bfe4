// ScratchValue: a tholos.v1.Value that lives for one conversion. Its elements come from memory that the shard reuses.
#pragma once

#include <google/protobuf/arena.h>

#include <vector>

#include "proto/tholos/v1/tholos.pb.h"

namespace tholos::node {

class ScratchValue {
 public:
  // It serves one value at a time.
  class Memory {
    friend class ScratchValue;
    std::vector<char> block_ = std::vector<char>(32 << 10);
    google::protobuf::Arena arena_{block_.data(), block_.size()};
    size_t encoded_bytes_ = 0;  // of the values since the last reset
  };

  ScratchValue(Memory& memory, size_t encoded_bytes)
      : memory_(memory), value_(*v1::Value::default_instance().New(&memory.arena_)) {
    memory.encoded_bytes_ += encoded_bytes + 8;
  }
  // Messages take up to about 25 times their encoding, so the block seldom overflows.
  ~ScratchValue() {
    if (memory_.encoded_bytes_ < 1024) return;
    memory_.arena_.Reset();
    memory_.encoded_bytes_ = 0;
  }
  ScratchValue(const ScratchValue&) = delete;

  v1::Value& operator*() const { return value_; }
  v1::Value* operator->() const { return &value_; }

 private:
  Memory& memory_;
  v1::Value& value_;
};

}  // namespace tholos::node
