#include "base/check.h"

#include <cstdio>
#include <cstdlib>

namespace tholos::base {

CheckFailure::CheckFailure(const char* file, int line, const char* condition) noexcept
    : message_(new std::ostringstream) {
  *message_ << file << ':' << line << ": check failed: " << condition << ' ';
}

CheckFailure::~CheckFailure() {
  std::string text = message_->str();
  text += '\n';
  std::fwrite(text.data(), 1, text.size(), stderr);
  std::fflush(stderr);
  std::abort();
}

}  // namespace tholos::base
