// The options of COPY: those of cqlsh, and some more.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/load/row_exporter.h"
#include "cli/load/row_loader.h"
#include "cli/shell/shell_words.h"

namespace tholos::cli {

// In upper case, for completion and help; without those that do nothing here.
const std::vector<std::string>& CopyOptionNames();

// What COPY TO (FROM) does; the command says which. An option that only cqlsh needs is told of in
// `*notes`, a line for each. kInvalidArgument: "DELIMITER: expected one character, found 'ab'", an
// unknown option, a CONFIGFILE that cannot be read.
absl::StatusOr<ExportOptions> ExportOptionsOf(const CopyCommand& command,
                                              std::string* notes = nullptr);
absl::StatusOr<LoadOptions> LoadOptionsOf(const CopyCommand& command, std::string* notes = nullptr);
// The same, where a load without options is not that of COPY (LoadDefaultsOf).
absl::StatusOr<LoadOptions> LoadOptionsOf(const CopyCommand& command, LoadOptions defaults,
                                          std::string* notes);
LoadOptions LoadDefaultsOf(const CopyCommand& command);

// Whether the path names a pipe, a device or a descriptor. No file can be kept beside those.
bool IsStream(const std::string& path);
// Where bad rows go without ERRFILE. No path stands for standard input.
std::string BadFileOf(const std::optional<std::string>& path, const TableName& table);

}  // namespace tholos::cli
