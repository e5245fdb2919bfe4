// Signed requests to an S3-compatible server, by libcurl on threads of their own.
//
// The endpoint comes from the variables that the AWS tools use. Errors never contain credentials.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "backup/s3/credentials.h"
#include "backup/s3/http.h"
#include "base/async/task.h"
#include "base/mutex.h"
#include "base/real/blocking_pool.h"

namespace tholos::backup {

struct S3Request {
  std::string method = "GET";
  std::string bucket;
  std::string key;
  std::map<std::string, std::string> query = {};
  std::string_view body = {};  // The caller keeps it.
  std::string range = {};      // "bytes=0-99"
  uint64_t answer_bytes_max = 16 << 20;
};

struct S3Answer : HttpAnswer {
  ServerError error;
};

// Adds the headers that sign a request. Its other headers include "host".
void SignForAws(const Credentials& credentials, const std::string& service,
                const std::string& region, const std::string& path, const std::string& query,
                HttpRequest* request);

// Thread-safe.
class S3Client {
 public:
  S3Client();
  ~S3Client();
  S3Client(const S3Client&) = delete;
  S3Client& operator=(const S3Client&) = delete;

  // Any answer of the server is OK here. kUnavailable: there was none. kCancelled: `stop` was set.
  base::Task<absl::StatusOr<S3Answer>> Send(S3Request request, const std::atomic<bool>& stop);

 private:
  absl::StatusOr<S3Answer> Perform(const S3Request& request, const std::atomic<bool>& stop);

  CredentialSource credentials_;
  base::BlockingPool threads_;
  base::Mutex mutex_;
  std::vector<void*> idle_ ABSL_GUARDED_BY(mutex_);  // libcurl handles, with their connections
  std::map<std::string, std::string> regions_ ABSL_GUARDED_BY(mutex_);  // that buckets have named
};

}  // namespace tholos::backup
