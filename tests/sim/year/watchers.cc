#include "tests/sim/year/watchers.h"

#include <algorithm>

#include "base/strings.h"

namespace tholos::sim::year {

std::string ChangeLogOption(const World& world) {
  return world.Has(Feature::kWatch) ? " AND cdc = {'enabled': true, 'ttl': 0}" : "";
}

void Watchers::Add(const std::string& table, const std::string& where) {
  if (!world_.Has(Feature::kWatch)) return;
  Consumer& consumer = *consumers_.emplace_back(
      std::make_shared<Consumer>(world_.cluster(), "SELECT * FROM " + table + where));
  consumer.table = table;
  // Expiry sends no change.
  consumer.modelled = tables_ != nullptr && where.empty() &&
                      (table == "y.ledger" || table == "y.counters" ||
                       (table == "y.cells" && !world_.Has(Feature::kTtl)));
  // Havoc repeats writes exactly after their tombstones are purged, and then a repeat does change a row.
  consumer.watch.drops_repeats = world_.Chance(0.5) && table != "y.vault";
  consumer.watch.on_change = [this, &consumer](const auto& change, const auto& values) {
    CheckMonotonic(consumer, change, values);
  };
  consumer.watch.crashes = [&consumer, random = world_.cluster().simulation().Stream(
                                           "crashes of " + table + where)]() mutable {
    return !consumer.audited && random.Chance(0.03);
  };
  consumer.watch.on_cursor = [this, &consumer] {
    if (consumer.watch.caught_up) CheckCaughtUp(consumer);
  };
  world_.Spawn(Roam(this, consumers_.back()));
}

void Watchers::Stop() {
  for (const auto& consumer : std::exchange(consumers_, {})) {
    consumer->stopped = true;
    consumer->watch.Disconnect();
  }
}

void Watchers::ExcuseRows(const std::string& table, const std::set<int64_t>& rows) {
  for (const auto& consumer : consumers_)
    if (consumer->table == table) consumer->excused.insert(rows.begin(), rows.end());
}

// While all nodes stand still for hours, it checks less and less often.
Task<void> Watchers::Roam(Watchers* self, std::shared_ptr<Consumer> consumer) {
  World& world = self->world_;
  const double leaves = world.Pick<double>({0, 0.05, 0.5});
  const int offline_millis_max = world.Pick<int>({100, 5000, 60000});
  for (absl::Duration pause; !consumer->stopped; co_await base::SleepFor(pause)) {
    pause = world.Serving().empty() ? pause * 1.2 + absl::Seconds(1) : world.Millis(100, 1500);
    if (consumer->audited) continue;
    consumer->watch.pause = world.Chance(0.2) ? world.Millis(0, 1000) : absl::ZeroDuration();
    if (!consumer->watch.connected()) {
      self->Reconnect(*consumer);
    } else if (world.Chance(leaves)) {
      consumer->watch.Disconnect();
      pause = world.Millis(0, offline_millis_max);
    }
  }
}

// The drill and havoc record nothing on the timeline.
bool Watchers::MayHaveLostSince(const Consumer& consumer, Micros since) {
  const Timeline& timeline = world_.timeline();
  return consumer.table == "y.vault" || consumer.table.starts_with("d.") ||
         Overlaps(timeline.ring_changes, since, kNever) ||
         Overlaps(timeline.replica_losses, since, kNever) ||
         Overlaps(timeline.damages, since, kNever);
}

void Watchers::Reconnect(Consumer& consumer) {
  WatchConsumer& watch = consumer.watch;
  if (world_.Serving().empty()) return;
  const std::string ended =
      base::StrCat("the watch of ", watch.request.query, " ended with ", watch.status.ToString());
  if (absl::IsOutOfRange(watch.status)) {
    world_.Note(ended);
    if (!MayHaveLostSince(consumer, consumer.current_at - 5 * kSecond)) world_.Violation(ended);
    watch.request.cursor.clear();
  } else if (!watch.status.ok() && !absl::IsUnavailable(watch.status) &&
             !absl::IsInvalidArgument(watch.status)) {
    world_.Violation(ended);
  }
  consumer.values.clear();
  const bool local = !consumer.audited && world_.Sometimes(Feature::kOtherLevels, 0.3);
  watch.request.options.consistency =
      local ? coordinator::ConsistencyLevel::kLocalQuorum : coordinator::ConsistencyLevel::kQuorum;
  consumer.stream =
      world_.NewRequest(world_.AnyNode(), local ? Level::kLocalQuorum : Level::kQuorum,
                        "WATCH " + watch.request.query);
  watch.Connect(consumer.stream->node);
}

// Like any read, a stream may show a failed write that a ring change or a loss then undoes.
void Watchers::CheckMonotonic(Consumer& consumer, const watch::Change& change,
                              const WatchConsumer::Values& values) {
  if (change.kind == watch::Change::Kind::kReset) {
    world_.Note("reset of " + consumer.watch.request.query);
    return consumer.values.clear();
  }
  if (values.size() < 3 || !values[1].has_value()) return;
  auto& history = consumer.values[{NumberOf(*values[0]), NumberOf(*values[1])}];
  const data::Value& value = values.back();
  if (!history.empty() && history.back().first == value) return;
  for (const auto& [earlier, since] : history) {
    const bool goes_back =
        value.has_value() && (consumer.table == "y.counters" ? value < earlier : value == earlier);
    if (goes_back && !MayHaveLostSince(consumer, since))
      world_.Violation(base::StrCat("in a watch of ", consumer.table, ", row ",
                                    NumberOf(*values[1]), " of partition ", NumberOf(*values[0]),
                                    " went back to ", NumberOf(value.value_or(""))));
  }
  history.emplace_back(value, world_.now());
}

Task<void> Watchers::CatchUp(Consumer& consumer) {
  // With so little memory a batch has a few changes, and a pause after each would use up the time.
  if (world_.cluster().settings().Has("small_watch_memory"))
    consumer.watch.pause = absl::ZeroDuration();
  const auto attempt = [&]() -> Task<absl::Status> {
    const absl::Status ended = consumer.watch.status;
    if (!consumer.watch.connected()) Reconnect(consumer);
    co_return consumer.watch.caught_up ? absl::OkStatus()
                                       : absl::UnavailableError(ended.ToString());
  };
  co_await world_.Insist("catching up with " + consumer.watch.request.query, attempt,
                         absl::Milliseconds(50));
}

void Watchers::CheckCaughtUp(Consumer& consumer) {
  consumer.current_at = consumer.stream->ended = world_.now();
  if (!consumer.modelled) return;
  Answer copy;
  for (const cql::ResultColumn& column : consumer.watch.columns->all)
    copy.columns.push_back(column.name);
  for (WatchConsumer::Row& row : consumer.watch.Rows()) copy.rows.push_back(std::move(row.values));
  tables_->CheckCopy(consumer.table.substr(2), *consumer.stream, copy);
}

Task<void> Watchers::CheckAcknowledged() {
  for (const auto& consumer : consumers_) {
    if (!consumer->modelled) continue;
    consumer->audited = true;
    consumer->watch.Disconnect();
    co_await CatchUp(*consumer);
    consumer->audited = false;
  }
}

Task<absl::Status> Watchers::Compare(Consumer& consumer) {
  co_await CatchUp(consumer);
  const Answer table = co_await world_.Send(
      world_.NewRequest(world_.AnyNode(), Level::kAll, consumer.watch.request.query));
  if (!table.status.ok()) co_return table.status;
  std::map<WatchConsumer::Values, int> surplus;
  for (const auto& row : table.rows) --surplus[row];
  // A consumer reads such rows again by itself. If the last one of a partition is gone, a static row shows alone.
  std::set<std::pair<data::Value, data::Value>> expired;
  for (const WatchConsumer::Row& row : consumer.watch.Rows()) {
    ++surplus[row.values];
    if (row.first_expiry != 0 && row.first_expiry <= world_.now() / kSecond + 1)
      expired.insert({{row.values[0], row.values[1]}, {row.values[0], std::nullopt}});
  }
  std::string wrong;
  for (const auto& [row, count] : surplus) {
    if (count == 0 || expired.contains({row[0], row[1]}) || wrong.size() > 500) continue;
    if (!consumer.excused.empty() && consumer.excused.contains(NumberOf(row[1].value_or(""))))
      continue;
    wrong += count > 0 ? "\n    only in the copy:" : "\n    only in the table:";
    for (const data::Value& value : row)
      base::StrAppend(&wrong, " ", value.has_value() ? base::StrCat(NumberOf(*value)) : "null");
  }
  co_return wrong.empty() ? absl::OkStatus() : absl::DataLossError(wrong);
}

// A stream that is open stays open, so a lost notification shows.
Task<void> Watchers::CheckCopies() {
  for (const auto& consumer : consumers_) {
    consumer->audited = true;
    co_await world_.Insist(
        "an exact copy of " + consumer->watch.request.query, [&] { return Compare(*consumer); },
        absl::Seconds(1));
    consumer->audited = false;
    ++world_.report().reads;
  }
}

}  // namespace tholos::sim::year
