// The version of the programs. Only they link its definition (cmake/release.cmake).
#pragma once

namespace tholos::base {

// Returns a text such as "0.4.0+1a2b3c4". The commit is missing if the build did not know it.
const char* Release();

}  // namespace tholos::base
