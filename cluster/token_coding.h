// A node's tokens in files and messages: a varint count, then 8 bytes little-endian each.
#pragma once

#include <string>
#include <vector>

#include "base/coding.h"
#include "data/key.h"

namespace tholos::cluster {

inline constexpr size_t kTokensMax = 1024;  // of one node

inline void PutTokens(std::string* out, const std::vector<data::Token>& tokens) {
  base::PutVarint(out, tokens.size());
  for (const data::Token token : tokens) base::PutFixed64(out, static_cast<uint64_t>(token));
}

// Too many make the reader fail.
inline std::vector<data::Token> TakeTokens(base::Reader* in) {
  std::vector<data::Token> tokens;
  const size_t count = in->Count(sizeof(data::Token));
  if (count > kTokensMax) in->Fail();
  for (size_t i = 0; in->ok() && i < count; ++i) {
    tokens.push_back(static_cast<data::Token>(in->Fixed64()));
  }
  return tokens;
}

}  // namespace tholos::cluster
