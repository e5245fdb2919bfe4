#include "rpc/grpc_client.h"

#include <limits>
#include <utility>

#include "absl/hash/hash.h"
#include "base/check.h"
#include "base/host.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "proto/internode.pb.h"
#include "rpc/dns.h"
#include "rpc/grpc_address.h"
#include "rpc/handshake.h"
#include "rpc/internode_socket.h"

namespace tholos::rpc {
namespace {

using internode::v1::Frame;
using internode::v1::Hello;

// Confined to `loop_`, but for what Stream and OutboundStream allow everybody.
class GrpcOutboundStream final : public OutboundStream,
                                 public InternodeSocket::Owner,
                                 public std::enable_shared_from_this<GrpcOutboundStream> {
 public:
  GrpcOutboundStream(base::Loop& loop, const Endpoint& to, const Greeting& self, int shard_count,
                     OutboundEvents events, SocketTls tls)
      : OutboundStream(shard_count),
        loop_(loop),
        to_(to),
        self_({self.endpoint.ToString(), self.cluster_name, kVersions}),
        stream_class_(self.stream_class),
        compression_(self.compression),
        events_(std::move(events)),
        tls_(std::move(tls)) {}

  void Start() {
    kept_ = shared_from_this();
    loop_.Post([self = shared_from_this()] { self->Resolve(); });
  }

  void Cancel() override {
    loop_.Post([self = shared_from_this()] { self->End(absl::CancelledError("cancelled")); });
  }

 private:
  void Resolve() {
    if (ended_) return;
    if (std::vector<SocketAddress> addresses = ParseAddress(to_); !addresses.empty())
      return Connect(std::move(addresses));
    lookup_ = std::make_unique<DnsLookup>(to_.host, [this](const auto& hosts) {
      loop_.Post([self = shared_from_this(), hosts] { self->OnResolved(hosts); });
    });
  }

  void OnResolved(const absl::StatusOr<std::vector<std::string>>& hosts) {
    if (!hosts.ok()) return End(hosts.status());
    std::vector<SocketAddress> addresses;
    for (const std::string& host : *hosts) {
      for (const SocketAddress& address : ParseAddress({host, to_.port}))
        addresses.push_back(address);
    }
    Connect(std::move(addresses));
  }

  // DNS can still have the old address of a name after another node has taken that address. Its
  // responses must not count as those of the node that was dialled.
  absl::Status CheckName(const std::string& advertised) const {
    const absl::StatusOr<Endpoint> peer = Endpoint::Parse(advertised);
    if (base::IsIpAddress(to_.host) || !peer.ok() || base::IsIpAddress(peer->host) ||
        peer->host == to_.host) {
      return absl::OkStatus();
    }
    return absl::UnavailableError(
        base::StrCat("the name ", to_.host, " leads to the node that advertises ", peer->host));
  }

  void Connect(std::vector<SocketAddress> addresses) {
    if (ended_) return;
    connector_ = std::make_unique<Connector>(std::move(addresses), [this](absl::StatusOr<int> fd) {
      connector_.reset();
      if (fd.ok()) {
        OnConnected(*fd);
      } else {
        End(fd.status());
      }
    });
    connector_->Start();
  }

  void OnConnected(int fd) {
    socket_ = std::make_unique<InternodeSocket>(GrpcSession::Side::kDialling, fd, *this, tls_);
    socket_->Call(to_.ToString());
    if (!BeginWriting()) return;
    Frame frame;
    Hello& hello = *frame.mutable_hello();
    hello.set_protocol_version(self_.versions.newest);
    hello.set_oldest_version(self_.versions.oldest);
    hello.set_cluster_name(self_.cluster_name);
    hello.set_endpoint(self_.name);
    hello.set_datacenter(compression_.datacenter);
    hello.set_reads_zstd(true);
    hello.set_stream_class(static_cast<uint32_t>(stream_class_));
    socket_->Write(MakeGrpcMessage(frame.SerializeAsString()));
  }

  // Nobody sends requests on a stream that this node dialled: there is nothing to credit.
  void StartWriting(std::string frame, uint64_t) override {
    if (base::Loop::CurrentOrNull() == &loop_) return Write(std::move(frame));
    loop_.Post([self = shared_from_this(), frame = std::move(frame)]() mutable {
      self->Write(std::move(frame));
    });
  }
  void Write(std::string frame) {
    if (ended_) return WriteDone(false);
    socket_->Write(MakeGrpcMessage(codec_.Pack(std::move(frame)), 0));
  }
  void EndWriting() override {}

  void OnWritten(bool ok) override { WriteDone(ok); }

  bool OnMessage(std::string_view message) override {
    absl::Status status = OnFrame(message);
    if (status.ok()) return true;
    End(std::move(status));
    return false;
  }

  absl::Status OnFrame(std::string_view message) {
    THOLOS_ASSIGN_OR_RETURN(const FrameView frame, ParseGrpcFrame(message));
    if (!greeted_) return OnHello(frame);
    if (frame.credit != 0) THOLOS_RETURN_IF_ERROR(OnCredit(frame.credit));
    std::string plain;
    THOLOS_ASSIGN_OR_RETURN(const std::string_view batch,
                            codec_.Unpack(frame.batch, kGrpcMessageBytesMax, &plain));
    return batch.empty() ? absl::OkStatus() : events_.received(batch);
  }

  absl::Status OnHello(const FrameView& frame) {
    Hello hello;
    if (!frame.hello.has_value() ||
        !hello.ParseFromArray(frame.hello->data(), static_cast<int>(frame.hello->size()))) {
      return absl::DataLossError("the first frame is no greeting");
    }
    THOLOS_RETURN_IF_ERROR(CheckAgreed(self_, hello.cluster_name(), hello.protocol_version()));
    THOLOS_RETURN_IF_ERROR(CheckName(hello.endpoint()));
    SetWindows(hello.window(), std::numeric_limits<uint64_t>::max());
    codec_.set_compresses(hello.reads_zstd() &&
                          compression_.AppliesTo(hello.datacenter(), stream_class_));
    greeted_ = true;
    events_.up();
    return absl::OkStatus();
  }

  void OnPeerEnded(absl::Status why) override {
    End(why.ok() ? absl::UnavailableError("the peer ended the stream") : std::move(why));
  }

  // With the socket's OnClosed, or here where there is none.
  void End(absl::Status why) {
    if (ended_) return;
    connector_.reset();
    if (socket_ != nullptr) return socket_->Close(std::move(why));
    OnClosed(std::move(why));
  }

  void OnClosed(absl::Status why) override {
    ended_ = true;
    lookup_.reset();
    Close();
    // The stream may outlive this call in the hands of others; the events may not. Nor may anything
    // here be touched once `done` has it.
    const OutboundEvents events = std::move(events_);
    events.done(std::move(why), std::move(kept_));
  }

  base::Loop& loop_;
  const Endpoint to_;
  const Party self_;
  const VerbClass stream_class_;
  const CompressionOptions compression_;
  FrameCodec codec_;
  OutboundEvents events_;
  const SocketTls tls_;
  std::unique_ptr<DnsLookup> lookup_;
  std::unique_ptr<Connector> connector_;     // while connecting
  std::unique_ptr<InternodeSocket> socket_;  // since then
  bool greeted_ = false;
  bool ended_ = false;
  // Until `done`.
  std::shared_ptr<GrpcOutboundStream> kept_;
};

}  // namespace

std::shared_ptr<OutboundStream> DialStream(base::Executor& executor, const Endpoint& to,
                                           const Greeting& self, OutboundEvents events,
                                           SocketTls tls) {
  const int shards = executor.shard_count();
  const size_t spread = absl::HashOf(to, static_cast<int>(self.stream_class));
  auto stream = std::make_shared<GrpcOutboundStream>(
      executor.shard(static_cast<int>(spread % static_cast<size_t>(shards))), to, self, shards,
      std::move(events), std::move(tls));
  stream->Start();
  return stream;
}

}  // namespace tholos::rpc
