#include "node/grpc/client_port.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <utility>

#include "base/real/block_on.h"
#include "node/descriptors.h"

namespace tholos::node {

ClientPort::ClientPort(std::vector<int> sockets, base::Loop& loop,
                       std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> acceptor,
                       Uploads& uploads, Kind kind)
    : loop_(loop), uploads_(uploads), kind_(kind), acceptor_(std::move(acceptor)) {
  base::BlockOn(loop_, Watch(std::move(sockets)));
}

ClientPort::~ClientPort() { base::BlockOn(loop_, Watch({})); }

base::Task<void> ClientPort::Watch(std::vector<int> sockets) {
  listeners_.clear();
  for (const int socket : sockets) {
    listeners_.push_back(std::make_unique<rpc::Listener>(
        socket, [this, socket](int fd) { Accept(socket, fd); },
        kind_ == Kind::kTcp ? kClientReserveParts : 0));
  }
  co_return;
}

void ClientPort::Accept(int listener, int fd) {
  uploads_.AddSocket(fd);
  const int on = 1;
  if (kind_ == Kind::kTcp) setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  grpc::experimental::ExternalConnectionAcceptor::NewConnectionParameters connection;
  connection.listener_fd = listener;
  connection.fd = fd;
  acceptor_->HandleNewConnection(&connection);
}

}  // namespace tholos::node
