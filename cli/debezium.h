// A change in Debezium's envelope (docs/guides/watch.md).
#pragma once

#include <string>

#include "client/watch.h"

namespace tholos::cli {

// One line of JSON, without its newline. Values look as in SELECT JSON.
std::string ToDebezium(const client::ChangeBatch& batch, const client::Change& change,
                       int64_t now_millis);

}  // namespace tholos::cli
