// For the front ends and the tool.
#pragma once

#include "cmake/precompiled_engine.h"
#include "cmake/precompiled_grpc.h"

#include <condition_variable>
#include <filesystem>

#include "cql/query_processor.h"
#include "proto/tholos/v1/admin.grpc.pb.h"
#include "proto/tholos/v1/tholos.grpc.pb.h"
