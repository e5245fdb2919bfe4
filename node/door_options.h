// What each port of the server program is told of the settings.
#pragma once

#include "node/config.h"
#include "node/grpc/server.h"
#include "node/native/options.h"
#include "rpc/grpc_transport.h"

namespace tholos::node {

rpc::GrpcTransportOptions InternodeOptions(const Config& config);
native::ServerOptions NativeOptions(const Config& config);
ClientServer::Options GrpcOptions(const Config& config);
// The files of all certificates that the ports use or trust.
std::vector<std::string> CertificateFiles(const Config& config);

}  // namespace tholos::node
