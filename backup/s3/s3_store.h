// A store in a bucket of S3 or of a compatible server.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "backup/s3/client.h"
#include "backup/store.h"

namespace tholos::backup {

// `location` has passed CheckLocation. The client and `stop` outlive the store.
std::unique_ptr<Store> MakeS3Store(S3Client& client, const std::string& location,
                                   const std::atomic<bool>& stop);

}  // namespace tholos::backup
