# Says which sources are compiled in one step: reads lines "KIND SOURCE", prints "SOURCE;GROUP". Sources of different kinds
# do not go together, nor do two of which one has a name in its unnamed namespace that the other one, or a header that it
# includes, uses for anything at all: the compiler could take the one for the other. Macros and `using namespace` reach
# the sources behind, too.
BEGIN { if (!together_max) together_max = 16 }

{
  sources[++count] = $2
  kinds[count] = $1
  read_file(directory "/" $2, count)
}

END {
  for (i = 1; i <= count; ++i) {
    delete words
    delete visited
    add_words(directory "/" sources[i])
    group = i in alone ? 0 : first_group(kinds[i], i)
    if (group == 0) {
      group = ++groups
      kind_of[group] = i in alone ? "alone" : kinds[i]
    }
    ++size[group]
    for (word in words) words_of[group, word] = 1
    name_count = split(names[i], part, " ")
    for (n = 1; n <= name_count; ++n) names_of[group, part[n]] = 1
    print sources[i] ";" group
  }
}

function first_group(kind, source,    group, word, fits, part, n) {
  for (group = 1; group <= groups; ++group) {
    if (kind_of[group] != kind || size[group] >= together_max) continue
    fits = 1
    for (word in words) if ((group, word) in names_of) { fits = 0; break }
    for (n = split(names[source], part, " "); fits && n > 0; --n) if ((group, part[n]) in words_of) fits = 0
    if (fits) return group
  }
  return 0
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
