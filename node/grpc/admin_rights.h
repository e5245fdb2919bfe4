// Who may make each call of tholos.v1.Admin. No call that a built-in role may make returns rows or hashes, or puts them where that role
// could read them.
#pragma once

#include <optional>
#include <string_view>

#include "cql/auth/needs.h"

namespace google::protobuf {
class Message;
}

namespace tholos::node {

// `backup_location` is that of the backup schedule. Nothing: the call has no rule, and is for superusers.
std::optional<cql::auth::Needs> NeedsOfCall(const google::protobuf::Message& request,
                                            std::string_view backup_location);

}  // namespace tholos::node
