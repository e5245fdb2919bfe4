#include "node/door_options.h"

#include "base/strings.h"

namespace tholos::node {
namespace {

rpc::TlsMode TlsModeOf(const Config& config, const std::string& given) {
  const std::string mode = config.tls_mode(given);
  return mode == "off"        ? rpc::TlsMode::kOff
         : mode == "optional" ? rpc::TlsMode::kOptional
                              : rpc::TlsMode::kRequired;
}

rpc::TlsFiles NodeFiles(const Config& config) {
  return {config.CertificateFile("node.crt"), config.CertificateFile("node.key"),
          config.CertificateFile("ca.crt")};
}

// Clients need not show a certificate: one that shows none says who it is by a password.
rpc::PeerCertificate ClientCertificates(const Config& config) {
  return config.certificate_roles ? rpc::PeerCertificate::kIfShown
                                  : rpc::PeerCertificate::kNotAsked;
}

native::TlsOptions NativeTls(const Config& config) {
  native::TlsOptions tls{.mode = TlsModeOf(config, config.native_tls),
                         .files = NodeFiles(config),
                         .clients = ClientCertificates(config),
                         .certificates_are_roles = config.certificate_roles};
  if (!config.native_tls_certificate.empty()) tls.files.certificate = config.native_tls_certificate;
  if (!config.native_tls_key.empty()) tls.files.key = config.native_tls_key;
  if (!config.native_tls_client_ca.empty()) {
    tls.files.authority = config.native_tls_client_ca;
    tls.clients = rpc::PeerCertificate::kRequired;
  }
  return tls;
}

}  // namespace

rpc::GrpcTransportOptions InternodeOptions(const Config& config) {
  using Mode = rpc::CompressionOptions::Mode;
  const rpc::TlsMode tls = TlsModeOf(config, config.internode_tls);
  // Under TLS, the sizes of compressed messages would tell what they have in common with text that someone else has chosen.
  std::string_view compression = config.internode_compression;
  if (compression == "auto") compression = tls == rpc::TlsMode::kOff ? "dc" : "none";
  const Mode mode = compression == "dc"    ? Mode::kDatacenter
                    : compression == "all" ? Mode::kAll
                                           : Mode::kNone;
  return {.listen = config.internode(),
          .cluster_name = config.cluster_name,
          .tls = {tls, NodeFiles(config), config.certificate_hosts},
          .advertised = config.advertise,
          .compression = {mode, config.datacenter.empty() ? "datacenter1" : config.datacenter}};
}

native::ServerOptions NativeOptions(const Config& config) {
  return {.listen = config.native(),
          .shard_aware_port = config.native_shard_aware_port,
          .node_bytes_max = static_cast<int64_t>(config.client_memory),
          .tls = NativeTls(config)};
}

std::vector<std::string> CertificateFiles(const Config& config) {
  std::vector<std::string> files = {config.CertificateFile("node.crt"),
                                    config.CertificateFile("ca.crt"), config.native_tls_certificate,
                                    config.native_tls_client_ca};
  std::erase(files, "");
  return files;
}

ClientServer::Options GrpcOptions(const Config& config) {
  ClientServer::Options options{
      .listen = config.client(),
      .client = {.request_bytes_max = static_cast<int64_t>(config.client_memory / 2),
                 .connection_age_max = config.client_connection_age},
      .certificates = ClientCertificates(config),
      .socket = base::StrCat(config.data_directory, "/tholos.sock")};
  if (config.tls_mode(config.client_tls) != "off") options.tls = NodeFiles(config);
  return options;
}

}  // namespace tholos::node
