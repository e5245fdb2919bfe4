// What a node demands of its clients. The metadata records it for each member, and a node that would demand less does not start.
#pragma once

#include <cstdint>
#include <string_view>

namespace tholos::cluster {

// Each includes the one before it. The number is in the log.
enum class Access : uint8_t { kOpen = 0, kPasswords = 1, kPermissions = 2 };

inline std::string_view AccessName(Access access) {
  return access == Access::kOpen        ? "nothing"
         : access == Access::kPasswords ? "logins"
                                        : "logins and permissions";
}

}  // namespace tholos::cluster
