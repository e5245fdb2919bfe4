// The digest of a read's answer, as replicas send it and coordinators compare it.
//
//   16 bytes: fixed64 low, fixed64 high of data::DigestOf
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/checksum.h"
#include "base/seeded_bugs.h"
#include "data/encoded_result.h"
#include "data/read.h"

namespace tholos::replica {

base::Hash128 AnswerDigest(const data::ReadResult& result,
                           const base::SeededBugs& faults = base::kNoSeededBugs);
base::Hash128 AnswerDigest(const data::EncodedResult& result, const base::SeededBugs& faults);

std::string EncodeDigest(const base::Hash128& digest);
absl::StatusOr<base::Hash128> DecodeDigest(std::string_view bytes);

}  // namespace tholos::replica
