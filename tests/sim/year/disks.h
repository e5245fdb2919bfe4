// What happens to a node's files from outside. Everything but CopyDirectory needs a stopped process.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "base/random.h"
#include "base/sim/disk_image.h"

namespace tholos::sim::year {

// File contents by path; a directory has none.
using DirectoryCopy = std::map<std::string, std::optional<std::string>>;

// Copies all at one instant, as the snapshot of a virtual machine does.
DirectoryCopy CopyDirectory(const base::sim::DiskImage& disk, const std::string& directory);
// Makes `copy` the durable content of the directory. An empty copy empties it.
void ReplaceDirectory(base::sim::DiskImage& disk, const std::string& directory,
                      const DirectoryCopy& copy);
// Zeroes each segment of the commit log from a random sector on.
void CutCommitLog(base::sim::DiskImage& disk, const std::string& data_directory,
                  base::RandomStream& random);
// Removes all segments, as the manual advises when a damaged one stops the start.
void RemoveCommitLog(base::sim::DiskImage& disk, const std::string& data_directory);
// Changes one byte in some SSTables of the keyspace, or removes them. Returns their names.
std::string DamageSSTables(base::sim::DiskImage& disk, const std::string& data_directory,
                           const std::string& keyspace, base::RandomStream& random);

}  // namespace tholos::sim::year
