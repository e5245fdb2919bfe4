// File descriptors: the process's limit, and the share of it that clients may take.
//
// A node without free descriptors can neither flush a memtable nor reach its peers. Clients therefore
// never get the last quarter. The kernel always returns the lowest free number, so the number of a
// new connection shows how many descriptors are in use, and no port has to count them.
#pragma once

#include <cstddef>

namespace tholos::node {

// Raises the soft limit to the hard one. Containers often start with a soft limit of 1,024.
void RaiseDescriptorLimit();

inline constexpr int kClientReserveParts = 4;

// Open SSTables get half of what clients leave.
size_t DescriptorsForSSTables();

// Returns true if a client connection with this descriptor must be closed. Thread-safe.
bool IsReservedDescriptor(int fd);

}  // namespace tholos::node
