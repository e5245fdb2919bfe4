#include "cli/maintenance/logins.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <memory>

#include "cli/connection.h"
#include "cli/json_output.h"
#include "cli/table.h"

namespace tholos::cli {
namespace {

template <typename Request>
void CallLogins(const GlobalOptions& global,
                grpc::Status (v1::Admin::Stub::*method)(grpc::ClientContext*, const Request&,
                                                        v1::Logins*),
                const Request& request) {
  Connection connection(global);
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  v1::Logins logins;
  const grpc::Status status = (connection.admin().*method)(&context, request, &logins);
  if (status.error_code() == grpc::UNIMPLEMENTED) Fail("this node runs a release before 0.7");
  if (!status.ok()) Fail(connection.Explain(status));
  ReportJson("logins", logins);
  std::vector<std::vector<std::string>> rows;
  for (const v1::Logins::Node& node : logins.nodes())
    rows.push_back(
        {node.address(), node.passwords() ? "yes" : "no", node.permissions() ? "yes" : "no"});
  std::ranges::sort(rows);
  std::cout << RenderListing({{"Address"}, {"Passwords"}, {"Permissions"}}, rows)
            << (logins.recorded()
                    ? "A node does not start with less. A new one needs as much as any.\n"
                    : "Nothing is recorded until the upgrade is final: see `tholos upgrade`.\n");
}

}  // namespace

void AddLogins(CLI::App& app, GlobalOptions& global) {
  CLI::App* logins = app.add_subcommand(
      "logins", "Shows which nodes must ask for passwords and enforce permissions");
  logins->require_subcommand(0, 1);
  CLI::App* open = logins->add_subcommand(
      "open", "Lets nodes start without passwords, or without permissions; then restart them so");
  CLI::Option* everyone = open->add_flag("--everyone-can-do-everything")
                              ->description("Nodes may start with authenticator: allow_all");
  CLI::Option* every_role = open->add_flag("--every-role-can-do-everything")
                                ->description("Nodes may start with authorizer: allow_all")
                                ->excludes(everyone);
  open->callback([&global, everyone, every_role] {
    if (!everyone->as<bool>() && !every_role->as<bool>())
      Fail(
          "this exposes all data. Give --everyone-can-do-everything to turn passwords off, or "
          "--every-role-can-do-everything to turn only permissions off");
    v1::OpenLoginsRequest request;
    request.set_without_passwords(everyone->as<bool>());
    CallLogins(global, &v1::Admin::Stub::OpenLogins, request);
  });
  logins->callback([logins, &global] {
    if (logins->get_subcommands().empty())
      CallLogins(global, &v1::Admin::Stub::GetLogins, v1::GetLoginsRequest());
  });
}

}  // namespace tholos::cli
