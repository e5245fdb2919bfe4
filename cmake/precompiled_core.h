// As precompiled.h, and those of our headers that most sources above data/ include. A change in one of them rebuilds
// these sources anyway. None may include base/seeded_bugs.h, whose meaning depends on the target.
#pragma once

#include "cmake/precompiled.h"

#include "base/async/event.h"
#include "base/async/scope.h"
#include "base/async/semaphore.h"
#include "base/async/task.h"
#include "base/checksum.h"
#include "base/clock.h"
#include "base/endpoint.h"
#include "base/errors.h"
#include "base/executor.h"
#include "base/file_system.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/mutex.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/codec.h"
#include "data/partition.h"
#include "data/read.h"
#include "data/schema/schema.h"
