#include "cli/view_reader.h"
#include "cql/limits.h"

#include <algorithm>
#include <iostream>

namespace tholos::cli {

absl::StatusOr<ViewContents> ReadView(Connection& connection, const std::string& view,
                                      const std::string& columns, const std::string& where) {
  v1::ExecuteRequest request;
  request.set_query("SELECT " + columns + " FROM system_views." + view +
                    (where.empty() ? "" : " WHERE " + where));
  ViewContents contents;
  do {
    grpc::ClientContext context;
    connection.SetDeadline(&context);
    v1::ExecuteResponse response;
    const grpc::Status status = connection.cql().Execute(&context, request, &response);
    if (!status.ok())
      return absl::Status(static_cast<absl::StatusCode>(status.error_code()),
                          connection.Explain(status));
    const v1::RowsPage& page = response.rows();
    for (const v1::Row& values : page.rows()) {
      if (values.values_size() != page.columns_size())
        return absl::DataLossError("the node sent a malformed row");
      ViewContents::Row& row = contents.rows.emplace_back();
      for (int i = 0; i < page.columns_size(); ++i) row[page.columns(i).name()] = values.values(i);
    }
    for (const std::string& warning : response.warnings()) {
      auto& list =
          warning.find(" are hidden") == std::string::npos ? contents.warnings : contents.hidden;
      if (!warning.starts_with(cql::kShortPageWarning) && std::ranges::count(list, warning) == 0)
        list.push_back(warning);
    }
    request.set_paging_state(page.paging_state());
  } while (!request.paging_state().empty());
  for (const std::string& note : contents.hidden)
    if (where.empty()) std::cerr << "note: " << view << ": " << note << "\n";
  return contents;
}

}  // namespace tholos::cli
