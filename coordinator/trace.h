// Trace: what happened to one request, step by step, on every node that worked on it.
//
// The coordinating node makes one (Coordinator::BeginTrace), hands it down in RequestOptions, and
// stores it at the end (EndTrace): a row of system_traces.sessions, and one of system_traces.events
// for each step, for 24 hours. A replica notes its steps while it works on a traced request and
// sends them with its answer (replica/steps.h), so tracing needs nothing of it but its answer. Steps
// of answers that come after the end are stored when they come.
//
// Times are microseconds since the request began on the node that took the step. Clocks of two
// nodes are not compared: a replica's steps are placed before the moment when its answer came.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/endpoint.h"
#include "base/uuid.h"
#include "replica/steps.h"

namespace tholos::coordinator {

// What a session row says of the request.
struct TraceRequest {
  std::string request;                            // "Execute CQL3 query"
  std::string client;                             // address; empty if not known
  std::map<std::string, std::string> parameters;  // "query" -> its text, ...
  uint64_t owner = 0;                             // stands for the role
};

// Sets the last 40 bits of a session id to a hash of the others and the owner. Both tables have the id as their key, so the owner
// of a row can be checked without another read.
base::Uuid WithTraceOwner(base::Uuid session, uint64_t owner);

struct TraceEvent {
  base::Endpoint source;
  int64_t wall_micros = 0;  // on the coordinating node's clock
  replica::TraceStep step;
};

// Confined to the shard that coordinates.
class Trace {
 public:
  static constexpr size_t kEventsMax = replica::StepNotes::kStepsMax;  // further ones are dropped
  static constexpr size_t kActivityBytesMax = replica::TraceStep::kActivityBytesMax;

  Trace(base::Uuid session, TraceRequest request, base::Endpoint self, const base::Clock& clock);

  // A step of this node.
  void Add(std::string activity);
  // Steps of a replica, whose answer is here now.
  void AddOf(const base::Endpoint& replica, std::vector<replica::TraceStep> steps);
  // Steps that a relay noted and collected: TakeForRelay's, which are here now.
  void AddRelayed(std::vector<TraceEvent> events);
  // The events so far, for another node's AddRelayed: wall_micros are at most zero, the time until
  // the last of them. Nothing is noted from now on.
  std::vector<TraceEvent> TakeForRelay();

  const base::Uuid& session() const { return session_; }
  const TraceRequest& request() const { return request_; }
  int64_t started_wall_micros() const { return started_wall_micros_; }
  int64_t elapsed_micros() const;

  // The events so far. Later ones go to `late` one by one.
  std::vector<TraceEvent> Finish(std::function<void(TraceEvent)> late);
  bool finished() const { return late_ != nullptr; }

 private:
  void Keep(TraceEvent event);

  const base::Uuid session_;
  const TraceRequest request_;
  const base::Endpoint self_;
  const base::Clock& clock_;
  const base::MonotonicTime started_;
  const int64_t started_wall_micros_;
  size_t count_ = 0;
  std::vector<TraceEvent> events_;
  std::function<void(TraceEvent)> late_;
};

}  // namespace tholos::coordinator
