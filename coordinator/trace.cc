#include "coordinator/trace.h"
#include "base/checksum.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace tholos::coordinator {

base::Uuid WithTraceOwner(base::Uuid session, uint64_t owner) {
  constexpr size_t kKeptBytes = 11;
  uint64_t hash = base::Checksum64(session.AsBytes().substr(0, kKeptBytes), owner);
  for (size_t i = kKeptBytes; i < session.bytes.size(); ++i, hash >>= 8)
    session.bytes[i] = static_cast<uint8_t>(hash);
  return session;
}

Trace::Trace(base::Uuid session, TraceRequest request, base::Endpoint self,
             const base::Clock& clock)
    : session_(session),
      request_(std::move(request)),
      self_(std::move(self)),
      clock_(clock),
      started_(clock.Now()),
      started_wall_micros_(clock.WallMicros()) {}

int64_t Trace::elapsed_micros() const { return absl::ToInt64Microseconds(clock_.Now() - started_); }

void Trace::Add(std::string activity) {
  Keep({self_,
        clock_.WallMicros(),
        {elapsed_micros(), replica::BoundedActivity(std::move(activity))}});
}

void Trace::AddOf(const base::Endpoint& replica, std::vector<replica::TraceStep> steps) {
  const int64_t last = steps.empty() ? 0 : steps.back().elapsed_micros;
  const int64_t now = clock_.WallMicros() - 1;  // before the step that it came
  for (replica::TraceStep& step : steps) {
    const int64_t before_answer = last - step.elapsed_micros;
    Keep({replica, now - before_answer, std::move(step)});
  }
}

void Trace::AddRelayed(std::vector<TraceEvent> events) {
  const int64_t now = clock_.WallMicros() - 1;
  for (TraceEvent& event : events) {
    event.wall_micros += now;
    Keep(std::move(event));
  }
}

std::vector<TraceEvent> Trace::TakeForRelay() {
  std::vector<TraceEvent> events = Finish([](TraceEvent) {});
  int64_t last = std::numeric_limits<int64_t>::min();
  for (const TraceEvent& event : events) last = std::max(last, event.wall_micros);
  for (TraceEvent& event : events) event.wall_micros -= last;
  return events;
}

std::vector<TraceEvent> Trace::Finish(std::function<void(TraceEvent)> late) {
  late_ = std::move(late);
  return std::exchange(events_, {});
}

void Trace::Keep(TraceEvent event) {
  if (count_++ >= kEventsMax) return;
  if (late_ != nullptr) {
    late_(std::move(event));
  } else {
    events_.push_back(std::move(event));
  }
}

}  // namespace tholos::coordinator
