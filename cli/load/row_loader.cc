#include "cli/load/row_loader.h"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <iterator>
#include <memory>
#include <random>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/checksum.h"
#include "base/status_macros.h"
#include "cli/load/bad_records.h"
#include "cli/load/cell_times.h"
#include "cli/load/counter_ids.h"
#include "cli/load/load_progress.h"
#include "cli/load/new_rows.h"
#include "cli/load/row_sender.h"
#include "cli/load/row_source.h"
#include "cli/load/row_windows.h"
#include "cli/progress.h"
#include "cli/table.h"
#include "client/column_type.h"

namespace tholos::cli {
namespace {

namespace pb = ::tholos::v1;

class Loader {
 public:
  Loader(const GlobalOptions& global, Connection& connection, std::istream& in,
         const LoadOptions& options)
      : global_(global),
        connection_(connection),
        options_(options),
        in_(in),
        bar_(options.file_bytes),
        bad_(options.bad_file, bar_) {}

  absl::StatusOr<LoadReport> Run() {
    progress_.file_bytes = options_.file_bytes;
    progress_.contents = options_.file_hash;
    THOLOS_ASSIGN_OR_RETURN(progress_.table_id, FindTable());
    THOLOS_ASSIGN_OR_RETURN(const std::vector<ColumnOfTable> table, ListColumns());
    for (const ColumnOfTable& column : table) {
      if (column.type.id() == data::TypeId::kCounter) counters_.insert(column.name);
    }
    auto opened = RowSource::Open(in_, options_, table);
    // What an earlier run left stays as it is.
    if (absl::IsCancelled(opened.status())) return LoadReport{.interrupted = true};
    if (absl::IsOutOfRange(opened.status())) return LoadReport();
    THOLOS_ASSIGN_OR_RETURN(rows_, std::move(opened));
    bad_.set_format(rows_->look().format);
    THOLOS_RETURN_IF_ERROR(Prepare(table));
    row_keys_ = KeysOfRows();
    progress_.layout = Layout();
    LoadProgress before;
    if (!options_.progress_file.empty()) {
      progress_.nodes = HostIds();
      if (!options_.again) before = LoadProgress::Read(options_.progress_file);
      if (before.IsOfOtherCluster(progress_)) before = LoadProgress();
      // An earlier release recorded no hash. In doubt, counters must not count twice.
      if (before.contents == 0 && (!options_.file_changed || !counters_.empty()))
        before.contents = progress_.contents;
    }
    if (before.IsOf(progress_)) {
      if (before.complete && options_.once) {
        if (options_.may_be_empty) THOLOS_RETURN_IF_ERROR(RecallAllStaticCounts());
        return LoadReport{.resumed_after = before.records, .loaded_before = true};
      }
      if (!before.complete) progress_.records = before.records;
      if (progress_.records > 0) bad_before_ = before.bad;
      if (std::error_code ignored;
          bad_before_ > 0 && !std::filesystem::exists(options_.bad_file, ignored))
        std::cerr << "warning: the " << bad_before_ << " bad rows of an earlier run are not in "
                  << options_.bad_file << ". Remove " << options_.progress_file
                  << " to load the whole file again"
                  << (counters_.empty() ? "\n"
                                        : ". Truncate the table first, or its rows count twice\n");
    }
    if (!counters_.empty()) {
      std::random_device random;
      auto ids = CounterIds::For(before, progress_, uint64_t{random()} << 32 | random());
      if (!ids.ok()) return CannotResume(ids.status());
      ids_ = *std::move(ids);
    }
    return Load();
  }

 private:
  // A field of the kind kOther has a write time or a TTL.
  enum Kind : uint8_t { kPartitionKey, kClustering, kStatic, kRegular, kOther };

  Kind KindOf(const std::string& column) const {
    const auto found =
        std::ranges::find(kinds_, column, &std::pair<std::string, std::string>::first);
    if (found == kinds_.end()) return kOther;
    if (found->second == "partition_key") return kPartitionKey;
    if (found->second == "clustering") return kClustering;
    return found->second == "static" ? kStatic : kRegular;
  }
  Kind KindOfField(size_t field) const {
    return field < field_kinds_.size() ? field_kinds_[field] : kOther;
  }

  std::string QualifiedTable() const {
    return absl::StrCat(QuoteName(options_.table.keyspace), ".", QuoteName(options_.table.table));
  }

  absl::StatusOr<std::string> FindTable() {
    grpc::ClientContext context;
    connection_.SetDeadline(&context);
    pb::GetSchemaResponse schema;
    const grpc::Status status = connection_.admin().GetSchema(&context, {}, &schema);
    if (!status.ok()) return absl::UnavailableError(connection_.Explain(status));
    for (const auto& keyspace : schema.keyspaces()) {
      if (keyspace.name() != options_.table.keyspace) continue;
      for (const auto& table : keyspace.tables()) {
        if (table.name() != options_.table.table) continue;
        for (const auto& column : table.columns()) {
          const bool is_key = column.kind() == "partition_key" || column.kind() == "clustering";
          if (is_key) keys_.push_back(column.name());
          kinds_.emplace_back(column.name(), column.kind());
        }
        // A truncated table has lost the rows of earlier runs, like one that was created again.
        return table.truncations() == 0 ? table.id()
                                        : absl::StrCat(table.id(), "/", table.truncations());
      }
    }
    return absl::NotFoundError(
        absl::StrCat("there is no table ", options_.table.keyspace, ".", options_.table.table));
  }

  std::vector<std::string> HostIds() {
    grpc::ClientContext context;
    connection_.SetDeadline(&context);
    pb::Topology topology;
    std::vector<std::string> ids;
    if (!connection_.cql().GetTopology(&context, {}, &topology).ok()) return ids;
    for (const auto& node : topology.nodes())
      ids.push_back(base::Uuid::FromBytes(node.host_id()).value_or(base::Uuid()).ToString());
    return ids;
  }

  absl::Status CannotResume(const absl::Status& why) const {
    return absl::FailedPreconditionError(
        absl::StrCat(why.message(), ". To start over, truncate the table and remove ",
                     options_.progress_file, "; without the truncation, rows count twice"));
  }

  absl::StatusOr<pb::PrepareResponse> PrepareText(const std::string& query) {
    pb::PrepareRequest request;
    request.set_query(query);
    grpc::ClientContext context;
    connection_.SetDeadline(&context);
    pb::PrepareResponse response;
    const grpc::Status status = connection_.cql().Prepare(&context, request, &response);
    if (!status.ok()) return absl::InvalidArgumentError(connection_.Explain(status));
    return response;
  }

  absl::StatusOr<std::vector<ColumnOfTable>> ListColumns() {
    THOLOS_ASSIGN_OR_RETURN(const pb::PrepareResponse all,
                            PrepareText("SELECT * FROM " + QualifiedTable()));
    std::vector<ColumnOfTable> columns;
    for (const auto& column : all.result_columns()) {
      THOLOS_ASSIGN_OR_RETURN(data::DataType type, client::ColumnType(column));
      columns.push_back(
          {column.name(), std::move(type), std::ranges::count(keys_, column.name()) > 0});
    }
    return columns;
  }

  absl::Status Prepare(const std::vector<ColumnOfTable>& table) {
    std::ranges::copy_if(rows_->look().columns, std::back_inserter(columns_),
                         [](const std::string& column) { return !column.empty(); });
    types_ = TypesOfColumns(columns_, table);
    for (const std::string& column : columns_) field_kinds_.push_back(KindOf(column));
    if (counters_.empty()) KeepTimes(table);
    // Counters have no row marker, so a row without counters of its own is nothing to write.
    const bool lacks_rows = !counters_.empty() && std::ranges::count(field_kinds_, kRegular) == 0;
    query_ = StatementOf(/*only_statics=*/lacks_rows, &markers_);
    statics_query_ = StatementOf(/*only_statics=*/true, &statics_markers_);
    auto prepared = PrepareText(query_);
    std::vector<std::string> unknown;
    for (size_t i = 0; i < columns_.size(); ++i) {
      if ((!times_.has_value() || !times_->Has(i)) &&
          std::ranges::count(table, columns_[i], &ColumnOfTable::name) == 0)
        unknown.push_back(columns_[i]);
    }
    if (!unknown.empty())
      return OfColumns(absl::InvalidArgumentError(
          absl::StrCat(prepared.ok() ? "there is no column " + unknown[0]
                                     : std::string(prepared.status().message()),
                       AdviceOnUnknown(unknown))));
    NoteOrderOfStatics(table);
    if (!prepared.ok()) return OfColumns(prepared.status());
    prepared_ = *std::move(prepared);
    return absl::OkStatus();
  }

  // While a key column has no field, the unknown field may be the one for it.
  std::string AdviceOnUnknown(const std::vector<std::string>& fields) const {
    for (const std::string& key : keys_) {
      if (std::ranges::count(columns_, key) == 0)
        return absl::StrCat(
            "; no field names the key column ", key,
            ". Correct the header, or list the columns in the order of the fields: COPY ",
            options_.table.keyspace, ".", options_.table.table, " (", key, ", ...) FROM");
    }
    // A later SKIPCOLS replaces an earlier one.
    std::vector<std::string> skipped = options_.skip_columns;
    skipped.insert(skipped.end(), fields.begin(), fields.end());
    return absl::StrCat("; SKIPCOLS = ", data::QuoteString(absl::StrJoin(skipped, ", ")),
                        " leaves ", fields.size() == 1 ? "that field" : "the unknown fields",
                        " out");
  }

  void NoteOrderOfStatics(const std::vector<ColumnOfTable>& table) const {
    const auto others = std::ranges::find(table, false, &ColumnOfTable::is_key);
    if (!rows_->look().by_position ||
        std::ranges::is_sorted(others, table.end(), {}, &ColumnOfTable::name))
      return;
    std::cerr << "note: the fields are taken in the order of SELECT *, which has static columns "
                 "before the others ("
              << absl::StrJoin(columns_, ", ")
              << "); cqlsh sorts both by name. For a file of cqlsh, list the columns in COPY\n";
  }

  void KeepTimes(const std::vector<ColumnOfTable>& table) {
    std::vector<std::string> lists;
    for (const ColumnOfTable& column : table) {
      if (column.type.id() == data::TypeId::kList && !column.type.frozen() &&
          std::ranges::count(columns_, column.name) > 0)
        lists.push_back(column.name);
    }
    const CellTimes times(columns_, {kinds_.begin(), kinds_.end()}, lists);
    if (times.empty()) return;
    if (!lists.empty())
      std::cerr << "note: lists (" << absl::StrJoin(lists, ", ")
                << ") get the time of this load, so they win over earlier writes and deletions\n";
    if (const auto untimed = times.Untimed(); !untimed.empty())
      std::cerr << "note: the file has no write times or TTLs for " << absl::StrJoin(untimed, ", ")
                << ", so these values do not expire with the others\n";
    times_ = times;
  }

  RowKeys KeysOfRows() const {
    const auto loaded = [&](std::string_view of_kind) {
      std::vector<RowKeys::Column> found;
      for (const auto& [name, kind] : kinds_) {
        const size_t index = std::ranges::find(columns_, name) - columns_.begin();
        if (kind == of_kind && index < columns_.size()) found.push_back({index, types_[index]});
      }
      return found;
    };
    return {loaded("partition_key"), loaded("clustering"), loaded("static")};
  }

  std::string Ttl() const {
    return options_.ttl_seconds ? absl::StrCat(" USING TTL ", *options_.ttl_seconds) : "";
  }

  // `markers` gets the field of each marker. An export has a record with a null clustering key for each partition that has only
  // static values, and that takes a statement of its own.
  std::string StatementOf(bool only_statics, std::vector<size_t>* markers) const {
    if (times_.has_value()) return times_->Statement(QualifiedTable(), markers, only_statics);
    for (size_t field = 0; field < columns_.size(); ++field)
      if (!only_statics || (field_kinds_[field] != kClustering && field_kinds_[field] != kRegular))
        markers->push_back(field);
    const auto is_counter = [this](size_t field) { return counters_.contains(columns_[field]); };
    std::ranges::stable_partition(*markers, is_counter);
    std::vector<std::string> added;
    std::vector<std::string> names;
    for (const size_t field : *markers) {
      const std::string name = QuoteName(columns_[field]);
      is_counter(field) ? added.push_back(absl::StrCat(name, " = ", name, " + ?"))
                        : names.push_back(name);
    }
    if (counters_.empty())
      return absl::StrCat(
          "INSERT INTO ", QualifiedTable(), " (", absl::StrJoin(names, ", "), ") VALUES (",
          absl::StrJoin(std::vector<std::string>(names.size(), "?"), ", "), ")", Ttl());
    return absl::StrCat("UPDATE ", QualifiedTable(), Ttl(), " SET ", absl::StrJoin(added, ", "),
                        " WHERE ", absl::StrJoin(names, " = ? AND "), " = ?");
  }

  // What is wrong with the columns; the place in a text that nobody wrote is left out.
  absl::Status OfColumns(const absl::Status& status) const {
    std::string message(status.message());
    const size_t place = message.find("line ");
    if (place != message.npos) {
      const size_t end = message.find_first_not_of("0123456789:", place + 5);
      if (end != message.npos && message[end] == ' ') message.erase(place, end + 1 - place);
    }
    return absl::Status(status.code(), absl::StrCat(QualifiedTable(), " (",
                                                    absl::StrJoin(columns_, ", "), "): ", message));
  }

  uint64_t Layout() const {
    const CsvLook& look = rows_->look();
    const CsvFormat& format = look.format;
    const ValueFormat& values = options_.values;
    const char marks[] = {format.delimiter,
                          format.quote,
                          format.escape,
                          values.numbers.decimal,
                          values.numbers.group,
                          format.blank_delimited ? 'b' : '-',
                          format.returns_end_lines ? 'r' : '-'};
    return base::Checksum64(absl::StrCat(
        absl::StrJoin(look.columns, "\x1f"), "\x1e", std::string(marks, sizeof(marks)), format.null,
        "\x1e", values.datetime, "\x1e", values.booleans.first, "\x1e", options_.encoding, "\x1e",
        look.records_before_rows, " ", options_.skip_rows, options_.together.empty() ? "" : "\x1e",
        options_.together,
        options_.finds_text_escapes ? ""
                                    : absl::StrCat("\x1et", static_cast<int>(format.text_escapes)),
        values.blobs == BlobFormat::kUnknown
            ? ""
            : absl::StrCat("\x1e", static_cast<int>(values.blobs))));
  }

  absl::StatusOr<LoadReport> Load() {
    LoadReport report;
    report.resumed_after = progress_.records;
    if (progress_.records > 0) {
      std::cerr << "going on after " << progress_.records << " rows\n";
    }
    if (progress_.records == 0 && !options_.bad_file.empty() && !options_.keeps_bad_file) {
      std::error_code ignored;  // of an earlier load
      std::filesystem::remove(options_.bad_file, ignored);
    }
    settled_.emplace(std::max(progress_.records, options_.skip_rows));
    started_ = saved_ = absl::Now();
    sender_.emplace(global_, connection_.target(), options_,
                    RowSender::Statement{prepared_.id(), columns_.size(), query_,
                                         times_.has_value(), statics_query_},
                    bad_, *settled_);
    // A counter's row has its own request id, which a batch could not keep.
    if (!ids_.has_value() && !options_.clears_empty.has_value()) FindNewRows();
    if (!ids_.has_value()) windows_.emplace([this](auto& window) { return Write(window); });
    const absl::StatusOr<bool> ended = SendRecords(&report);
    windows_.reset();
    sender_->Settle();
    bar_.Clear();
    report.interrupted = options_.interrupted();
    report.too_many_errors = report.too_many_errors || HasTooManyErrors(&report);
    report.bad = bad_before_ + bad_.count();
    report.loaded = sender_->written();
    report.seconds = absl::ToDoubleSeconds(absl::Now() - started_);
    const absl::Status failure = ended.ok() ? sender_->failure() : ended.status();
    const bool stopped = report.interrupted || report.too_many_errors || !failure.ok();
    progress_.complete = !stopped && *ended && report.bad == 0;
    if (ids_.has_value()) ids_->StopBefore(first_unsent_);
    Save();
    // Ctrl-C also ends the program that writes into the pipe, which truncates its output.
    if (absl::IsDataLoss(failure) && !report.interrupted) {
      return absl::DataLossError(absl::StrCat(
          failure.message(), "; rows loaded before that: ", FormatCount(report.loaded)));
    }
    if (!failure.ok() && !report.interrupted) return failure;
    return report;
  }

  void FindNewRows() {
    if (std::ranges::count(field_kinds_, kRegular) == 0 ||
        std::ranges::count(field_kinds_, kPartitionKey) == 0)
      return;
    std::vector<NewRows::Marker> markers;
    std::set<size_t> seen;
    for (const size_t field : markers_) {
      const bool is_key = KindOfField(field) <= kClustering && seen.insert(field).second;
      markers.push_back({is_key ? QuoteName(columns_[field]) : "", KindOfField(field) == kRegular});
    }
    new_rows_.emplace(global_, connection_, options_, QualifiedTable(), std::move(markers));
  }

  // Returns whether all rows were written. It runs on the thread of `windows_`.
  bool Write(std::vector<LoadRow>& window) {
    const uint64_t before = sender_->written();
    if (new_rows_.has_value()) new_rows_->UnsetNulls(window);
    sender_->Write(window);
    return sender_->written() - before == window.size();
  }

  // Returns whether it reached the end of the text. Records are numbered as if SKIPROWS had skipped rows.
  absl::StatusOr<bool> SendRecords(LoadReport* report) {
    for (uint64_t number = options_.skip_rows; number < LastRecord(); ++number) {
      report->too_many_errors = HasTooManyErrors(report);
      if (report->too_many_errors || !sender_->failure().ok()) return false;
      const absl::StatusOr<bool> more = rows_->Next();
      if (options_.interrupted()) return false;
      if (absl::IsDataLoss(more.status())) return more.status();
      if (more.ok() && !*more) return true;
      if (number < report->resumed_after) {
        if (more.ok()) RecallStaticCounts();
        continue;
      }
      ++report->read;
      const CsvReader& reader = rows_->reader();
      auto row = more.ok() ? MakeRow(number) : absl::StatusOr<LoadRow>(more.status());
      if (!row.ok()) {
        bad_.Add(BadRecords::Kind::kRead, reader.line(), reader.raw(),
                 std::string(row.status().message()));
        settled_->Add(number);
        continue;
      }
      if (ids_.has_value()) {
        sender_->LimitRetries();
        THOLOS_RETURN_IF_ERROR(ReserveId(number));
        sender_->Send(*std::move(row));
      } else {
        windows_->Add(*std::move(row));
      }
      bar_.Update(reader.bytes(), number + 1);
      Wait(started_, report->read);
      if (absl::Now() - saved_ <= absl::Seconds(1)) continue;
      // A retry must come while the cluster still remembers its id.
      if (ids_.has_value() && sender_->has_retries()) sender_->Settle();
      Save();
    }
    return false;
  }

  absl::Status ReserveId(uint64_t number) {
    const absl::Time now = absl::Now();
    const absl::Status remembered = ids_->CheckRemembered(number, now);
    if (!remembered.ok()) return CannotResume(remembered);
    if (ids_->Reserve(number, now) && !Save() && first_unsent_ == 0) {
      std::cerr << "cannot write " << options_.progress_file
                << ": if this load is interrupted, running it again counts rows twice\n";
    }
    first_unsent_ = number + 1;
    return absl::OkStatus();
  }

  uint64_t LastRecord() const {
    const uint64_t most = std::numeric_limits<uint64_t>::max() - options_.skip_rows;
    return options_.skip_rows + std::min(options_.max_rows, most);
  }

  // False if the progress file cannot be written.
  bool Save() {
    saved_ = absl::Now();
    progress_.records = settled_->prefix();
    progress_.bad = bad_before_ + bad_.count();
    if (ids_.has_value()) progress_.counters = ids_->ProgressAt(progress_.records);
    return options_.progress_file.empty() || progress_.Write(options_.progress_file);
  }

  bool HasTooManyErrors(LoadReport* report) const {
    const auto check = [report](uint64_t errors, uint64_t limit) {
      if (errors > limit) report->errors_max = limit;
      return errors > limit;
    };
    return check(bad_.count(), options_.max_errors) ||
           check(bad_.count(BadRecords::Kind::kRead), options_.max_parse_errors) ||
           check(bad_.count(BadRecords::Kind::kRefused), options_.max_insert_errors);
  }

  // Not faster than was asked for.
  void Wait(absl::Time started, uint64_t rows) const {
    if (options_.rows_per_second == 0) return;
    const absl::Time due = started + absl::Seconds(static_cast<double>(rows) /
                                                   static_cast<double>(options_.rows_per_second));
    if (due - absl::Now() > absl::Milliseconds(10)) absl::SleepFor(due - absl::Now());
  }

  // An empty collection that is not frozen is the same as null.
  bool HasValuesOfRow(const std::vector<data::Value>& values) const {
    for (size_t field = 0; field < columns_.size(); ++field) {
      const Kind kind = field_kinds_[field];
      if ((kind != kClustering && kind != kRegular) || !values[field].has_value()) continue;
      const data::DataType& type = types_[field];
      if (!type.is_collection() || !type.multi_cell() || *values[field] != data::EncodeInt(0))
        return true;
    }
    return false;
  }

  // An export repeats a static counter in each row of its partition, so only the first of them adds it.
  absl::Status KeepFirstStaticCounts(const LoadRow& row, std::vector<data::Value>* values) const {
    for (size_t field = 0; field < columns_.size() && row.statics != 0; ++field) {
      data::Value& value = (*values)[field];
      if (field_kinds_[field] != kStatic || !value.has_value() || value->empty()) continue;
      const int64_t count = data::DecodeBigint(*value);
      const auto [first, is_first] =
          options_.memory->static_counts[columns_[field]].try_emplace(row.partition, count);
      if (first->second != count)
        return absl::InvalidArgumentError(absl::StrCat(
            "column ", columns_[field], ": an earlier row of this partition has added ",
            first->second, " to this static counter, so the field must be equal or empty"));
      if (!is_first) value.reset();
    }
    return absl::OkStatus();
  }

  // For a record that an earlier run has settled, and has reported if it is bad.
  void RecallStaticCounts() {
    if (HasStaticCounters()) MakeRow(0).IgnoreError();
  }

  absl::Status RecallAllStaticCounts() {
    while (HasStaticCounters() && !options_.interrupted()) {
      const absl::StatusOr<bool> more = rows_->Next();
      if (absl::IsDataLoss(more.status()) || (more.ok() && !*more)) return more.status();
      if (more.ok()) RecallStaticCounts();
    }
    return absl::OkStatus();
  }

  bool HasStaticCounters() const {
    return !counters_.empty() && std::ranges::count(field_kinds_, kStatic) > 0;
  }

  // The length that stands for a field without a value.
  int32_t LengthOfEmpty(size_t field) {
    const Kind kind = KindOfField(field);
    if (kind <= kClustering) return kNullLength;
    if (kind == kOther || !counters_.empty() || rows_->IsMissing(field)) return kUnsetLength;
    if (kind == kStatic && !options_.clears_empty.has_value() &&
        !std::exchange(told_of_empty_, true))
      std::cerr << "note: an empty field of a static column keeps the value that its partition "
                   "has; CLEAREMPTY = TRUE deletes that\n";
    return options_.clears_empty.value_or(kind == kRegular) ? kNullLength : kUnsetLength;
  }

  absl::StatusOr<LoadRow> MakeRow(uint64_t number) {
    THOLOS_ASSIGN_OR_RETURN(std::vector<data::Value> values, rows_->Values());
    if (times_.has_value()) THOLOS_RETURN_IF_ERROR(times_->Append(options_.ttl_seconds, &values));
    LoadRow row{.record = std::string(rows_->reader().raw()),
                .number = number,
                .line = rows_->reader().line()};
    if (ids_.has_value()) row.request_id = ids_->IdOf(number);
    row_keys_->Set(values, &row);
    row.only_statics = row.statics != 0 && markers_ != statics_markers_ && !HasValuesOfRow(values);
    if (!counters_.empty()) THOLOS_RETURN_IF_ERROR(KeepFirstStaticCounts(row, &values));
    const std::vector<size_t>& markers = row.only_statics ? statics_markers_ : markers_;
    size_t bytes = 0;
    for (const size_t column : markers)
      bytes += 4 + (values[column].has_value() ? values[column]->size() : 0);
    if (bytes > kLoadBytesInFlightMax)
      return absl::InvalidArgumentError("a row of more than 48 MiB");

    row.values.resize(bytes);
    char* out = row.values.data();
    for (const size_t column : markers) {
      const data::Value& value = values[column];
      const int32_t signed_length =
          value.has_value() ? static_cast<int32_t>(value->size()) : LengthOfEmpty(column);
      row.has_nulls |= signed_length == kNullLength && !row.only_statics;
      const auto length = static_cast<uint32_t>(signed_length);
      for (int shift = 24; shift >= 0; shift -= 8) *out++ = static_cast<char>(length >> shift);
      if (value.has_value()) out += value->copy(out, value->size());
    }

    return row;
  }

  const GlobalOptions& global_;
  Connection& connection_;
  const LoadOptions& options_;
  std::istream& in_;
  std::unique_ptr<RowSource> rows_;
  ProgressBar bar_;
  BadRecords bad_;
  bool told_of_empty_ = false;
  std::vector<std::string> columns_;
  std::vector<std::string> keys_;      // the table's key columns
  std::vector<Kind> field_kinds_;      // of each of columns_
  std::vector<data::DataType> types_;  // likewise
  std::set<std::string> counters_;     // of the table
  std::vector<size_t> markers_;        // the field of each of the statement's markers
  std::vector<std::pair<std::string, std::string>> kinds_;  // of the table's columns, by name
  std::optional<RowKeys> row_keys_;
  std::optional<CellTimes> times_;
  std::string query_;
  std::string statics_query_;
  std::vector<size_t> statics_markers_;
  uint64_t bad_before_ = 0;
  pb::PrepareResponse prepared_;
  LoadProgress progress_;
  std::optional<SettledRecords> settled_;
  std::optional<CounterIds> ids_;  // only for a table of counters
  uint64_t first_unsent_ = 0;      // likewise
  absl::Time started_;
  absl::Time saved_;
  std::optional<RowSender> sender_;
  std::optional<NewRows> new_rows_;
  std::optional<RowWindows> windows_;  // while rows other than counters are read
};

}  // namespace

absl::StatusOr<LoadReport> LoadRows(const GlobalOptions& global, Connection& connection,
                                    std::istream& in, const LoadOptions& options) {
  return Loader(global, connection, in, options).Run();
}

}  // namespace tholos::cli
