#include "cli/bench/bench_cql.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstring>
#include <memory>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/coding.h"
#include "base/executor.h"
#include "base/real/epoll_wait.h"
#include "cli/bench/bench_keys.h"
#include "cli/options.h"
#include "cql/protocol/frame_stream.h"
#include "cql/protocol/request.h"
#include "cql/protocol/segment.h"
#include "cql/protocol/wire.h"
#include "data/key.h"

namespace tholos::cli {
namespace {

using cql::protocol::FrameHeader;
using cql::protocol::FrameStream;
using cql::protocol::kFrameHeaderBytes;
using cql::protocol::Opcode;

constexpr size_t kFrameMax = 64 << 20;
constexpr int kStreamsMax = 32768;
constexpr uint32_t kShardsMax = 1024;
// The node's kernel picks a connection's shard at random. So many attempts for each shard miss one
// with a probability of e^-20.
constexpr uint32_t kAttemptsPerShard = 20;
// Values are slices of so many random bytes, so that they do not compress.
constexpr size_t kNoiseBytes = 4 << 20;

double OwnCpuSeconds() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return static_cast<double>(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
         static_cast<double>(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) * 1e-6;
}

int Connect(const base::Endpoint& node) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(node.host.c_str(), absl::StrCat(node.port).c_str(), &hints, &found) != 0) {
    Fail(absl::StrCat("cannot resolve ", node.ToString()));
  }
  const int fd = socket(found->ai_family, SOCK_STREAM, 0);
  const int result = connect(fd, found->ai_addr, found->ai_addrlen);
  freeaddrinfo(found);
  if (result != 0) Fail(absl::StrCat("cannot connect to ", node.ToString(), ": ", strerror(errno)));
  const int on = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  return fd;
}

// One connection, first in lockstep (Call), then pipelined.
class NativeConnection {
 public:
  NativeConnection(const base::Endpoint& node, const CqlBenchOptions& options)
      : version_(options.version),
        fd_(Connect(node)),
        stream_(FrameStream::Role::kClient, kFrameMax) {
    if (options.tls != nullptr) {
      tls_ = std::make_unique<rpc::TlsSession>(*options.tls, node.host);
      while (!tls_->established()) {
        Flush();
        Receive(0);
      }
    }
    if (options.shard_aware) LearnShard();
    Call(cql::protocol::StartupRequest{{{"CQL_VERSION", "3.0.0"}}});
    if (version_ >= 5) stream_.EnterSegments();
    segmented_ = version_ >= 5;
    if (asked_for_password_) {
      std::string token(1, '\0');
      token.append(options.user).push_back('\0');
      Call(cql::protocol::AuthResponseRequest{token + options.password});
    }
  }
  ~NativeConnection() { close(fd_); }

  int fd() const { return fd_; }
  uint32_t shard() const { return shard_; }
  uint32_t shard_count() const { return shard_count_; }
  // The shard of this node that owns a bigint key.
  size_t OwnerOf(uint64_t key) const {
    if (shard_count_ == 1) return 0;
    const uint64_t bytes = __builtin_bswap64(key);
    const base::Sharding sharding{static_cast<int>(shard_count_), static_cast<int>(ignored_bits_)};
    return static_cast<size_t>(
        sharding.ShardOf(data::TokenOf({reinterpret_cast<const char*>(&bytes), 8})));
  }

  // The body of the answer; an ERROR ends the program.
  std::string Call(const cql::protocol::Request& request) {
    std::string frame;
    cql::protocol::EncodeRequest(version_, 0, 0, request, &frame);
    out_ += frame;
    Flush();
    while (true) {
      const FrameStream::Result answer = Next();
      if (answer.kind == FrameStream::Kind::kBroken) Fail(answer.message);
      if (answer.kind == FrameStream::Kind::kFrame) {
        if (answer.header.opcode == Opcode::kError) Fail(ErrorText(answer.body));
        asked_for_password_ = answer.header.opcode == Opcode::kAuthenticate;
        return std::string(answer.body);
      }
      Receive(0);
    }
  }

  static std::string ErrorText(std::string_view body) {
    base::Reader in(body);
    cql::protocol::ReadInt(in);
    return std::string(cql::protocol::ReadString(in));
  }

  void Add(std::string_view frame) { out_.append(frame); }
  bool has_output() const { return !out_.empty(); }
  // All that can be sent; the rest waits for the next call.
  void Flush() {
    std::string* const sealed = tls_ == nullptr ? &wire_ : &plain_;
    if (segmented_ && !out_.empty()) {
      cql::protocol::AppendSegments(out_, false, sealed);
    } else {
      *sealed += out_;
    }
    out_.clear();
    if (tls_ != nullptr) {
      tls_->Write(plain_);
      plain_.clear();
      tls_->TakeOutput(&wire_);
    }
    while (sent_ < wire_.size()) {
      const ssize_t n = send(fd_, wire_.data() + sent_, wire_.size() - sent_, MSG_NOSIGNAL);
      if (n < 0 && (errno == EAGAIN || errno == EINTR)) return;
      if (n < 0) Fail(absl::StrCat("sending: ", strerror(errno)));
      sent_ += static_cast<size_t>(n);
    }
    wire_.clear();
    sent_ = 0;
  }

  // False if there is nothing now (with MSG_DONTWAIT).
  bool Receive(int flags) {
    const ssize_t n = recv(fd_, input_, sizeof(input_), flags);
    if (n == 0) Fail("the server closed the connection");
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return false;
    if (n < 0) Fail(absl::StrCat("receiving: ", strerror(errno)));
    if (tls_ == nullptr) {
      stream_.Feed({input_, static_cast<size_t>(n)});
      return true;
    }
    tls_->Feed({input_, static_cast<size_t>(n)});
    int plain = 0;
    while ((plain = tls_->Read(input_, sizeof(input_))) > 0)
      stream_.Feed({input_, static_cast<size_t>(plain)});
    if (plain < 0) Fail(tls_->error());
    return true;
  }
  FrameStream::Result Next() { return stream_.Next(); }

 private:
  void LearnShard() {
    const std::string supported = Call(cql::protocol::OptionsRequest{});
    base::Reader in(supported);
    std::map<std::string, uint32_t> numbers;
    for (size_t left = cql::protocol::ReadShort(in); left > 0 && in.ok(); --left) {
      const std::string name(cql::protocol::ReadString(in));
      for (const std::string& value : cql::protocol::ReadStringList(in)) {
        if (uint32_t number = 0; absl::SimpleAtoi(value, &number)) numbers[name] = number;
      }
    }
    const uint32_t count = numbers["SCYLLA_NR_SHARDS"];
    const uint32_t shard = numbers["SCYLLA_SHARD"];
    if (shard >= count || count > kShardsMax) return;
    shard_ = shard;
    shard_count_ = count;
    ignored_bits_ = numbers["SCYLLA_SHARDING_IGNORE_MSB"] % 64;
  }

  uint32_t shard_ = 0;
  uint32_t shard_count_ = 1;
  uint32_t ignored_bits_ = 0;
  const uint8_t version_;
  const int fd_;
  FrameStream stream_;
  bool segmented_ = false;
  std::string out_;
  std::unique_ptr<rpc::TlsSession> tls_;  // null: none
  std::string plain_;                     // to be sealed
  bool asked_for_password_ = false;
  std::string wire_;
  size_t sent_ = 0;
  char input_[64 << 10];
};

// The id in the answer to PREPARE.
std::pair<std::string, std::string> PreparedIds(uint8_t version, std::string_view body) {
  base::Reader in(body);
  cql::protocol::ReadInt(in);
  std::string id(cql::protocol::ReadShortBytes(in));
  std::string metadata;
  if (version >= 5) metadata = cql::protocol::ReadShortBytes(in);
  return {std::move(id), std::move(metadata)};
}

// A result without metadata and rows is its kind, flags, column count and a row count of zero.
bool HasNoRows(std::string_view body) {
  constexpr int32_t kRowsKind = 2;
  base::Reader in(body);
  return body.size() == 16 && cql::protocol::ReadInt(in) == kRowsKind;
}

class Load {
 public:
  Load(const CqlBenchOptions& options, const BenchKind& kind, LatencyHistogram* latencies)
      : options_(options),
        kind_(kind),
        latencies_(*latencies),
        keys_(kind, options.rows, options.seed) {}

  CqlBenchResult Run(const std::function<void()>& started) {
    Prepare();
    started();
    const double cpu = OwnCpuSeconds();
    start_ = absl::Now();
    const absl::Time end = start_ + absl::Seconds(options_.seconds);
    epoll_event events[64];
    while (true) {
      const absl::Time now = absl::Now();
      if (now < end && !keys_.done()) {
        SubmitDue(now);
      } else if (in_flight_ == 0 || now > end + absl::Seconds(10)) {
        break;
      }
      for (Slot* slot : slots_) slot->native->Flush();
      const int count = base::WaitForEpoll(epoll_, events, 64, Wait(now, end).get());
      for (int i = 0; i < count; ++i) Take(*static_cast<Slot*>(events[i].data.ptr));
    }
    result_.seconds =
        absl::ToDoubleSeconds(std::min(absl::Now(), end + absl::Seconds(10)) - start_);
    result_.client_cpu_seconds = OwnCpuSeconds() - cpu;
    close(epoll_);
    return result_;
  }

 private:
  // A whole frame, which ends with its values.
  struct Frame {
    std::string bytes;
    std::string_view values;  // as in BenchKind
    size_t values_at = 0;
  };
  struct Route;
  // A connection and its streams.
  struct Slot {
    std::unique_ptr<NativeConnection> native;
    Route* route = nullptr;
    std::vector<absl::Time> due;  // by stream
    std::vector<int> free;        // streams
  };
  // One of the connections that were asked for: a Slot for each shard of a node.
  struct Route {
    std::vector<Slot> shards;
    std::array<Frame, 2> frames;  // the kind's statement, and the write of a mix
    int room = 0;                 // for more requests in flight
  };

  static cql::BoundValue Bytes(size_t count) {
    cql::BoundValue value;
    value.value = std::string(count, '\0');
    return value;
  }

  void Prepare() {
    epoll_ = epoll_create1(0);
    noise_.resize(kNoiseBytes + options_.value_bytes);
    for (size_t at = 0; at + 8 <= noise_.size(); at += 8) {
      const uint64_t word = keys_.RandomWord();
      std::memcpy(noise_.data() + at, &word, 8);
    }
    const int each = std::min(kStreamsMax, std::max(1, options_.in_flight / options_.connections));
    routes_.resize(static_cast<size_t>(options_.connections));
    for (size_t i = 0; i < routes_.size(); ++i) {
      Route& route = routes_[i];
      route.shards = ConnectToShards(options_.nodes[i % options_.nodes.size()]);
      route.room = each;
      if (i == 0) MakeTable(*route.shards[0].native);
      for (Slot& slot : route.shards) {
        route.frames[0] = PrepareStatement(*slot.native, kind_);
        if (kind_.write_percent > 0) route.frames[1] = PrepareStatement(*slot.native, kBenchWrite);
        slot.route = &route;
        slot.due.resize(static_cast<size_t>(each));
        for (int stream = each; stream > 0; --stream) slot.free.push_back(stream - 1);
        epoll_event event{};
        event.events = EPOLLIN;
        event.data.ptr = &slot;
        epoll_ctl(epoll_, EPOLL_CTL_ADD, slot.native->fd(), &event);
        slots_.push_back(&slot);
      }
    }
  }

  std::vector<Slot> ConnectToShards(const base::Endpoint& node) const {
    auto native = std::make_unique<NativeConnection>(node, options_);
    std::vector<Slot> shards(native->shard_count());
    size_t missing = shards.size();
    for (size_t attempts = 0; attempts < kAttemptsPerShard * shards.size(); ++attempts) {
      if (native->shard_count() == shards.size() && shards[native->shard()].native == nullptr) {
        shards[native->shard()].native = std::move(native);
        if (--missing == 0) return shards;
      }
      native = std::make_unique<NativeConnection>(node, options_);
    }
    Fail(absl::StrCat("cannot reach every shard of ", node.ToString(), ": use --any-shard"));
  }

  void MakeTable(NativeConnection& native) const {
    native.Call(cql::protocol::QueryRequest{
        absl::StrCat("CREATE KEYSPACE IF NOT EXISTS tholos_bench WITH replication = {'class': "
                     "'SimpleStrategy', 'replication_factor': ",
                     options_.replication_factor, "}"),
        {}});
    for (const BenchTable& table : kBenchTables) {
      if (table.IsUsedBy(kind_)) native.Call(cql::protocol::QueryRequest{table.statement, {}});
    }
  }

  size_t SizeOf(char value) const {
    return value == 'v' ? options_.value_bytes : value == 'n' ? 4 : 8;
  }

  Frame PrepareStatement(NativeConnection& native, const BenchKind& kind) const {
    const std::string answer = native.Call(cql::protocol::PrepareRequest{kind.statement, ""});
    auto [id, metadata] = PreparedIds(options_.version, answer);
    cql::protocol::ExecuteRequest execute{std::move(id), std::move(metadata), {}};
    execute.parameters.consistency = options_.consistency;
    execute.parameters.skip_metadata = true;
    // The values are the last of a request.
    size_t bytes = 0;
    for (const char value : kind.values) {
      execute.parameters.values.push_back(Bytes(SizeOf(value)));
      bytes += 4 + SizeOf(value);
    }
    Frame frame{.values = kind.values};
    cql::protocol::EncodeRequest(options_.version, 0, 0, execute, &frame.bytes);
    frame.values_at = frame.bytes.size() - bytes;
    return frame;
  }

  void Submit(Route& route, absl::Time due) {
    const auto [key, is_write] = keys_.Next();
    Slot& slot = route.shards[route.shards[0].native->OwnerOf(key)];
    Frame& frame = route.frames[is_write ? 1 : 0];
    const int stream = slot.free.back();
    slot.free.pop_back();
    slot.due[static_cast<size_t>(stream)] = due;
    frame.bytes[2] = static_cast<char>(stream >> 8);
    frame.bytes[3] = static_cast<char>(stream);
    char* at = frame.bytes.data() + frame.values_at;
    for (const char value : frame.values) {
      at += 4;  // the length
      if (value == 'v') {
        std::memcpy(at, noise_.data() + keys_.RandomWord() % kNoiseBytes, options_.value_bytes);
      } else if (value == 'n') {
        at[3] = static_cast<char>(1 + keys_.RandomWord() % 100);
      } else {
        const uint64_t word = __builtin_bswap64(BenchNumber(value, key));
        std::memcpy(at, &word, 8);
      }
      at += SizeOf(value);
    }
    slot.native->Add(frame.bytes);
    --route.room;
    ++in_flight_;
  }

  // Open loop: request n is due at start + n / rate, and its latency counts from then.
  void SubmitDue(absl::Time now) {
    for (size_t full = 0; full < routes_.size() && !keys_.done();) {
      absl::Time due = now;
      if (options_.rate > 0) {
        due = start_ + absl::Seconds(static_cast<double>(submitted_) / options_.rate);
        if (due > now) return;
      }
      Route& route = routes_[turn_++ % routes_.size()];
      if (route.room == 0) {
        ++full;
        continue;
      }
      full = 0;
      Submit(route, due);
      ++submitted_;
    }
  }

  std::unique_ptr<timespec> Wait(absl::Time now, absl::Time end) const {
    absl::Duration wait = now < end ? end - now : absl::Milliseconds(100);
    if (options_.rate > 0 && now < end) {
      wait = std::min(
          wait, start_ + absl::Seconds(static_cast<double>(submitted_) / options_.rate) - now);
    }
    return std::make_unique<timespec>(absl::ToTimespec(std::max(wait, absl::ZeroDuration())));
  }

  void Take(Slot& slot) {
    if (!slot.native->Receive(MSG_DONTWAIT)) return;
    const absl::Time now = absl::Now();
    for (auto answer = slot.native->Next(); answer.kind != FrameStream::Kind::kNeedMore;
         answer = slot.native->Next()) {
      if (answer.kind != FrameStream::Kind::kFrame) Fail(answer.message);
      if (answer.header.opcode == Opcode::kError && result_.errors++ == 0) {
        result_.first_error = NativeConnection::ErrorText(answer.body);
      }
      if (answer.header.opcode == Opcode::kResult && HasNoRows(answer.body))
        ++result_.empty_results;
      const auto stream = static_cast<size_t>(answer.header.stream);
      if (stream >= slot.due.size()) Fail("an answer to no request");
      latencies_.Record(now - slot.due[stream]);
      slot.free.push_back(answer.header.stream);
      ++slot.route->room;
      ++result_.done;
      --in_flight_;
    }
  }

  const CqlBenchOptions& options_;
  const BenchKind& kind_;
  LatencyHistogram& latencies_;
  BenchKeys keys_;
  std::string noise_;
  std::vector<Route> routes_;
  std::vector<Slot*> slots_;  // of all routes
  int epoll_ = -1;
  absl::Time start_;
  uint64_t submitted_ = 0;
  size_t turn_ = 0;
  int in_flight_ = 0;
  CqlBenchResult result_;
};

}  // namespace

CqlBenchResult RunCqlBench(const CqlBenchOptions& options, const BenchKind& kind,
                           LatencyHistogram* latencies, const std::function<void()>& started) {
  return Load(options, kind, latencies).Run(started);
}

}  // namespace tholos::cli
