// Resolver: the part of the network interface that turns host names into addresses.
//
// The real one asks DNS (dns.h). Simulations give nodes a table.
#pragma once

#include <string>
#include <vector>

#include "base/async/task.h"
#include "base/time.h"

namespace tholos::rpc {

// Usable from every loop.
class Resolver {
 public:
  virtual ~Resolver() = default;
  // Returns the addresses of `name`, written as hosts of an Endpoint. There are none if the name is
  // unknown, or if no response came by the deadline.
  virtual base::Task<std::vector<std::string>> Resolve(std::string name,
                                                       base::Deadline deadline) = 0;
};

}  // namespace tholos::rpc
