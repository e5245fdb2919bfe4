#include "node/descriptors.h"

#include <sys/resource.h>

#include "rpc/grpc_address.h"

namespace tholos::node {

void RaiseDescriptorLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  (void)setrlimit(RLIMIT_NOFILE, &limit);
}

bool IsReservedDescriptor(int fd) { return rpc::IsAmongLastDescriptors(fd, kClientReserveParts); }

}  // namespace tholos::node
