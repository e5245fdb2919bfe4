#include "tests/cluster/bulk_load.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/clock.h"
#include "base/coding.h"
#include "base/errors.h"
#include "client/client.h"
#include "cql/protocol/error.h"
#include "cql/protocol/frame_stream.h"
#include "cql/protocol/request.h"
#include "cql/protocol/wire.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {
namespace {

using cql::protocol::FrameStream;
using cql::protocol::Opcode;

constexpr char kInsert[] = "INSERT INTO bulk.rows (p, c, t) VALUES (?, ?, ?)";
constexpr uint8_t kVersion = 4;
constexpr uint16_t kQuorum = 4;
constexpr uint16_t kNativePort = 9042;
constexpr int kAlonePartition = -1;

[[noreturn]] void GiveUp(const std::string& what) {
  std::fprintf(stderr, "bulk load: %s\n", what.c_str());
  std::exit(2);
}

void CountError(bool overloaded, const std::string& text, BulkLoadResult* result) {
  ++(overloaded ? result->refused : result->failed);
  if (result->first_error.empty()) result->first_error = text;
}

cql::BoundValue IntValue(int number) {
  cql::BoundValue value;
  base::PutBigEndian32(&value.value.emplace(), static_cast<uint32_t>(number));
  return value;
}

// A connection of the native protocol: what is sent goes into the socket as far as that takes it.
class Connection {
 public:
  explicit Connection(const std::string& address)
      : fd_(socket(AF_INET, SOCK_STREAM, 0)), stream_(FrameStream::Role::kClient, 64 << 20) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(kNativePort);
    inet_pton(AF_INET, address.c_str(), &to.sin_addr);
    // A starting node opens this port just after that of gRPC.
    const auto connects = [&] {
      return connect(fd_, reinterpret_cast<sockaddr*>(&to), sizeof(to)) == 0;
    };
    if (!Eventually(absl::Seconds(10), connects))
      GiveUp(absl::StrCat("cannot connect to ", address, ": ", strerror(errno)));
    const int on = 1;
    setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    Call(cql::protocol::StartupRequest{{{"CQL_VERSION", "3.0.0"}}});
  }
  Connection(const Connection&) = delete;
  ~Connection() { close(fd_); }

  int fd() const { return fd_; }

  // Alone on the connection. The answer's body.
  std::string Call(const cql::protocol::Request& request) {
    Send(0, request);
    while (true) {
      const FrameStream::Result answer = Next();
      if (answer.kind == FrameStream::Kind::kFrame) {
        if (answer.header.opcode == Opcode::kError) GiveUp(ErrorText(answer.body));
        return std::string(answer.body);
      }
      Receive(0);
    }
  }
  std::string Prepare() {
    const std::string body = Call(cql::protocol::PrepareRequest{kInsert, ""});
    base::Reader in(body);
    cql::protocol::ReadInt(in);
    return std::string(cql::protocol::ReadShortBytes(in));
  }

  void Send(int16_t stream, const cql::protocol::Request& request) {
    cql::protocol::EncodeRequest(kVersion, stream, 0, request, &out_);
    Flush();
  }
  void Flush() {
    while (sent_ < out_.size()) {
      const ssize_t n =
          send(fd_, out_.data() + sent_, out_.size() - sent_, MSG_NOSIGNAL | MSG_DONTWAIT);
      if (n < 0 && (errno == EAGAIN || errno == EINTR)) return;
      if (n < 0) GiveUp(absl::StrCat("sending: ", strerror(errno)));
      sent_ += static_cast<size_t>(n);
    }
    out_.clear();
    sent_ = 0;
  }
  void Receive(int flags) {
    const ssize_t n = recv(fd_, input_, sizeof(input_), flags);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (n <= 0) GiveUp("the server closed the connection");
    stream_.Feed({input_, static_cast<size_t>(n)});
  }
  FrameStream::Result Next() { return stream_.Next(); }

  static std::string ErrorText(std::string_view body) {
    base::Reader in(body);
    cql::protocol::ReadInt(in);
    return std::string(cql::protocol::ReadString(in));
  }
  static bool IsOverloaded(std::string_view body) {
    base::Reader in(body);
    return cql::protocol::ReadInt(in) ==
           static_cast<int32_t>(cql::protocol::ErrorCode::kOverloaded);
  }

 private:
  const int fd_;
  FrameStream stream_;
  std::string out_;
  size_t sent_ = 0;
  char input_[16 << 10];
};

class NativeLoad {
 public:
  NativeLoad(const BulkLoadOptions& options, BulkLoadResult* result)
      : options_(options), result_(*result), epoll_(epoll_create1(0)) {}
  ~NativeLoad() { close(epoll_); }

  void Run() {
    // The last one is for single statements.
    for (int i = 0; i <= options_.connections; ++i) Open(i);
    // Each node once; the id is the same everywhere.
    for (size_t i = 0; i < std::min(slots_.size(), options_.nodes.size()); ++i)
      statement_ = slots_[i].connection->Prepare();
    const absl::Time start = absl::Now();
    SendAlone();
    for (int i = 0; i < std::min(options_.under_way, options_.batches); ++i)
      SendBatch(i % options_.connections);
    epoll_event events[256];
    while (ended_ < options_.batches) {
      const int count = epoll_wait(epoll_, events, 256, 1000);
      for (int i = 0; i < count; ++i) Take(events[i].data.fd);
      for (Slot& slot : slots_) slot.connection->Flush();
    }
    result_.seconds = absl::ToDoubleSeconds(absl::Now() - start);
  }

 private:
  struct Slot {
    std::unique_ptr<Connection> connection;
    std::vector<absl::Time> sent;  // by stream
    std::vector<int16_t> free;
  };

  void Open(int index) {
    Slot slot;
    slot.connection = std::make_unique<Connection>(
        options_.nodes[static_cast<size_t>(index) % options_.nodes.size()]);
    epoll_event event{};
    event.events = EPOLLIN;
    event.data.fd = index;
    epoll_ctl(epoll_, EPOLL_CTL_ADD, slot.connection->fd(), &event);
    slots_.push_back(std::move(slot));
  }

  void Send(int index, int partition, int rows) {
    Slot& slot = slots_[static_cast<size_t>(index)];
    if (slot.free.empty()) {
      slot.free.push_back(static_cast<int16_t>(slot.sent.size()));
      slot.sent.emplace_back();
    }
    const int16_t stream = slot.free.back();
    slot.free.pop_back();
    slot.sent[static_cast<size_t>(stream)] = absl::Now();
    cql::protocol::BatchRequest batch;
    batch.type = 1;
    batch.parameters.consistency = kQuorum;
    cql::BoundValue text;
    text.value = std::string(static_cast<size_t>(options_.value_bytes), 'x');
    for (int row = 0; row < rows; ++row)
      batch.items.push_back({true, statement_, {IntValue(partition), IntValue(row), text}});
    slot.connection->Send(stream, batch);
  }
  void SendBatch(int index) { Send(index, next_++, options_.rows); }
  void SendAlone() { Send(options_.connections, kAlonePartition, 1); }

  void Take(int index) {
    Slot& slot = slots_[static_cast<size_t>(index)];
    const bool alone = index == options_.connections;
    slot.connection->Receive(MSG_DONTWAIT);
    for (auto answer = slot.connection->Next(); answer.kind != FrameStream::Kind::kNeedMore;
         answer = slot.connection->Next()) {
      if (answer.kind != FrameStream::Kind::kFrame) GiveUp("a broken answer");
      const auto stream = static_cast<size_t>(answer.header.stream);
      (alone ? result_.alone : result_.latencies).Record(absl::Now() - slot.sent[stream]);
      slot.free.push_back(answer.header.stream);
      if (answer.header.opcode == Opcode::kError) {
        CountError(Connection::IsOverloaded(answer.body), Connection::ErrorText(answer.body),
                   &result_);
      } else if (!alone) {
        ++result_.done;
      }
      if (alone) {
        SendAlone();
        continue;
      }
      ++ended_;
      if (next_ < options_.batches) SendBatch(index);
    }
  }

  const BulkLoadOptions& options_;
  BulkLoadResult& result_;
  const int epoll_;
  std::string statement_;  // its id
  std::vector<Slot> slots_;
  int next_ = 0;
  int ended_ = 0;
};

class GrpcLoad {
 public:
  GrpcLoad(const BulkLoadOptions& options, BulkLoadResult* result)
      : options_(options), result_(*result) {}

  void Run() {
    for (int i = 0; i <= options_.connections; ++i) clients_.push_back(Connect(i));
    const absl::Time start = absl::Now();
    {
      absl::MutexLock lock(&mutex_);
      open_ = 1 + std::min(options_.under_way, options_.batches);
      next_ = open_ - 1;
    }
    SendAlone();
    for (int i = 0; i < std::min(options_.under_way, options_.batches); ++i)
      SendBatch(i % options_.connections, i);
    absl::MutexLock lock(&mutex_);
    const auto none = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return open_ == 0; };
    mutex_.Await(absl::Condition(&none));
    result_.seconds = absl::ToDoubleSeconds(absl::Now() - start);
  }

 private:
  std::unique_ptr<client::Client> Connect(int index) const {
    client::Options how;
    how.contact_points = {options_.nodes[static_cast<size_t>(index) % options_.nodes.size()]};
    how.tries_max = 1;
    how.calls_max = 1 << 20;
    auto connected = client::Client::Connect(std::move(how));
    if (!connected.ok()) GiveUp(connected.status().ToString());
    return *std::move(connected);
  }

  client::Statement Row(int partition, int row) const {
    return {kInsert, {partition, row, std::string(static_cast<size_t>(options_.value_bytes), 'x')}};
  }

  void SendBatch(int index, int partition) {
    client::Batch batch;
    batch.kind = client::Batch::Kind::kUnlogged;
    for (int row = 0; row < options_.rows; ++row) batch.statements.push_back(Row(partition, row));
    clients_[static_cast<size_t>(index)]
        ->Execute(std::move(batch))
        .Then([this, index, sent = absl::Now()](const absl::StatusOr<client::Result>& result) {
          result_.latencies.Record(absl::Now() - sent);
          int next = 0;
          {
            absl::MutexLock lock(&mutex_);
            Count(result.status());
            if (result.ok()) ++result_.done;
            next = next_;
            if (next_ < options_.batches) {
              ++next_;
            } else {
              --open_;
            }
          }
          if (next < options_.batches) SendBatch(index, next);
        });
  }

  void SendAlone() {
    clients_.back()
        ->Execute(Row(kAlonePartition, 0))
        .Then([this, sent = absl::Now()](const absl::StatusOr<client::Result>& result) {
          result_.alone.Record(absl::Now() - sent);
          {
            absl::MutexLock lock(&mutex_);
            Count(result.status());
            if (open_ == 1) {
              --open_;
              return;
            }
          }
          SendAlone();
        });
  }

  void Count(const absl::Status& status) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (status.ok()) return;
    const auto error = base::GetRequestError(status);
    CountError(error.has_value() && error->kind == base::RequestErrorKind::kOverloaded,
               status.ToString(), &result_);
  }

  const BulkLoadOptions& options_;
  BulkLoadResult& result_;
  absl::Mutex mutex_;
  int open_ ABSL_GUARDED_BY(mutex_) = 0;
  int next_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<std::unique_ptr<client::Client>> clients_;  // they go first
};

}  // namespace

void RunBulkLoad(const BulkLoadOptions& options, BulkLoadResult* result) {
  Connection first(options.nodes.front());
  first.Call(cql::protocol::QueryRequest{
      absl::StrCat("CREATE KEYSPACE IF NOT EXISTS bulk WITH replication = {'class': "
                   "'SimpleStrategy', 'replication_factor': ",
                   options.replication_factor, "}"),
      {}});
  first.Call(cql::protocol::QueryRequest{
      "CREATE TABLE IF NOT EXISTS bulk.rows (p int, c int, t text, PRIMARY KEY (p, c))", {}});
  if (options.grpc) {
    GrpcLoad(options, result).Run();
  } else {
    NativeLoad(options, result).Run();
  }
}

}  // namespace tholos::cluster_test
