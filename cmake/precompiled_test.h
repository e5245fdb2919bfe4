// As precompiled_cluster.h, for programs of GoogleTest.
#pragma once

#include "cmake/precompiled_cluster.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
