#include "cli/load/new_rows.h"

#include <algorithm>
#include <bit>
#include <iostream>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/synchronization/mutex.h"
#include "base/checksum.h"
#include "cli/consistency.h"
#include "cli/pipeline.h"

namespace tholos::cli {
namespace {

constexpr int kLookupsInFlight = 1024;
// A key sets three bits of one word. With a word for four keys, one new key in 125 is looked up needlessly.
constexpr uint64_t kFileBytesPerFilterWord = 128;
constexpr uint64_t kFilterWordsMax = 4 << 20;

// Calls `visit` with each marker's index, the offset of its length in `values`, and that length.
template <typename Visit>
void ForEachRawValue(std::string_view values, Visit visit) {
  for (size_t marker = 0, at = 0; at < values.size(); ++marker) {
    const int32_t length = data::DecodeInt(values.substr(at, 4));
    visit(marker, at, length);
    at += 4 + static_cast<size_t>(std::max(length, 0));
  }
}

v1::Consistency LevelOfLookups(const LoadOptions& options) {
  const v1::Consistency level = ToProtoConsistency(options.consistency);
  return level == v1::CONSISTENCY_ANY ? v1::CONSISTENCY_ONE : level;
}

}  // namespace

NewRows::NewRows(const GlobalOptions& global, Connection& connection, const LoadOptions& options,
                 std::string table, std::vector<Marker> markers)
    : global_(global),
      connection_(connection),
      options_(options),
      table_(std::move(table)),
      markers_(std::move(markers)) {
  for (const Marker& marker : markers_)
    if (!marker.key.empty()) keys_.push_back(marker.key);
  LoadMemory& memory = *options_.memory;
  if (std::exchange(memory.has_looked_at_table, true) || !TableIsEmpty()) return;
  const bool knows_size = options_.file_bytes > 0 && !options_.may_be_empty;
  const uint64_t words =
      knows_size ? options_.file_bytes / kFileBytesPerFilterWord : kFilterWordsMax;
  memory.loaded_keys.resize(std::bit_ceil(std::clamp<uint64_t>(words, 1 << 14, kFilterWordsMax)));
}

bool NewRows::TableIsEmpty() const {
  v1::ExecuteRequest request;
  request.set_query(absl::StrCat("SELECT ", keys_.at(0), " FROM ", table_, " LIMIT 1"));
  request.set_consistency(LevelOfLookups(options_));
  grpc::ClientContext context;
  connection_.SetDeadline(&context);
  v1::ExecuteResponse response;
  // After an error, the rows are looked up.
  return connection_.cql().Execute(&context, request, &response).ok() &&
         response.rows().row_count() == 0 && response.rows().paging_state().empty();
}

bool NewRows::MayExist(const LoadRow& row) {
  std::vector<uint64_t>& filter = options_.memory->loaded_keys;
  if (filter.empty()) return true;
  const uint64_t hash = base::Checksum64(row.key);
  uint64_t bits = 0;
  for (const int shift : {58, 52, 46}) bits |= uint64_t{1} << (hash >> shift & 63);
  uint64_t& word = filter[hash & (filter.size() - 1)];
  return (std::exchange(word, word | bits) & bits) == bits;
}

void NewRows::UnsetNulls(std::vector<LoadRow>& window) {
  std::vector<LoadRow*> doubtful;
  for (LoadRow& row : window) {
    const bool may_exist = MayExist(row);
    if (!row.has_nulls || row.key.empty()) continue;
    may_exist ? doubtful.push_back(&row) : Unset(&row);
  }
  if (doubtful.empty()) return;
  // A row that repeats a key of its window exists by the time it is written.
  absl::flat_hash_map<std::string, const LoadRow*> first;
  for (const LoadRow* row : doubtful) first.emplace(row->key, row);
  for (const LoadRow& row : window)
    if (const auto found = first.find(row.key); found != first.end())
      found->second = std::min(found->second, &row);
  std::erase_if(doubtful, [&first](const LoadRow* row) { return first.at(row->key) != row; });
  const absl::Status status = LookUp(doubtful);
  if (!status.ok() && !std::exchange(told_of_failure_, true))
    std::cerr << "note: empty fields write tombstones in new rows too, which could not be looked "
                 "up: "
              << status.message() << "\n";
}

absl::Status NewRows::LookUp(const std::vector<LoadRow*>& rows) {
  if (rows.empty()) return absl::OkStatus();
  v1::PrepareRequest prepare;
  prepare.set_query(absl::StrCat("SELECT ", keys_[0], " FROM ", table_, " WHERE ",
                                 absl::StrJoin(keys_, " = ? AND "), " = ?"));
  grpc::ClientContext context;
  connection_.SetDeadline(&context);
  v1::PrepareResponse prepared;
  if (const grpc::Status status = connection_.cql().Prepare(&context, prepare, &prepared);
      !status.ok())
    return absl::UnavailableError(connection_.Explain(status));

  absl::Mutex mutex;
  absl::Status failure;
  const auto goes_on = [&] {
    const absl::MutexLock lock(&mutex);
    return failure.ok() && !options_.interrupted();
  };
  Pipeline session(global_, connection_.target());
  const v1::Consistency level = LevelOfLookups(options_);
  for (size_t i = 0; i < rows.size() && goes_on(); ++i) {
    v1::SessionCall call;
    v1::ExecuteRequest* request = call.mutable_execute();
    request->set_prepared_id(prepared.id());
    request->set_prepared_text(prepare.query());
    request->set_parameters_id(prepared.parameters_id());
    request->set_result_id(prepared.result_id());
    request->set_row_format(v1::ROW_FORMAT_RAW);
    request->set_consistency(level);
    request->set_raw_values(KeyOf(*rows[i]));
    session.WaitBelow(kLookupsInFlight);
    session.Submit(std::move(call), [&, row = rows[i]](const v1::SessionAnswer& answer) {
      if (!answer.has_error() && answer.execute().rows().row_count() == 0) Unset(row);
      // The write of a row with an invalid key reports that.
      if (!answer.has_error() || answer.error().code() == grpc::INVALID_ARGUMENT) return;
      const absl::MutexLock lock(&mutex);
      failure.Update(absl::UnavailableError(answer.error().message()));
    });
  }
  session.WaitBelow(1);
  return failure;
}

std::string NewRows::KeyOf(const LoadRow& row) const {
  std::string key;
  ForEachRawValue(row.values, [&](size_t marker, size_t at, int32_t length) {
    if (!markers_[marker].key.empty())
      key.append(row.values, at, 4 + static_cast<size_t>(std::max(length, 0)));
  });
  return key;
}

void NewRows::Unset(LoadRow* row) const {
  ForEachRawValue(row->values, [&](size_t marker, size_t at, int32_t length) {
    static_assert(kNullLength >> 8 == kUnsetLength >> 8, "they differ in the last byte");
    if (markers_[marker].is_cell && length == kNullLength)
      row->values[at + 3] = static_cast<char>(kUnsetLength);
  });
}

}  // namespace tholos::cli
