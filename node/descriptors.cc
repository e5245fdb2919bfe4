#include "node/descriptors.h"

#include <sys/resource.h>
#include <algorithm>

#include "rpc/grpc_address.h"

namespace tholos::node {

void RaiseDescriptorLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  (void)setrlimit(RLIMIT_NOFILE, &limit);
}

bool IsReservedDescriptor(int fd) { return rpc::IsAmongLastDescriptors(fd, kClientReserveParts); }

size_t DescriptorsForSSTables() {
  constexpr size_t kLeast = 16;
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return kLeast;
  return std::max<size_t>(kLeast, limit.rlim_cur / kClientReserveParts / 2);
}

}  // namespace tholos::node
