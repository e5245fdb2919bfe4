// An Abseil that was built with NDEBUG, such as conda-forge's, lacks this function, which its header calls in code without NDEBUG.
// With NDEBUG the header defines it in the same way. cmake/dependencies.cmake adds this file only for such an Abseil.
#include "absl/synchronization/mutex.h"

#ifdef THOLOS_ABSEIL_LACKS_DTOR
void absl::Mutex::Dtor() {}
#endif
