// The console's files, which embed.cmake compiles into the server.
#pragma once

#include <optional>
#include <string_view>

namespace tholos::console {

std::optional<std::string_view> FindFile(std::string_view name);

}  // namespace tholos::console
