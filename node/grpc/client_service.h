// tholos.v1.Tholos: the gRPC door onto the query processor.
#pragma once

#include <cstdint>

#include "absl/time/time.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/tunable.h"
#include "cql/query_processor.h"
#include "node/grpc/logins.h"
#include "node/node.h"
#include "node/request_slots.h"

namespace tholos::node {

class ClientPort;

struct ClientServiceOptions {
  // For calls that bring no deadline, and the most that a call may ask for.
  base::Tunable<absl::Duration> timeout_default = absl::Seconds(10);
  absl::Duration timeout_max = absl::Minutes(10);
  // Requests that wait or are worked on and answers that are not sent yet, in bytes over the whole
  // node; beyond it new requests are answered OVERLOADED at once, and large answers dropped for it.
  // Sessions are hardly read beyond half of it.
  int64_t request_bytes_max = 128 << 20;
  // The rest is for requests.
  int64_t answer_bytes_max() const { return request_bytes_max - request_bytes_max / 8; }
  // Answers of one session that are not sent yet; beyond it the session starts no call.
  int64_t session_answer_bytes_max = 8 << 20;
  // A call whose client takes no answer for so long is cancelled.
  absl::Duration stall_timeout = absl::Seconds(30);
  // An older connection gets GOAWAY, and ends with its last call. Zero: never.
  absl::Duration connection_age_max = absl::ZeroDuration();
  // Calls of one session being worked on; beyond it the session starts no further one.
  int session_calls_max = 4096;
  // Calls that a shard works on side by side; the others wait (call_line.h).
  RequestSlotsOptions slots;
};

struct ClientServiceDeps {
  const base::Clock& clock;
  base::Executor& executor;
  Node& node;
  cql::QueryProcessor& queries;
  Logins& logins;
};

// Adds the methods of the service.
void AddClientService(ClientPort& port);

}  // namespace tholos::node
