// For the front ends and the tool.
#pragma once

#include "cmake/precompiled_cluster.h"
#include "cmake/precompiled_grpc.h"

#include <filesystem>

#include "proto/tholos/v1/admin.grpc.pb.h"
#include "proto/tholos/v1/tholos.grpc.pb.h"
