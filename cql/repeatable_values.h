// The values of now(), uuid() and the like, and the positions of list elements, for a write whose client may send it again.
//
// They follow from the request id, the client's time and the number of values taken so far. Every attempt therefore writes the
// same cells on any node, and needs no Paxos round to apply once. They come from SHA-256, so whoever lacks the id can neither
// predict a uuid() nor derive it from another value.
#pragma once

#include <cstdint>
#include <optional>

#include "base/uuid.h"
#include "cql/time_uuid.h"

namespace tholos::cql {

// It belongs to one execution.
class RepeatableValues {
 public:
  // Returns nothing without an id, or for a time before 2010 or after 2400, which would not keep the order of a list.
  static std::optional<RepeatableValues> Of(const std::optional<base::Uuid>& id, int64_t micros);

  int64_t micros() const { return micros_; }
  base::Uuid NextUuid();
  base::Uuid NextTimeUuid();

 private:
  RepeatableValues(const base::Uuid& id, int64_t micros) : id_(id), micros_(micros) {}
  base::Uuid Hash(uint64_t number) const;

  base::Uuid id_;
  int64_t micros_;
  uint64_t uuids_ = 0;
  std::optional<TimeUuidSource> time_uuids_;  // Most writes need none.
};

}  // namespace tholos::cql
