#include "node/setting_forms.h"

#include <cmath>
#include <limits>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/check.h"
#include "base/host.h"
#include "base/strings.h"

namespace tholos::node {
namespace form {
namespace {

constexpr std::pair<std::string_view, int> kByteUnits[] = {{"GiB", 30}, {"MiB", 20}, {"KiB", 10}};

absl::Status Expected(std::string_view what, std::string_view found) {
  return absl::InvalidArgumentError(base::StrCat("expected ", what, ", found '", found, "'"));
}

// A form whose value is parsed whole, and shown by itself.
template <typename T, typename Parse, typename Show>
Form<T> MakeForm(std::string range, Parse parse, Show show) {
  return {std::move(range),
          [parse](const std::string& text, T* value) -> absl::Status {
            THOLOS_ASSIGN_OR_RETURN(*value, absl::StatusOr<T>(parse(text)));
            return absl::OkStatus();
          },
          [show](const T& value, const Config&) -> std::string { return show(value); }};
}

std::string Between(std::string_view low, std::string_view high) {
  return base::StrCat("`", low, "` to `", high, "`");
}

uint64_t BytesOfRow(const std::string& text) {
  const absl::StatusOr<uint64_t> bytes = ParseByteSize(text);
  THOLOS_CHECK(bytes.ok()) << text;
  return *bytes;
}

absl::Duration TimeOfRow(const std::string& text) {
  absl::Duration time;
  const bool is_time = absl::ParseDuration(text, &time);
  THOLOS_CHECK(is_time) << text;
  return time;
}

absl::StatusOr<absl::Duration> ParseTime(const std::string& text, const std::string& low,
                                         const std::string& high, std::string_view or_else) {
  absl::Duration time;
  if (absl::ParseDuration(text, &time) && time >= TimeOfRow(low) && time <= TimeOfRow(high))
    return time;
  return Expected(base::StrCat("a time from ", low, " to ", high, " such as ",
                               TimeOfRow(low) > absl::Seconds(1) ? "90m" : "500ms", or_else),
                  text);
}

// Nodes compare addresses as texts, and DNS ignores the case of names.
absl::StatusOr<base::Endpoint> ParseNodeAddress(std::string_view text, uint16_t default_port) {
  THOLOS_ASSIGN_OR_RETURN(
      base::Endpoint address,
      base::ParseHostAndPort(absl::AsciiStrToLower(base::ToAbsl(text)), default_port));
  const bool is_name = address.host.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_") ==
                       std::string::npos;
  if (is_name || base::IsIpv6(address.host)) return address;
  return Expected("an IP address or a host name", text);
}

// YAML reads [::1] as a list, so an IPv6 address is shown in quotes.
std::string ShowAddress(const std::string& text) {
  return base::IsIpv6(text) ? base::StrCat("\"", text, "\"") : text;
}

}  // namespace

std::string ShowBytes(uint64_t bytes) {
  for (const auto& [unit, shift] : kByteUnits) {
    if (bytes >> shift != 0 && bytes % (uint64_t{1} << shift) == 0)
      return base::StrCat(bytes >> shift, unit);
  }
  return base::StrCat(bytes);
}

Form<std::string> Text() {
  const auto parse = [](const std::string& text) -> absl::StatusOr<std::string> {
    if (text.empty()) return Expected("a text that is not empty", text);
    return text;
  };
  return MakeForm<std::string>("", parse, std::identity());
}

Form<std::string> Secret() {
  Form<std::string> secret = Text();
  secret.show = [](const std::string& value, const Config&) {
    return value.empty() ? "" : "(hidden)";
  };
  return secret;
}

// YAML 1.2 has true in three letter cases. YAML 1.1, which Cassandra and Ansible use, adds yes and on.
Form<bool> Switch() {
  const auto parse = [](const std::string& text) -> absl::StatusOr<bool> {
    const std::string word = absl::AsciiStrToLower(text);
    if (word == "true" || word == "yes" || word == "on") return true;
    if (word == "false" || word == "no" || word == "off") return false;
    return Expected("true or false", text);
  };
  return MakeForm<bool>("", parse, [](bool value) { return value ? "true" : "false"; });
}

Form<int64_t> Number(int64_t low, int64_t high) {
  const auto parse = [low, high](const std::string& text) -> absl::StatusOr<int64_t> {
    int64_t number = 0;
    if (absl::SimpleAtoi(text, &number) && number >= low && number <= high) return number;
    return Expected(base::StrCat("a number from ", low, " to ", high), text);
  };
  return MakeForm<int64_t>(Between(base::StrCat(low), base::StrCat(high)), parse,
                           [](int64_t value) { return base::StrCat(value); });
}

Form<uint32_t> Thousandths(double low, double high) {
  const auto parse = [low, high](const std::string& text) -> absl::StatusOr<uint32_t> {
    double number = 0;
    if (absl::SimpleAtod(text, &number) && number >= low && number <= high)
      return static_cast<uint32_t>(std::lround(number * 1000));
    return Expected(base::StrCat("a number from ", low, " to ", high, ", such as 1.5"), text);
  };
  return MakeForm<uint32_t>(
      Between(base::StrCat(low), base::StrCat(high)), parse,
      [](uint32_t value) { return value == 0 ? "" : base::StrCat(value / 1000.0); });
}

Form<uint64_t> Size(const std::string& low, const std::string& high) {
  const auto parse = [least = BytesOfRow(low), most = BytesOfRow(high)](
                         const std::string& text) -> absl::StatusOr<uint64_t> {
    THOLOS_ASSIGN_OR_RETURN(const uint64_t bytes, ParseByteSize(text));
    if (bytes >= least && bytes <= most) return bytes;
    return Expected(base::StrCat("a size from ", least, " to ", most, " bytes"), text);
  };
  return MakeForm<uint64_t>(Between(low, high), parse, ShowBytes);
}

Form<uint64_t> SizeFrom(const std::string& low) {
  const auto parse = [least =
                          BytesOfRow(low)](const std::string& text) -> absl::StatusOr<uint64_t> {
    THOLOS_ASSIGN_OR_RETURN(const uint64_t bytes, ParseByteSize(text));
    if (bytes >= least) return bytes;
    return Expected(base::StrCat("at least ", least, " bytes"), text);
  };
  return MakeForm<uint64_t>(base::StrCat("from `", low, "`"), parse,
                            [](uint64_t value) { return value == 0 ? "" : ShowBytes(value); });
}

Form<absl::Duration> Time(const std::string& low, const std::string& high) {
  return MakeForm<absl::Duration>(
      Between(low, high),
      [low, high](const std::string& text) { return ParseTime(text, low, high, ""); },
      absl::FormatDuration);
}

Form<absl::Duration> TimeOrNone(const std::string& low, const std::string& high,
                                absl::Duration none) {
  const auto parse = [low, high, none](const std::string& text) -> absl::StatusOr<absl::Duration> {
    if (absl::Duration time; absl::ParseDuration(text, &time) && time == absl::ZeroDuration())
      return none;
    return ParseTime(text, low, high, ", or 0");
  };
  return MakeForm<absl::Duration>(
      Between(low, high) + ", `0`", parse,
      [none](absl::Duration value) { return value == none ? "0" : absl::FormatDuration(value); });
}

Form<std::string> Choice(const std::vector<std::string>& words) {
  const auto parse = [words](const std::string& text) -> absl::StatusOr<std::string> {
    std::string word = absl::AsciiStrToLower(text);
    if (std::ranges::count(words, word) > 0) return word;
    const std::string most = absl::StrJoin(words.begin(), std::prev(words.end()), ", ");
    return Expected(base::StrCat(most, " or ", words.back()), text);
  };
  return MakeForm<std::string>(base::StrCat("`", absl::StrJoin(words, "`, `"), "`"), parse,
                               std::identity());
}

Form<std::string> Tls(const std::vector<std::string>& words) {
  Form<std::string> tls = Choice(words);
  tls.show = [](const std::string& value, const Config& config) { return config.tls_mode(value); };
  return tls;
}

Form<std::string> BoundHost() {
  const auto parse = [](const std::string& text) -> absl::StatusOr<std::string> {
    const auto address = ParseNodeAddress(text, 0);
    if (address.ok() && address->port == 0) return address->host;
    return Expected("an IP address or a host name, without a port", text);
  };
  return MakeForm<std::string>("", parse, ShowAddress);
}

Form<base::Endpoint> Advertised() {
  const auto parse = [](const std::string& text) -> absl::StatusOr<base::Endpoint> {
    THOLOS_ASSIGN_OR_RETURN(base::Endpoint address, ParseNodeAddress(text, 0));
    if (!base::IsWildcard(address.host)) return address;
    return Expected("an address at which others reach this node", text);
  };
  return MakeForm<base::Endpoint>("", parse, [](const base::Endpoint& address) {
    return ShowAddress(address.port == 0 ? address.host : address.ToString());
  });
}

Form<std::vector<base::Endpoint>> Seeds() {
  using Endpoints = std::vector<base::Endpoint>;
  const auto parse = [](const std::string& text) -> absl::StatusOr<Endpoints> {
    Endpoints seeds;
    for (const absl::string_view part : absl::StrSplit(text, ',', absl::SkipWhitespace())) {
      THOLOS_ASSIGN_OR_RETURN(seeds.emplace_back(),
                              ParseNodeAddress(base::ToStd(absl::StripAsciiWhitespace(part)),
                                               Settings().internode_port));
    }
    return seeds;
  };
  return MakeForm<Endpoints>("", parse, [](const Endpoints& seeds) {
    return ShowAddress(absl::StrJoin(
        seeds, ",", [](std::string* out, const base::Endpoint& seed) { *out += seed.ToString(); }));
  });
}

// A bare small number was probably meant as megabits.
Form<uint64_t> StreamRate() {
  const auto parse = [](const std::string& text) -> absl::StatusOr<uint64_t> {
    const absl::StatusOr<uint64_t> bytes = ParseByteSize(text);
    if (bytes.ok() && (*bytes == 0 || *bytes >= 64 << 10)) return *bytes;
    return Expected("0, or the bytes per second from 64KiB on, such as 32MiB", text);
  };
  return MakeForm<uint64_t>("from `64KiB`, `0`", parse, ShowBytes);
}

Form<repair::Options> RepairRate() {
  return {"",
          [](const std::string& text, repair::Options* options) {
            const bool derives = absl::AsciiStrToLower(text) == "auto";
            const absl::StatusOr<uint64_t> rate =
                derives ? repair::Options().bytes_per_second : ParseByteSize(text);
            if (!rate.ok()) return Expected("auto, 0, or a size such as 32MiB", text);
            options->derives_rate = derives;
            options->bytes_per_second = *rate;
            return absl::OkStatus();
          },
          [](const repair::Options& options, const Config&) {
            return options.derives_rate ? "auto" : ShowBytes(options.bytes_per_second);
          }};
}

}  // namespace form

absl::StatusOr<uint64_t> ParseByteSize(std::string_view text) {
  std::string_view digits = text;
  int shift = 0;
  for (const auto& [unit, bits] : form::kByteUnits) {
    if (!text.ends_with(unit)) continue;
    digits.remove_suffix(unit.size());
    shift = bits;
  }
  uint64_t number = 0;
  if (!absl::SimpleAtoi(base::ToAbsl(digits), &number) ||
      number > (std::numeric_limits<uint64_t>::max() >> shift)) {
    return form::Expected("a size such as 256MiB", text);
  }
  return number << shift;
}

}  // namespace tholos::node
