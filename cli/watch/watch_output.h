// WatchOutput: the lines of `tholos watch`, and its cursor file. That file has the cursor in base64, and may have these lines:
//
//   output LENGTH CHECKSUM NAME   The cursor covers LENGTH bytes of the file NAME. CHECKSUM is that of their last 4 KiB and the format.
//   blank                         No line was ever printed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tholos::cli {

// Every error ends the program with a message.
class WatchOutput {
 public:
  struct Options {
    std::string cursor_file;  // empty: none
    std::string file;         // empty: the standard output
    bool strict = false;      // --format debezium
  };
  // Cuts the output file back to what the cursor covers.
  explicit WatchOutput(Options options);
  WatchOutput(const WatchOutput&) = delete;
  WatchOutput& operator=(const WatchOutput&) = delete;
  ~WatchOutput();

  const std::string& cursor() const { return cursor_; }
  bool is_blank() const { return blank_; }
  void Print(std::string_view lines);
  // `cursor` covers all lines so far.
  void Advance(std::string cursor);
  // Makes the lines durable, and then the latest cursor.
  void Store();

 private:
  struct Recorded {
    int64_t length = 0;
    uint64_t checksum = 0;
    std::string name;
  };
  std::optional<Recorded> ReadCursorFile();
  void Open(const std::optional<Recorded>& recorded);
  void CutEarlierFile(const Recorded& recorded) const;
  // Nothing if the file is shorter.
  std::optional<uint64_t> ChecksumBefore(int descriptor, int64_t length) const;

  const Options options_;
  const std::string name_;  // of the file, escaped and relative to the directory of the cursor file
  int descriptor_;
  std::string cursor_;
  bool blank_ = true;
  bool stored_ = true;
  bool is_new_file_ = false;
  int64_t written_ = 0;
  int64_t covered_ = 0;
};

}  // namespace tholos::cli
