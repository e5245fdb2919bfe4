// For the sources that parse command lines.
#pragma once

#include "cmake/precompiled_server.h"

#include <CLI/CLI.hpp>
