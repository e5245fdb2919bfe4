// The encoding of a StopLease, in entries and in snapshots (docs/internals/format-metadata-log.md).
#pragma once

#include <string>

#include "base/coding.h"
#include "base/uuid_coding.h"
#include "cluster/metadata.h"

namespace tholos::cluster {

inline void PutStopLease(std::string* out, const StopLease& lease) {
  base::PutVarint(out, lease.epoch);
  base::PutFixed32(out, lease.seconds);
  base::PutU8(out, lease.restarts ? 1 : 0);
  for (const StopLease::Generations* nodes : {&lease.nodes, &lease.planned}) {
    base::PutVarint(out, nodes->size());
    for (const auto& [id, generation] : *nodes) {
      base::PutUuid(out, id);
      base::PutSignedVarint(out, generation);
    }
  }
}

// What is malformed makes the reader fail.
inline StopLease TakeStopLease(base::Reader* in) {
  StopLease lease{.epoch = in->Varint(), .seconds = in->Fixed32(), .restarts = in->U8() != 0};
  for (StopLease::Generations* nodes : {&lease.nodes, &lease.planned}) {
    for (size_t left = in->Count(base::kUuidBytes + 1); left > 0 && in->ok(); --left) {
      const ring::NodeId id = base::TakeUuid(in);
      (*nodes)[id] = in->SignedVarint();
    }
  }
  return lease;
}

}  // namespace tholos::cluster
