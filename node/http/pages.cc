#include "node/http/pages.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "base/strings.h"
#include "node/health/health.h"

namespace tholos::node::http {

std::string WithoutRoleNames(const std::string& metrics) {
  constexpr absl::string_view kLabel = "{role=\"";
  constexpr std::array<absl::string_view, 5> kNoRoles = {
      "(node)\"}", "(logins)\"}", "(maintenance)\"}", "(operator)\"}", "anonymous\"}"};
  std::string text;
  absl::string_view summed;  // the metric that has had roles, up to the label's value
  double sum = 0;
  const auto end_sum = [&] {
    if (!summed.empty())
      base::StrAppend(&text, summed, absl::StrFormat("(roles)\"} %.15g\n", std::exchange(sum, 0)));
    summed = {};
  };
  for (const absl::string_view line : absl::StrSplit(metrics, '\n', absl::SkipEmpty())) {
    if (!absl::StartsWith(line, summed)) end_sum();
    const size_t label = line.find(kLabel);
    const size_t name = label + kLabel.size();
    const size_t blank = line.rfind(' ');
    if (label == absl::string_view::npos ||
        std::ranges::count(kNoRoles, line.substr(name, blank - name)) > 0) {
      base::StrAppend(&text, line, "\n");
      continue;
    }
    summed = line.substr(0, name);
    if (double value = 0; absl::SimpleAtod(line.substr(blank + 1), &value)) sum += value;
  }
  end_sum();
  return text;
}

std::string WithoutTables(const std::string& metrics) {
  std::string text;
  for (const absl::string_view line : absl::StrSplit(metrics, '\n', absl::SkipEmpty())) {
    if (!absl::StartsWith(line, "tholos_table_")) base::StrAppend(&text, line, "\n");
  }
  return text;
}

std::optional<Page> Pages::Make(std::string_view path) {
  if (path == "/metrics") {
    const std::string text = WithoutRoleNames(metrics_.RenderText());
    return Page{.text = options_.hides_tables ? WithoutTables(text) : text, .type = kMetricsType};
  }
  if (path == "/healthz") return Health();
  if (path == "/readyz") return Readiness();
  if (path != "/") return std::nullopt;
  Page index{.text = "<!doctype html>\n<title>Tholos</title>\n",
             .type = "text/html; charset=utf-8"};
  for (const std::string_view link : {"/console/", "/metrics", "/healthz", "/readyz"}) {
    if (options_.has_console || link != "/console/")
      base::StrAppend(&index.text, "<p><a href=\"", link, "\">", link, "</a>\n");
  }
  return index;
}

void Pages::SetReadiness(const node::Readiness* readiness) {
  base::MutexLock lock(&mutex_);
  readiness_ = readiness;
}

void Pages::SetDrivers(const DriverDoor* drivers, std::string why_not) {
  base::MutexLock lock(&mutex_);
  drivers_ = drivers;
  why_not_ = std::move(why_not);
}

Page Pages::Health() const {
  const int shard = pulse_.stuck_shard();
  if (shard < 0) return {.text = "ok\n"};
  return {.status = 503, .text = base::StrCat("shard ", shard, " does not answer\n")};
}

Page Pages::Readiness() {
  if (Page health = Health(); health.status != 200) return health;
  base::MutexLock lock(&mutex_);
  if (drivers_ == nullptr) return {.status = 503, .text = why_not_ + "\n"};
  if (const std::string reason = readiness_->verdict().reason; !reason.empty())
    return {.status = 503, .text = reason + "\n"};
  return {.text = "ok\n"};
}

}  // namespace tholos::node::http
