// Pages: reads all that a command selects, one page after the other.
//
//   for (data::Pages pages(coordinator, command, options); pages.more();) {
//     THOLOS_CO_ASSIGN_OR_RETURN(ReadPage page, co_await pages.Next());
//     ...
//   }
//
// The source is a storage engine, a coordinator or a reader: it has Read(command, how). A page holds read memory, so let it go before
// the next one.
#pragma once

#include <utility>

#include "data/read.h"

namespace tholos::data {

template <typename Source, typename How>
class Pages {
 public:
  using Reading = decltype(std::declval<Source&>().Read(ReadCommand(), std::declval<const How&>()));

  // `source` outlives it.
  Pages(Source& source, ReadCommand command, How how)
      : source_(source), command_(std::move(command)), how_(std::move(how)) {}

  bool more() const { return !begun_ || command_.after.has_value(); }
  // After an error, the next call reads the same page again.
  Reading Next() {
    auto page = co_await source_.Read(command_, how_);
    if (!page.ok()) co_return page;
    begun_ = true;
    if constexpr (requires { page->next; }) {
      command_.after = page->next;
    } else {
      command_.after = page->more ? LastPosition(*page) : std::nullopt;
    }
    co_return page;
  }
  // It may be changed between two pages.
  ReadCommand& command() { return command_; }

 private:
  Source& source_;
  ReadCommand command_;
  const How how_;
  bool begun_ = false;
};

}  // namespace tholos::data
