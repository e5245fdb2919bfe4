// The command line of nodetool: options with one or two dashes and several letters (-pw, -kt), which may
// stand anywhere.
//
//   nodetool -h 10.0.0.1 -p 7199 snapshot -t monday -- shop
//            `- global ---------'         `- own -'    `- argument
#pragma once

#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace tholos::cli::nodetool {

// The message says what is wrong; nodetool adds the usage and ends with 1.
class UsageError : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

struct Option {
  std::string_view names;  // "-t --tag", the first one is what Arguments knows it by
  std::string_view value;  // "<tag>"; empty: it takes none
  std::string_view help;
  std::string_view refused = {};  // why it cannot be honoured: giving it is an error
};

class Arguments {
 public:
  bool Has(std::string_view option) const { return options_.contains(option); }
  // If the option was given more than once, the last value counts.
  std::optional<std::string> Value(std::string_view option) const;
  // All values of the option, split at commas.
  std::vector<std::string> Values(std::string_view option) const;
  // A number; UsageError names the option.
  std::optional<int64_t> Number(std::string_view option) const;

  std::vector<std::string> positional;

 private:
  friend size_t TakeOption(const std::vector<Option>&, const std::vector<std::string>&, size_t,
                           Arguments*);
  std::map<std::string, std::vector<std::string>, std::less<>> options_;
};

// Takes the option that words[at] is, with its value ("-t x", "--tag x", "--tag=x"), and returns how many
// words that were; 0: it is none of `options`. Throws UsageError.
size_t TakeOption(const std::vector<Option>& options, const std::vector<std::string>& words,
                  size_t at, Arguments* out);

// Before the verb: options alone. Returns where the verb is.
size_t ParseGlobal(const std::vector<Option>& global, const std::vector<std::string>& words,
                   Arguments* out);
// After it. What begins with a dash and a digit is an argument: a token or a key.
void ParseRest(const std::vector<Option>& global, const std::vector<Option>& own,
               const std::vector<std::string>& words, size_t at, Arguments* global_out,
               Arguments* out);

}  // namespace tholos::cli::nodetool
