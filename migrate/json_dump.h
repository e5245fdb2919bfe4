// An SSTable of Cassandra or ScyllaDB as JSON lines. Keys and values are strings, as in a CSV file.
//
//   {"version":"nb","partitioner":"Murmur3Partitioner","columns":[...],...}      the first line
//   {"partition":["eu","1"],"offset":0,"deleted":{...}}                          then each partition,
//   {"static":[],"cells":[...]}                                                  its static row,
//   {"row":["mon","1"],"timestamp":9,"cells":[{"column":"note","value":"n"}]}    its rows
//   {"range":{"after":["sat"]},"deleted":{...}}                                  and range tombstones:
//                                                                                from here on; null: none
#pragma once

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "base/async/task.h"
#include "base/file_system.h"

namespace tholos::migrate {

// Ends at the first error (sstable_reader.h). A value that is invalid for its type is hexadecimal.
base::Task<absl::Status> DumpJson(base::FileSystem& fs, std::string data_path,
                                  std::function<void(const std::string&)> line);

}  // namespace tholos::migrate
