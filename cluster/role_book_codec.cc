// The encodings of role_book.h.
#include <algorithm>
#include <utility>

#include "cluster/role_book.h"

namespace tholos::cluster {
namespace {

void PutNames(std::string* out, const std::vector<std::string>& names) {
  base::PutVarint(out, names.size());
  for (const std::string& name : names) base::PutBytes(out, name);
}

std::vector<std::string> TakeNames(base::Reader* in) {
  std::vector<std::string> names(in->Count(1));
  for (std::string& name : names) name = in->Bytes();
  return names;
}

template <typename Value, typename PutValue>
void PutByName(std::string* out, const base::PersistentMap<Value>& map, PutValue put) {
  base::PutVarint(out, map.size());
  map.ForEach([&](const std::string& name, const Value& value) {
    base::PutBytes(out, name);
    put(out, value);
  });
}

template <typename Value, typename TakeValue>
base::PersistentMap<Value> TakeByName(base::Reader* in, TakeValue take) {
  std::vector<std::pair<std::string, Value>> entries;
  for (size_t left = in->Count(2); left > 0 && in->ok(); --left) {
    std::string name(in->Bytes());
    if (!entries.empty() && entries.back().first >= name) in->Fail();
    entries.emplace_back(std::move(name), take(in));
  }
  return base::PersistentMap<Value>::OfSorted(entries);
}

uint32_t TakePermissions(base::Reader* in) { return static_cast<uint32_t>(in->Varint()); }

// A time beyond this could not be raised any more.
int64_t TakeRoleMicros(base::Reader* in) { return std::min(in->SignedVarint(), INT64_MAX / 2); }

void PutRoleOptions(std::string* out, const Role& role) {
  base::PutU8(out, (role.is_superuser.value ? 1 : 0) | (role.can_login.value ? 2 : 0));
  base::PutBytes(out, role.salted_hash.value);
  for (const int64_t micros : {role.is_superuser.micros, role.can_login.micros,
                               role.salted_hash.micros, role.login_granted})
    base::PutSignedVarint(out, micros);
  PutNames(out, role.member_of);
  PutNames(out, role.datacenters);
  base::PutBytes(out, role.service_level);
}

Role TakeRoleOptions(base::Reader* in) {
  const uint8_t flags = in->U8();
  Role role{.is_superuser = {(flags & 1) != 0}, .can_login = {(flags & 2) != 0}};
  role.salted_hash.value = in->Bytes();
  for (int64_t* micros : {&role.is_superuser.micros, &role.can_login.micros,
                          &role.salted_hash.micros, &role.login_granted})
    *micros = TakeRoleMicros(in);
  role.member_of = TakeNames(in);
  if (!std::ranges::is_sorted(role.member_of)) in->Fail();
  role.datacenters = TakeNames(in);
  role.service_level = in->Bytes();
  return role;
}

void PutServiceLevel(std::string* out, const ServiceLevel& level) {
  const bool has_timeout = level.timeout != absl::InfiniteDuration();
  base::PutSignedVarint(out, has_timeout ? absl::ToInt64Nanoseconds(level.timeout) : 0);
  base::PutU8(out, static_cast<uint8_t>(level.workload));
  base::PutFixed16(out, level.shares);
}

ServiceLevel TakeServiceLevel(base::Reader* in) {
  const int64_t nanos = in->SignedVarint();
  const ServiceLevel level{nanos > 0 ? absl::Nanoseconds(nanos) : absl::InfiniteDuration(),
                           static_cast<ServiceLevel::Workload>(in->U8()), in->Fixed16()};
  if (level.workload > ServiceLevel::Workload::kBatch || level.shares == 0 ||
      level.shares > base::WorkOwner::kSharesMax)
    in->Fail();
  return level;
}

struct EditEncoder {
  std::string* out;
  void operator()(const PutRole& put) const {
    base::PutBytes(out, put.name);
    PutRoleOptions(out, put.role);
  }
  void operator()(const DropRole& drop) const { base::PutBytes(out, drop.name); }
  void operator()(const SetGrant& grant) const {
    base::PutBytes(out, grant.role);
    base::PutBytes(out, grant.resource);
    base::PutVarint(out, grant.permissions);
  }
  void operator()(const PutLevel& put) const {
    base::PutBytes(out, put.name);
    PutServiceLevel(out, put.level);
  }
  void operator()(const DropLevel& drop) const { base::PutBytes(out, drop.name); }
  void operator()(const BeginMove& begin) const { base::PutVarint(out, begin.id); }
  void operator()(const EndMove&) const {}
};

RoleEdit TakeRoleEdit(base::Reader* in) {
  const auto name = [in] { return std::string(in->Bytes()); };
  switch (in->U8()) {
    case 0:
      return PutRole{name(), TakeRoleOptions(in)};
    case 1:
      return DropRole{name()};
    case 2:
      return SetGrant{name(), name(), TakePermissions(in)};
    case 3:
      return PutLevel{name(), TakeServiceLevel(in)};
    case 4:
      return DropLevel{name()};
    case 5:
      return BeginMove{in->Varint()};
    case 6:
      break;
    default:
      in->Fail();
  }
  return EndMove{};
}

}  // namespace

void PutRoleBook(std::string* out, const RoleBook& book) {
  base::PutVarint(out, book.epoch);
  base::PutU8(out, book.in_log ? 1 : 0);
  base::PutVarint(out, book.move);
  base::PutSignedVarint(out, book.latest_micros);
  PutByName(out, book.roles, [](std::string* to, const Role& role) {
    PutRoleOptions(to, role);
    PutByName(to, role.grants, base::PutVarint);
  });
  PutByName(out, book.levels, PutServiceLevel);
}

RoleBook TakeRoleBook(base::Reader* in) {
  const auto take_role = [](base::Reader* from) {
    Role role = TakeRoleOptions(from);
    role.grants = TakeByName<uint32_t>(from, TakePermissions);
    return role;
  };
  return {in->Varint(),
          in->U8() != 0,
          in->Varint(),
          in->SignedVarint(),
          TakeByName<Role>(in, take_role),
          TakeByName<ServiceLevel>(in, TakeServiceLevel)};
}

void PutRoleEdits(std::string* out, std::span<const RoleEdit> edits) {
  base::PutVarint(out, edits.size());
  for (const RoleEdit& edit : edits) {
    base::PutU8(out, static_cast<uint8_t>(edit.index()));
    std::visit(EditEncoder{out}, edit);
  }
}

RoleEdits TakeRoleEdits(base::Reader* in) {
  RoleEdits edits;
  for (size_t left = in->Count(1); left > 0 && in->ok(); --left) edits.push_back(TakeRoleEdit(in));
  return edits;
}

}  // namespace tholos::cluster
