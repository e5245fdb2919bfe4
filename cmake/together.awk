# Says which sources are compiled in one step: reads lines "KIND SOURCE", prints "SOURCE;GROUP". Sources of different kinds
# do not go together, nor do two of which one has a name in its unnamed namespace that the other one, or a header that it
# includes, uses for anything at all: the compiler could take the one for the other. Macros and `using namespace` reach
# the sources behind, too.
#
# With `-v recorded=FILE -v target=NAME`, a source stays in the group that FILE ("TARGET GROUP SOURCE...") gives it as long
# as it fits there. The others form new groups. So a source that comes or goes changes no recorded group but its own.
BEGIN {
  if (!together_max) together_max = 16
  while (recorded != "" && (getline line < recorded) > 0) {
    n = split(line, part, " ")
    if (part[1] != target) continue
    for (; n > 2; --n) recorded_group[part[n]] = part[2] + 0
    if (part[2] + 0 > groups) groups = part[2] + 0
  }
  first_new_group = groups + 1
}

{
  sources[++count] = $2
  kinds[count] = $1
  read_file(directory "/" $2, count)
  if (count in alone) kinds[count] = "alone " count
  # A recorded group has the kind of most of its sources: the one whose kind has changed is the one that leaves.
  if ($2 in recorded_group) {
    group = recorded_group[$2]
    if (++of_kind[group, kinds[count]] > of_kind[group, kind_of[group]]) kind_of[group] = kinds[count]
  }
}

END {
  for (i = 1; i <= count; ++i) {
    delete words
    delete visited
    add_words(directory "/" sources[i])
    group = first_group(i)
    if (group == 0) {
      group = ++groups
      kind_of[group] = kinds[i]
    }
    ++size[group]
    for (word in words) words_of[group, word] = 1
    name_count = split(names[i], part, " ")
    for (n = 1; n <= name_count; ++n) names_of[group, part[n]] = 1
    print sources[i] ";" group
  }
}

function first_group(source,    group) {
  if (sources[source] in recorded_group && fits(source, recorded_group[sources[source]])) return recorded_group[sources[source]]
  for (group = first_new_group; group <= groups; ++group) if (fits(source, group)) return group
  return 0
}

function fits(source, group,    word, part, n) {
  # Sources with seeded bugs are compiled twice, so their groups are half as large.
  if (kind_of[group] != kinds[source] || size[group] >= together_max / (kinds[source] == "seeded" ? 2 : 1)) return 0
  for (word in words) if ((group, word) in names_of) return 0
  for (n = split(names[source], part, " "); n > 0; --n) if ((group, part[n]) in words_of) return 0
  return 1
}

# Those of a file and of all that it includes which are names of some source.
function add_words(path,    part, n) {
  if (path in visited) return
  visited[path] = 1
  if (!(path in text)) read_file(path, 0)
  if (!(path in known)) {
    known[path] = ""
    for (n = split(text[path], part, " "); n > 0; --n) if (part[n] in is_name) known[path] = known[path] " " part[n]
  }
  for (n = split(known[path], part, " "); n > 0; --n) words[part[n]] = 1
  for (n = split(includes[path], part, " "); n > 0; --n) add_words(part[n])
}

# Its words and own headers; of a source also the names of its unnamed namespaces.
function read_file(path, source,    line, unnamed, part, n, seen) {
  text[path] = ""
  includes[path] = ""
  while ((getline line < path) > 0) {
    if (line ~ /^#include "/) {
      sub(/^#include "/, "", line)
      sub(/".*/, "", line)
      includes[path] = includes[path] " " root "/" line
    }
    if (source && line ~ /^#define |^using namespace /) alone[source] = 1
    if (line ~ /^#/) continue
    if (line == "namespace {") { unnamed = 1; continue }
    if (line == "}  // namespace") { unnamed = 0; continue }
    gsub(/"([^"\\]|\\.)*"/, " ", line)
    sub(/\/\/.*/, "", line)
    if (source && ((unnamed && line ~ /^[A-Za-z]/) || line ~ /^static /)) add_name(line, source)
    gsub(/(\.|->|::)[A-Za-z_0-9]+/, " ", line)
    n = split(line, part, /[^A-Za-z_0-9]+/)
    for (; n > 0; --n) if (part[n] ~ /^[A-Za-z_]/ && !(part[n] in seen)) {
      seen[part[n]] = 1
      text[path] = text[path] " " part[n]
    }
  }
  close(path)
}

# Notes the name of a definition that begins in this line.
function add_name(line, source,    part, n) {
  if (line ~ /^(template|namespace|TEST|TYPED_TEST|INSTANTIATE|static_assert)/) return
  if (line ~ /^using [^=]*;/) return
  if (line ~ /^[A-Z_0-9]+\(/) sub(/^[A-Z_0-9]+\(/, "", line)
  if (line ~ /^(class|struct|enum|union) /) sub(/ (:|final).*/, "", line)
  sub(/[^A-Za-z_0-9:<>&*, ].*/, "", line)
  n = split(line, part, /[^A-Za-z_0-9]+/)
  while (n > 0 && part[n] == "") --n
  if (n == 0) return
  names[source] = names[source] " " part[n]
  is_name[part[n]] = 1
}
