// The encodings of metadata and of the log's entries (docs/internals/format-metadata-log.md).
#include <limits>
#include <utility>

#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/uuid_coding.h"
#include "cluster/intent_codec.h"
#include "cluster/metadata.h"
#include "cluster/stop_lease_codec.h"
#include "cluster/token_coding.h"
#include "data/schema/type_history.h"

namespace tholos::cluster {
namespace {

constexpr uint8_t kValueVersion = 1;
constexpr uint8_t kEntryVersion = 1;
constexpr size_t kMemberBytesMin = base::kUuidBytes + 10;

// The number is in the log: never reuse one.
enum class ChangeKind : uint8_t {
  kFound = 1,
  kJoin = 2,
  kReturn = 3,
  kChangeSchema = 4,
  kAddSchema = 5,
  kLeave = 6,  // from here on since format level 2
  kReceived = 7,
  kSettle = 8,
  kCancelRingChange = 9,
  kJoinInTurn = 10,  // from here on since format level 3
  kLeaveInTurn = 11,
  kAdmit = 12,
  kWithdraw = 13,
  kMove = 14,  // from here on since format level 5
  kRebuild = 15,
  kPreempt = 16,  // from here on since format level 6
  kExcuse = 17,
  kSetBackups = 18,     // since format level 8
  kStoreSettings = 19,  // from here on since format level 13
  kSetWeight = 20,
  kGiveWay = 21,
  kRemoveUnattended = 22,
  kChangeRoles = 23,  // from here on since format level 14
  kSetAccess = 24,
  kSetMasterKey = 25,
  kSetStopLease = 26,
};

void PutEndpoint(std::string* out, const base::Endpoint& endpoint) {
  base::PutBytes(out, endpoint.host);
  base::PutFixed16(out, static_cast<uint16_t>(endpoint.port));
}

base::Endpoint TakeEndpoint(base::Reader* in) {
  base::Endpoint endpoint;
  endpoint.host = in->Bytes();
  endpoint.port = in->Fixed16();
  return endpoint;
}

}  // namespace

void PutMember(std::string* out, const Member& member) {
  const ring::NodeInfo& node = member.node;
  base::PutUuid(out, node.id);
  PutEndpoint(out, node.internode);
  PutEndpoint(out, node.client);
  PutEndpoint(out, node.native);
  base::PutBytes(out, node.datacenter);
  base::PutBytes(out, node.rack);
  base::PutU8(out, static_cast<uint8_t>(node.status));
  PutTokens(out, node.tokens);
  base::PutBytes(out, member.release);
  base::PutVarint(out, member.format_level);
}

Member TakeMember(base::Reader* in) {
  Member member;
  ring::NodeInfo& node = member.node;
  node.id = base::TakeUuid(in);
  node.internode = TakeEndpoint(in);
  node.client = TakeEndpoint(in);
  node.native = TakeEndpoint(in);
  node.datacenter = in->Bytes();
  node.rack = in->Bytes();
  const uint8_t status = in->U8();
  if (status < static_cast<uint8_t>(ring::NodeStatus::kJoining) ||
      status > static_cast<uint8_t>(ring::NodeStatus::kLeaving)) {
    in->Fail();
  }
  node.status = static_cast<ring::NodeStatus>(status);
  node.tokens = TakeTokens(in);
  member.release = in->Bytes();
  const uint64_t level = in->Varint();
  if (level > std::numeric_limits<uint32_t>::max()) in->Fail();
  member.format_level = static_cast<uint32_t>(level);
  return member;
}

namespace {

template <typename Members>
void PutMembers(std::string* out, const Members& members) {
  base::PutVarint(out, members.size());
  for (const Member& member : members) PutMember(out, member);
}

std::vector<Member> TakeMembers(base::Reader* in) {
  std::vector<Member> members;
  const size_t count = in->Count(kMemberBytesMin);
  for (size_t i = 0; i < count && in->ok(); ++i) members.push_back(TakeMember(in));
  return members;
}

// A schema has a magic word and a checksum of its own.
data::Schema TakeSchema(base::Reader* in, absl::Status* status) {
  auto schema = data::Schema::Decode(in->Bytes());
  if (schema.ok()) return *std::move(schema);
  if (status->ok()) *status = schema.status();
  return data::Schema();
}

void PutText(std::string* out, const std::map<std::string, std::string>& values) {
  base::PutVarint(out, values.size());
  for (const auto& [name, value] : values) {
    base::PutBytes(out, name);
    base::PutBytes(out, value);
  }
}

std::map<std::string, std::string> TakeText(base::Reader* in) {
  std::map<std::string, std::string> values;
  for (size_t left = in->Count(2); left > 0 && in->ok(); --left) {
    std::string name(in->Bytes());
    values.emplace(std::move(name), in->Bytes());
  }
  return values;
}

void PutIds(std::string* out, const std::set<ring::NodeId>& nodes) {
  base::PutVarint(out, nodes.size());
  for (const ring::NodeId& node : nodes) base::PutUuid(out, node);
}

std::set<ring::NodeId> TakeIds(base::Reader* in) {
  std::set<ring::NodeId> nodes;
  for (size_t left = in->Count(base::kUuidBytes); left > 0 && in->ok(); --left)
    nodes.insert(base::TakeUuid(in));
  return nodes;
}

void PutTokensByNode(std::string* out, const ring::TokensByNode& nodes) {
  base::PutVarint(out, nodes.size());
  for (const auto& [id, tokens] : nodes) {
    base::PutUuid(out, id);
    PutTokens(out, tokens);
  }
}

ring::TokensByNode TakeTokensByNode(base::Reader* in) {
  ring::TokensByNode nodes;
  for (size_t left = in->Count(base::kUuidBytes + 1); left > 0 && in->ok(); --left) {
    const ring::NodeId id = base::TakeUuid(in);
    nodes[id] = TakeTokens(in);
  }
  return nodes;
}

void PutRebuildOf(std::string* out, const ring::NodeId& node, const ring::Refetch& what) {
  base::PutUuid(out, node);
  base::PutBytes(out, what.datacenter);
  base::PutBytes(out, what.keyspace);
}

Rebuild TakeRebuild(base::Reader* in) {
  Rebuild rebuild{.node = base::TakeUuid(in)};
  rebuild.what.datacenter = in->Bytes();
  rebuild.what.keyspace = in->Bytes();
  return rebuild;
}

void PutRingChange(std::string* out, const RingChange& change) {
  base::PutVarint(out, change.began);
  base::PutBytes(out, change.what);
  const bool replanned = change.plan != change.began;
  base::PutU8(out, (change.forced ? 1 : 0) | (change.switched ? 2 : 0) | (change.dead ? 4 : 0) |
                       (replanned ? 8 : 0) | (change.narrowed ? 16 : 0) |
                       (change.tokens_after.empty() ? 0 : 32) | (change.evens_out ? 64 : 0) |
                       (change.rebuilds.empty() ? 0 : 128));
  PutIds(out, change.received);
  base::PutVarint(out, change.replication_before.size());
  for (const auto& [keyspace, replication] : change.replication_before) {
    base::PutBytes(out, keyspace);
    PutText(out, replication);
  }
  if (replanned) base::PutVarint(out, change.plan);
  if (!change.tokens_after.empty()) PutTokensByNode(out, change.tokens_after);
  if (change.rebuilds.empty()) return;
  base::PutVarint(out, change.rebuilds.size());
  for (const auto& [id, what] : change.rebuilds) PutRebuildOf(out, id, what);
}

RingChange TakeRingChange(base::Reader* in) {
  RingChange change{.began = in->Varint()};
  change.what = in->Bytes();
  const uint8_t flags = in->U8();
  change.forced = (flags & 1) != 0;
  change.switched = (flags & 2) != 0;
  change.dead = (flags & 4) != 0;
  change.narrowed = (flags & 16) != 0;
  change.evens_out = (flags & 64) != 0;
  change.received = TakeIds(in);
  for (size_t left = in->Count(2); left > 0 && in->ok(); --left) {
    std::string keyspace(in->Bytes());
    change.replication_before.emplace(std::move(keyspace), TakeText(in));
  }
  change.plan = (flags & 8) != 0 ? in->Varint() : change.began;
  if ((flags & 32) != 0) change.tokens_after = TakeTokensByNode(in);
  if ((flags & 128) == 0) return change;
  for (size_t left = in->Count(base::kUuidBytes + 2); left > 0 && in->ok(); --left) {
    Rebuild rebuild = TakeRebuild(in);
    change.rebuilds[rebuild.node] = std::move(rebuild.what);
  }
  return change;
}

void PutTurns(std::string* out, const std::map<ring::NodeId, Turn>& turns) {
  base::PutVarint(out, turns.size());
  for (const auto& [id, turn] : turns) {
    base::PutUuid(out, id);
    base::PutU8(out, (turn.forced ? 1 : 0) | (turn.dead ? 2 : 0) | (turn.replaces ? 4 : 0) |
                         (turn.deferred ? 8 : 0));
    if (turn.replaces.has_value()) base::PutUuid(out, *turn.replaces);
  }
}

std::map<ring::NodeId, Turn> TakeTurns(base::Reader* in) {
  std::map<ring::NodeId, Turn> turns;
  for (size_t left = in->Count(base::kUuidBytes + 1); left > 0 && in->ok(); --left) {
    Turn& turn = turns[base::TakeUuid(in)];
    const uint8_t flags = in->U8();
    turn.forced = (flags & 1) != 0;
    turn.dead = (flags & 2) != 0;
    turn.deferred = (flags & 8) != 0;
    if ((flags & 4) != 0) turn.replaces = base::TakeUuid(in);
  }
  return turns;
}

void PutAcquisitions(std::string* out, const Acquisitions& acquisitions) {
  base::PutVarint(out, acquisitions.size());
  for (const auto& [key, list] : acquisitions) {
    base::PutUuid(out, key.first);
    base::PutBytes(out, key.second);
    base::PutVarint(out, list.size());
    for (const Acquisition& each : list) {
      base::PutFixed64(out, static_cast<uint64_t>(each.tokens.first));
      base::PutFixed64(out, static_cast<uint64_t>(each.tokens.last));
      base::PutVarint(out, each.epoch);
    }
  }
}

Acquisitions TakeAcquisitions(base::Reader* in) {
  Acquisitions acquisitions;
  for (size_t lists = in->Count(base::kUuidBytes + 2); lists > 0 && in->ok(); --lists) {
    const ring::NodeId node = base::TakeUuid(in);
    std::vector<Acquisition>& list = acquisitions[{node, std::string(in->Bytes())}];
    for (size_t left = in->Count(17); left > 0 && in->ok(); --left) {
      Acquisition& each = list.emplace_back();
      each.tokens.first = static_cast<data::Token>(in->Fixed64());
      each.tokens.last = static_cast<data::Token>(in->Fixed64());
      each.epoch = in->Varint();
      if (each.tokens.first > each.tokens.last) in->Fail();
    }
  }
  return acquisitions;
}

void PutRecovery(std::string* out, const Metadata& value) {
  PutAcquisitions(out, *value.acquisitions);
  PutIds(out, value.ring_change.value_or(RingChange()).declared_dead);
  base::PutVarint(out, value.unstreamed.size());
  for (const auto& [node, keyspace] : value.unstreamed) {
    base::PutUuid(out, node);
    base::PutBytes(out, keyspace);
  }
}

void TakeRecovery(base::Reader* in, Metadata* value) {
  value->acquisitions = std::make_shared<const Acquisitions>(TakeAcquisitions(in));
  std::set<ring::NodeId> declared_dead = TakeIds(in);
  if (value->ring_change.has_value()) value->ring_change->declared_dead = std::move(declared_dead);
  for (size_t left = in->Count(base::kUuidBytes + 1); left > 0 && in->ok(); --left) {
    const ring::NodeId node = base::TakeUuid(in);
    value->unstreamed.emplace(node, in->Bytes());
  }
}

Access TakeAccess(base::Reader* in) {
  const auto access = static_cast<Access>(in->U8());
  if (access > Access::kPermissions) in->Fail();
  return access;
}

void PutRolesAndAccess(std::string* out, const Metadata& value) {
  base::PutVarint(out, value.access.size());
  for (const auto& [id, access] : value.access) {
    base::PutUuid(out, id);
    base::PutU8(out, static_cast<uint8_t>(access));
  }
  PutRoleBook(out, *value.roles);
}

void TakeRolesAndAccess(base::Reader* in, Metadata* value) {
  for (size_t left = in->Count(base::kUuidBytes + 1); left > 0 && in->ok(); --left) {
    const ring::NodeId id = base::TakeUuid(in);
    value->access[id] = TakeAccess(in);
  }
  value->roles = std::make_shared<const RoleBook>(TakeRoleBook(in));
}

void PutMasterKeys(std::string* out, const Metadata& value) {
  base::PutSignedVarint(out, value.encrypted_micros);
  base::PutVarint(out, value.master_keys.size());
  for (const uint64_t key : value.master_keys) base::PutFixed64(out, key);
}

void TakeMasterKeys(base::Reader* in, Metadata* value) {
  value->encrypted_micros = in->SignedVarint();
  value->master_keys.resize(in->Count(8));
  for (uint64_t& key : value->master_keys) key = in->Fixed64();
}

struct Encoder {
  std::string* out;
  void Begin(ChangeKind kind) const { base::PutU8(out, static_cast<uint8_t>(kind)); }
  void operator()(const Found& found) const {
    Begin(ChangeKind::kFound);
    base::PutBytes(out, found.cluster_name);
    PutMembers(out, found.members);
    base::PutBytes(out, found.schema.Encode());
  }
  void operator()(const Join& join) const {
    Begin(join.in_turn ? ChangeKind::kJoinInTurn : ChangeKind::kJoin);
    PutMember(out, join.member);
    base::PutVarint(out, join.members_epoch);
    if (!join.replaces.has_value()) return;
    base::PutUuid(out, *join.replaces);
    base::PutU8(out, join.forced ? 1 : 0);
  }
  void operator()(const Return& back) const {
    Begin(ChangeKind::kReturn);
    PutMember(out, back.member);
  }
  void operator()(const ChangeSchema& change) const {
    Begin(ChangeKind::kChangeSchema);
    base::PutBytes(out, change.changes.Encode());
    base::PutVarint(out, change.schema_epoch);
    if (!change.grants.empty()) PutRoleEdits(out, change.grants);
  }
  void operator()(const AddSchema& add) const {
    Begin(ChangeKind::kAddSchema);
    base::PutBytes(out, add.schema.Encode());
  }
  void operator()(const Leave& leave) const {
    Begin(leave.in_turn ? ChangeKind::kLeaveInTurn : ChangeKind::kLeave);
    base::PutUuid(out, leave.node);
    base::PutU8(out, (leave.forced ? 1 : 0) | (leave.dead ? 2 : 0));
  }
  void operator()(const Received& received) const {
    Begin(ChangeKind::kReceived);
    base::PutVarint(out, received.plan);
    base::PutUuid(out, received.node);
  }
  void operator()(const Settle& settle) const {
    Begin(ChangeKind::kSettle);
    base::PutVarint(out, settle.plan);
  }
  void operator()(const CancelRingChange& cancel) const {
    Begin(ChangeKind::kCancelRingChange);
    base::PutVarint(out, cancel.plan);
  }
  void operator()(const Admit& admit) const {
    Begin(ChangeKind::kAdmit);
    base::PutVarint(out, admit.members_epoch);
    PutTokensByNode(out, admit.nodes);
  }
  void operator()(const Withdraw& withdraw) const {
    Begin(ChangeKind::kWithdraw);
    base::PutVarint(out, withdraw.plan);
    base::PutUuid(out, withdraw.node);
    base::PutU8(out, withdraw.returns ? 1 : 0);
  }
  void operator()(const Move& move) const {
    Begin(ChangeKind::kMove);
    base::PutVarint(out, move.members_epoch);
    PutTokensByNode(out, move.tokens);
    base::PutU8(out, move.evens_out ? 1 : 0);
    if (!move.weights.empty()) PutWeights(out, move.weights);
  }
  void operator()(const Rebuild& rebuild) const {
    Begin(ChangeKind::kRebuild);
    PutRebuildOf(out, rebuild.node, rebuild.what);
  }
  void operator()(const Preempt& preempt) const {
    Begin(ChangeKind::kPreempt);
    base::PutVarint(out, preempt.members_epoch);
    PutIds(out, preempt.nodes);
  }
  void operator()(const Excuse& excuse) const {
    Begin(ChangeKind::kExcuse);
    base::PutVarint(out, excuse.plan);
    base::PutUuid(out, excuse.node);
  }
  void operator()(const SetBackups& set) const {
    Begin(ChangeKind::kSetBackups);
    base::PutBytes(out, set.seen);
    base::PutBytes(out, set.next);
  }
  void operator()(const StoreSettings& store) const {
    Begin(ChangeKind::kStoreSettings);
    PutSettingsEntry(out, store);
  }
  void operator()(const SetWeight& set) const {
    Begin(ChangeKind::kSetWeight);
    base::PutVarint(out, set.members_epoch);
    base::PutUuid(out, set.node);
    base::PutFixed32(out, set.thousandths);
    base::PutU8(out, set.is_configured ? 1 : 0);
  }
  void operator()(const GiveWay& way) const {
    Begin(ChangeKind::kGiveWay);
    base::PutVarint(out, way.plan);
    PutIds(out, way.joining);
  }
  void operator()(const RemoveUnattended& remove) const {
    Begin(ChangeKind::kRemoveUnattended);
    base::PutVarint(out, remove.members_epoch);
    base::PutUuid(out, remove.node);
  }
  void operator()(const ChangeRoles& change) const {
    Begin(ChangeKind::kChangeRoles);
    base::PutVarint(out, change.roles_epoch);
    base::PutVarint(out, change.schema_epoch);
    PutRoleEdits(out, change.edits);
  }
  void operator()(const SetAccess& set) const {
    Begin(ChangeKind::kSetAccess);
    base::PutU8(out, static_cast<uint8_t>(set.access));
    if (set.node.has_value()) base::PutUuid(out, *set.node);
  }
  void operator()(const SetMasterKey& set) const {
    Begin(ChangeKind::kSetMasterKey);
    base::PutSignedVarint(out, set.micros);
    base::PutVarint(out, set.key.has_value() ? 1 : 0);
    if (set.key.has_value()) base::PutFixed64(out, *set.key);
  }
  void operator()(const SetStopLease& set) const {
    Begin(ChangeKind::kSetStopLease);
    PutStopLease(out, set.lease);
  }
};

Change TakeChange(ChangeKind kind, base::Reader* in, absl::Status* status) {
  switch (kind) {
    case ChangeKind::kFound: {
      Found found;
      found.cluster_name = in->Bytes();
      found.members = TakeMembers(in);
      found.schema = TakeSchema(in, status);
      return found;
    }
    case ChangeKind::kJoin:
    case ChangeKind::kJoinInTurn: {
      Join join{.in_turn = kind == ChangeKind::kJoinInTurn};
      join.member = TakeMember(in);
      join.members_epoch = in->Varint();
      if (!in->ok() || in->AtEnd()) return join;
      join.replaces = base::TakeUuid(in);
      join.forced = in->U8() != 0;
      return join;
    }
    case ChangeKind::kReturn:
      return Return{TakeMember(in)};
    case ChangeKind::kChangeSchema: {
      ChangeSchema change;
      change.changes = TakeSchema(in, status);
      change.schema_epoch = in->Varint();
      if (in->ok() && !in->AtEnd()) change.grants = TakeRoleEdits(in);
      return change;
    }
    case ChangeKind::kAddSchema:
      return AddSchema{TakeSchema(in, status)};
    case ChangeKind::kLeave:
    case ChangeKind::kLeaveInTurn: {
      Leave leave{.node = base::TakeUuid(in), .in_turn = kind == ChangeKind::kLeaveInTurn};
      const uint8_t flags = in->U8();
      leave.forced = (flags & 1) != 0;
      leave.dead = (flags & 2) != 0;
      return leave;
    }
    case ChangeKind::kReceived: {
      Received received{.plan = in->Varint()};
      received.node = base::TakeUuid(in);
      return received;
    }
    case ChangeKind::kSettle:
      return Settle{in->Varint()};
    case ChangeKind::kCancelRingChange:
      return CancelRingChange{in->Varint()};
    case ChangeKind::kAdmit: {
      Admit admit{.members_epoch = in->Varint()};
      admit.nodes = TakeTokensByNode(in);
      return admit;
    }
    case ChangeKind::kWithdraw: {
      Withdraw withdraw{.plan = in->Varint()};
      withdraw.node = base::TakeUuid(in);
      withdraw.returns = in->U8() != 0;
      return withdraw;
    }
    case ChangeKind::kMove: {
      Move move{.members_epoch = in->Varint()};
      move.tokens = TakeTokensByNode(in);
      move.evens_out = in->U8() != 0;
      if (in->ok() && !in->AtEnd()) move.weights = TakeWeights(in);
      return move;
    }
    case ChangeKind::kRebuild:
      return TakeRebuild(in);
    case ChangeKind::kPreempt:
      return Preempt{in->Varint(), TakeIds(in)};
    case ChangeKind::kExcuse:
      return Excuse{in->Varint(), base::TakeUuid(in)};
    case ChangeKind::kSetBackups:
      return SetBackups{std::string(in->Bytes()), std::string(in->Bytes())};
    case ChangeKind::kStoreSettings:
      return TakeSettingsEntry(in);
    case ChangeKind::kSetWeight:
      return SetWeight{in->Varint(), base::TakeUuid(in), in->Fixed32(), in->U8() != 0};
    case ChangeKind::kGiveWay:
      return GiveWay{in->Varint(), TakeIds(in)};
    case ChangeKind::kRemoveUnattended:
      return RemoveUnattended{in->Varint(), base::TakeUuid(in)};
    case ChangeKind::kChangeRoles:
      return ChangeRoles{in->Varint(), in->Varint(), TakeRoleEdits(in)};
    case ChangeKind::kSetAccess:
      return SetAccess{TakeAccess(in),
                       in->AtEnd() ? std::nullopt : std::optional(base::TakeUuid(in))};
    case ChangeKind::kSetStopLease:
      return SetStopLease{TakeStopLease(in)};
    case ChangeKind::kSetMasterKey: {
      const int64_t micros = in->SignedVarint();
      return SetMasterKey{in->Varint() == 0 ? std::nullopt : std::optional(in->Fixed64()), micros};
    }
  }
  *status = absl::UnimplementedError(base::StrCat("an entry of kind ", static_cast<int>(kind),
                                                  ", which only a newer release knows"));
  return AddSchema{};
}

}  // namespace

std::string EncodeEntry(const Entry& entry) {
  std::string out;
  base::PutU8(&out, kEntryVersion);
  base::PutUuid(&out, entry.id);
  std::visit(Encoder{&out}, entry.change);
  return out;
}

absl::StatusOr<Entry> DecodeEntry(std::string_view bytes) {
  base::Reader in(bytes);
  if (const uint8_t version = in.U8(); in.ok() && version != kEntryVersion) {
    return absl::UnimplementedError(base::StrCat("an entry of version ", static_cast<int>(version),
                                                 ", which only a newer release knows"));
  }
  Entry entry;
  entry.id = base::TakeUuid(&in);
  const auto kind = static_cast<ChangeKind>(in.U8());
  THOLOS_RETURN_IF_ERROR(in.status("entry of the metadata log"));
  absl::Status status;
  entry.change = TakeChange(kind, &in, &status);
  THOLOS_RETURN_IF_ERROR(status);
  if (!in.AtEnd()) in.Fail();
  THOLOS_RETURN_IF_ERROR(in.status("entry of the metadata log"));
  return entry;
}

std::string Metadata::Encode() const {
  std::string out;
  base::PutU8(&out, kValueVersion);
  base::PutVarint(&out, epoch);
  base::PutVarint(&out, schema_epoch);
  base::PutVarint(&out, members_epoch);
  base::PutBytes(&out, cluster_name);
  base::PutVarint(&out, members.size());
  for (const auto& [id, member] : members) PutMember(&out, member);
  base::PutBytes(&out, schema->Encode());
  // What is empty at the end is left out: then programs of the levels before read it, too.
  const bool of_keys = stop_lease.epoch != 0 || !master_keys.empty();
  const bool of_roles = of_keys || roles->epoch != 0 || !access.empty();
  const bool of_intent = of_roles || HasIntent(*this);
  const bool of_backups = of_intent || !backups.empty() || type_history != nullptr;
  const bool of_recovery = of_backups || !acquisitions->empty() || !unstreamed.empty() ||
                           (ring_change.has_value() && !ring_change->declared_dead.empty());
  const bool of_moves = of_recovery || tokens_pinned || !cancelled.empty();
  const bool of_turns = of_moves || !turns.empty();
  if (of_turns || ring_change.has_value()) PutRingChange(&out, ring_change.value_or(RingChange()));
  if (of_turns) PutTurns(&out, turns);
  if (of_moves) {
    base::PutU8(&out, tokens_pinned ? 1 : 0);
    PutIds(&out, cancelled);
  }
  if (of_recovery) PutRecovery(&out, *this);
  if (of_backups) base::PutBytes(&out, backups);
  if (type_history != nullptr) {
    type_history->AppendTo(&out);
  } else if (of_intent) {
    base::PutVarint(&out, 0);
  }
  if (of_intent) PutIntent(&out, *this);
  if (of_roles) PutRolesAndAccess(&out, *this);
  if (of_keys) PutMasterKeys(&out, *this);
  if (stop_lease.epoch != 0) PutStopLease(&out, stop_lease);
  return out;
}

absl::StatusOr<Metadata> Metadata::Decode(std::string_view bytes) {
  base::Reader in(bytes);
  if (const uint8_t version = in.U8(); in.ok() && version != kValueVersion) {
    return absl::UnimplementedError(base::StrCat("metadata of version ", static_cast<int>(version),
                                                 ", which only a newer release knows"));
  }
  Metadata value;
  value.epoch = in.Varint();
  value.schema_epoch = in.Varint();
  value.members_epoch = in.Varint();
  value.cluster_name = in.Bytes();
  for (Member& member : TakeMembers(&in)) {
    const ring::NodeId id = member.node.id;
    if (!value.members.emplace(id, std::move(member)).second) in.Fail();
  }
  absl::Status status;
  value.schema = std::make_shared<const data::Schema>(TakeSchema(&in, &status));
  if (in.ok() && !in.AtEnd()) value.ring_change = TakeRingChange(&in);
  if (value.ring_change.has_value() && value.ring_change->began == 0) value.ring_change.reset();
  if (in.ok() && !in.AtEnd()) value.turns = TakeTurns(&in);
  if (in.ok() && !in.AtEnd()) {
    value.tokens_pinned = in.U8() != 0;
    value.cancelled = TakeIds(&in);
  }
  if (in.ok() && !in.AtEnd()) TakeRecovery(&in, &value);
  if (in.ok() && !in.AtEnd()) value.backups = in.Bytes();
  if (in.ok() && !in.AtEnd()) value.type_history = data::TypeHistory::TakeFrom(&in);
  if (in.ok() && !in.AtEnd()) TakeIntent(&in, &value);
  if (in.ok() && !in.AtEnd()) TakeRolesAndAccess(&in, &value);
  if (in.ok() && !in.AtEnd()) TakeMasterKeys(&in, &value);
  if (in.ok() && !in.AtEnd()) value.stop_lease = TakeStopLease(&in);
  for (const auto& [id, turn] : value.turns)
    if (!value.members.contains(id)) in.Fail();
  if (value.ring_change.has_value()) {
    for (const auto& [id, tokens] : value.ring_change->tokens_after)
      if (!value.members.contains(id)) in.Fail();
    for (const auto& [id, what] : value.ring_change->rebuilds)
      if (!value.members.contains(id)) in.Fail();
  }
  if (!in.AtEnd()) in.Fail();
  THOLOS_RETURN_IF_ERROR(in.status("metadata"));
  THOLOS_RETURN_IF_ERROR(status);
  return value;
}

}  // namespace tholos::cluster
