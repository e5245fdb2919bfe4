// The forms that the value of a setting can have: what it may be, how it is read, and how it is shown.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/endpoint.h"
#include "base/status_macros.h"
#include "node/config.h"

namespace tholos::node::form {

template <typename T>
struct Form {
  std::string range;  // Markdown; empty if the help says it
  // It gets the present value, and leaves it alone on an error: "expected a number from 0 to 256, found 'many'".
  std::function<absl::Status(const std::string& text, T* value)> parse;
  // As it can be given. Empty: nothing is set.
  std::function<std::string(const T& value, const Config& config)> show;
};

std::string ShowBytes(uint64_t bytes);

Form<std::string> Text();
Form<std::string> Secret();
Form<bool> Switch();
Form<int64_t> Number(int64_t low, int64_t high);
// A decimal number, of which the thousandths are kept. 0: not given.
Form<uint32_t> Thousandths(double low, double high);
Form<uint64_t> Size(const std::string& low, const std::string& high);
// 0: not given.
Form<uint64_t> SizeFrom(const std::string& low);
Form<absl::Duration> Time(const std::string& low, const std::string& high);
// It may be given as 0 too, which is kept as `none`.
Form<absl::Duration> TimeOrNone(const std::string& low, const std::string& high,
                                absl::Duration none = absl::InfiniteDuration());
// One of the words, in any letter case.
Form<std::string> Choice(const std::vector<std::string>& words);
// The same, which follows from `certificates` unless it is given.
Form<std::string> Tls(const std::vector<std::string>& words);
Form<std::string> BoundHost();
Form<base::Endpoint> Advertised();
Form<std::vector<base::Endpoint>> Seeds();
Form<uint64_t> StreamRate();
Form<repair::Options> RepairRate();

// The words are in the order of the enumerators.
template <typename T>
Form<T> Enum(const std::vector<std::string>& words) {
  const Form<std::string> choice = Choice(words);
  return {choice.range,
          [=](const std::string& text, T* value) {
            std::string word;
            THOLOS_RETURN_IF_ERROR(choice.parse(text, &word));
            *value = static_cast<T>(std::ranges::find(words, word) - words.begin());
            return absl::OkStatus();
          },
          [=](const T& value, const Config&) { return words.at(static_cast<size_t>(value)); }};
}

}  // namespace tholos::node::form
