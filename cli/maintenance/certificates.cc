// tholos certificates: an authority of a cluster's own, and what it signs for nodes and clients.
#include <sys/stat.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "cli/json_output.h"
#include "cli/options.h"
#include "rpc/tls/certificate.h"
#include "rpc/tls/token.h"

namespace tholos::cli {
namespace {

// A clock that is behind takes a new certificate as well.
constexpr absl::Duration kBackdated = absl::Hours(1);

struct Order {
  std::string directory;  // of the authority
  std::string out;        // where to; empty: below `directory`
  std::string name;
  std::vector<std::string> hosts;
  int days = 0;
};

std::string ReadAll(const std::string& path) {
  errno = 0;
  std::ifstream file(path);
  std::ostringstream text;
  text << file.rdbuf();
  if (!file.is_open() || file.bad()) Fail(CannotOpen("read", path));
  return text.str();
}

// Whole or not at all: nodes read their files again when they change.
void WriteAll(const std::string& path, const std::string& text, mode_t mode) {
  const std::string next = path + ".new";
  const mode_t others = umask(0777 & ~mode);
  errno = 0;
  {
    std::ofstream file(next, std::ios::trunc);
    file << text;
    if (!file.flush()) Fail(CannotOpen("write", next));
  }
  umask(others);
  std::error_code error;
  std::filesystem::rename(next, path, error);
  if (error) Fail(absl::StrCat("cannot write ", path, ": ", error.message()));
}

void MakeDirectory(const std::string& path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (error) Fail(absl::StrCat("cannot make ", path, ": ", error.message()));
}

rpc::Certificate Make(const Order& order, rpc::CertificateUse use,
                      const rpc::Certificate* authority) {
  const absl::Time now = absl::Now();
  auto made = rpc::MakeCertificate({.use = use,
                                    .name = order.name,
                                    .hosts = order.hosts,
                                    .begins = now - kBackdated,
                                    .expires = now + absl::Hours(24) * order.days},
                                   authority);
  if (!made.ok()) Fail(std::string(made.status().message()));
  return *std::move(made);
}

void MakeAuthority(const Order& order) {
  const std::string key = order.directory + "/ca.key";
  if (std::filesystem::exists(key)) {
    Fail(absl::StrCat(key,
                      " already exists. A new authority would invalidate all certificates that "
                      "this one has signed"));
  }
  MakeDirectory(order.directory);
  const rpc::Certificate made = Make(order, rpc::CertificateUse::kAuthority, nullptr);
  WriteAll(key, made.key, 0600);
  WriteAll(order.directory + "/ca.crt", made.certificate, 0644);
  std::cout << "made the authority \"" << order.name << "\" in " << order.directory
            << "; keep ca.key off the nodes\n";
}

// A node's ca.crt has two authorities during a rotation. Without one of them it would refuse peers.
void AddAuthority(const std::string& path, const std::string& authority, bool keeps_others) {
  std::string trusted = keeps_others && std::filesystem::exists(path) ? ReadAll(path) : "";
  std::erase(trusted, '\r');
  if (trusted.find(std::string(absl::StripAsciiWhitespace(authority))) != std::string::npos) return;
  if (!trusted.empty()) {
    std::cout << "added this authority to those in " << path
              << "; other nodes refuse the new certificate until they trust it too\n";
    if (!trusted.ends_with('\n')) trusted += '\n';
  }
  WriteAll(path, trusted + authority, 0644);
}

// `kind`: "node" or "client", as its files are called.
void Sign(Order order, rpc::CertificateUse use, const std::string& kind) {
  if (order.name.find('/') != std::string::npos || order.name.starts_with('.'))
    Fail(absl::StrCat("'", order.name, "' cannot be the name of a directory"));
  const rpc::Certificate authority{ReadAll(order.directory + "/ca.crt"),
                                   ReadAll(order.directory + "/ca.key")};
  const std::string to =
      order.out.empty() ? absl::StrCat(order.directory, "/", kind, "s/", order.name) : order.out;
  const rpc::Certificate made = Make(order, use, &authority);
  MakeDirectory(to);
  AddAuthority(to + "/ca.crt", authority.certificate, /*keeps_others=*/!order.out.empty());
  WriteAll(absl::StrCat(to, "/", kind, ".key"), made.key, 0600);
  WriteAll(absl::StrCat(to, "/", kind, ".crt"), made.certificate, 0644);
  std::cout << "made " << to << " for "
            << (order.hosts.empty() ? order.name : absl::StrJoin(order.hosts, ", "))
            << ", valid for " << order.days << " days\n";
}

void PrintToken(const Order& order) {
  const auto token =
      rpc::MakeToken(order.name, absl::Now() + absl::Hours(24) * order.days,
                     {ReadAll(order.directory + "/ca.crt"), ReadAll(order.directory + "/ca.key")});
  if (!token.ok()) Fail(std::string(token.status().message()));
  std::cout << *token << "\n";
}

void ShowCertificates(const std::vector<std::string>& files) {
  for (const std::string& file : files) {
    const auto facts = rpc::ReadCertificate(ReadAll(file));
    if (!facts.ok()) Fail(absl::StrCat(file, ": ", std::string(facts.status().message())));
    ReportJsonOf("certificates", file,
                 JsonObject({{"purpose", JsonText(facts->purpose)},
                             {"name", JsonText(facts->name)},
                             {"hosts", JsonText(facts->hosts)},
                             {"issuer", JsonText(facts->issuer)},
                             {"expires", JsonText(facts->expires)}}));
    std::cout << file << ": " << facts->purpose << " \"" << facts->name << "\"";
    if (facts->purpose == "node") std::cout << " for " << facts->hosts;
    std::cout << ", signed by \"" << facts->issuer << "\", until " << facts->expires << "\n";
  }
}

}  // namespace

void AddCertificates(CLI::App& app) {
  CLI::App* all =
      app.add_subcommand("certificates", "Creates TLS certificates for nodes and clients");
  all->require_subcommand(1);
  const auto add = [&](const char* name, const char* what, int days,
                       const std::shared_ptr<Order>& order) {
    CLI::App* command = all->add_subcommand(name, what);
    command->add_option("directory", order->directory, "Directory of the certificate authority")
        ->required();
    command->add_option("--days", order->days, "Validity in days")
        ->check(CLI::Range(1, 36500))
        ->default_val(days);
    return command;
  };

  const auto own = std::make_shared<Order>();
  CLI::App* authority =
      add("authority", "Creates the cluster's certificate authority: ca.crt and ca.key", 3650, own);
  authority->add_option("--name", own->name, "Common name of the authority")->default_val("tholos");
  authority->callback([own] { MakeAuthority(*own); });

  const auto order = std::make_shared<Order>();
  CLI::App* node =
      add("node", "Creates a node's certificate, as a directory for its setting `certificates`",
          365, order);
  node->add_option("hosts", order->hosts,
                   "The node's advertised address, and then its other names and addresses")
      ->required();
  node->add_option("--out", order->out, "Output directory; default: DIRECTORY/nodes/HOST");
  node->callback([order] {
    order->name = order->hosts.front();
    Sign(*order, rpc::CertificateUse::kNode, "node");
  });

  const auto role = std::make_shared<Order>();
  CLI::App* client = add("client", "Creates a client certificate", 365, role);
  client
      ->add_option("role", role->name,
                   "Common name, which is the client's role if certificate_roles is on")
      ->required();
  client->add_option("--out", role->out, "Output directory; default: DIRECTORY/clients/ROLE");
  client->callback([role] { Sign(*role, rpc::CertificateUse::kClient, "client"); });

  const auto bearer = std::make_shared<Order>();
  CLI::App* token = add("token", "Prints a bearer token for gRPC logins", 30, bearer);
  token->add_option("role", bearer->name, "The role that the token logs in as")->required();
  token->callback([bearer] { PrintToken(*bearer); });

  CLI::App* show =
      all->add_subcommand("show", "Shows a certificate's names, issuer and expiry date");
  const auto files = std::make_shared<std::vector<std::string>>();
  show->add_option("files", *files, "Certificates (PEM)")->required();
  show->callback([files] { ShowCertificates(*files); });
}

}  // namespace tholos::cli
