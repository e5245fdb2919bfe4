// Simulations vary the timers of background jobs (job_runner.h): a real pause can have any length.
#pragma once

#include <functional>
#include <string_view>

namespace tholos::base {

// If set, it is called as a job starts, on the job's loop. The period is multiplied by its result.
inline std::function<double(std::string_view job)> job_pace;

}  // namespace tholos::base
