// Prints every kind of statement, for tests of the parser. The product itself prints only a PrintableStatement.
#pragma once

#include <string>
#include <variant>

#include "cql/ast.h"

namespace tholos::cql {

std::string RolesToCql(const ServiceLevelStatement& statement);
std::string RolesToCql(const CancelStatement& statement);
std::string RolesToCql(const CreateRoleStatement& statement);
std::string RolesToCql(const AlterRoleStatement& statement);
std::string RolesToCql(const DropRoleStatement& statement);
std::string RolesToCql(const GrantRoleStatement& statement);
std::string RolesToCql(const GrantPermissionsStatement& statement);
std::string RolesToCql(const ListRolesStatement& statement);
std::string RolesToCql(const ListPermissionsStatement& statement);
std::string TransactionToCql(const TransactionStatement& transaction);

inline std::string AnyToCql(const Statement& statement) {
  return std::visit(
      [](const auto& each) {
        if constexpr (requires { RolesToCql(each); }) {
          return RolesToCql(each);
        } else if constexpr (requires { TransactionToCql(each); }) {
          return TransactionToCql(each);
        } else {
          return ToCql(PrintableStatement(each));
        }
      },
      statement);
}

}  // namespace tholos::cql
