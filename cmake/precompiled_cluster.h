// As precompiled_core.h, for the modules that know the ring.
#pragma once

#include "cmake/precompiled_core.h"

#include "data/row_state.h"
#include "ring/cluster_state.h"
#include "rpc/transport.h"
