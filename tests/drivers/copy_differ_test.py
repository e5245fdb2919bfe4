"""Generates awkward CSV files, and loads each with cqlsh, with COPY FROM of `tholos cql`, and with `tholos load`.

cqlsh parses a file by itself, so all three load into one Tholos node. A file has one awkward field, which keeps a note from excusing
another field. Both of our loaders must store what cqlsh stores, refuse the row, or print a note. Any other difference must be
listed here. THOLOS_FILES (1,000) is the number of files.
"""

import csv
import io
import json
import math
import os
import random
import re
import subprocess
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime

import pytest
from cluster.one_node import OneNode
from harness import NO_LOGIN, SEED
from harness.real_cassandra import cqlsh

pytestmark = pytest.mark.long

FILES = int(os.environ.get("THOLOS_FILES", 1000))
PIECES = ["a", "Harbour", "401(k)", "f()", "set()", "(2019, uncut)", "[x]", "{y}", ")", "(", "]", "https://example.org/a", "10:30", ": ",
          ",", ";", "|", "\t", " ", " ", "'", "''", '"', "\\", "\\n", "C:\\dir", "\\N", "\n", "\r\n", "null", "None", "NA", "é", "\u00a0",
          "^"]
SIMPLE = {
    "double": {"inf": math.inf, "-inf": -math.inf, "Infinity": math.inf, "+Inf": math.inf, "1e3": 1000, "1.5": 1.5, " 2.5": 2.5,
               "1.234": 1.234, "2,5": 2.5, "1,234.5": 1234.5},
    "int": {"7": 7, "+7": 7, "007": 7, "7.0": 7, "1 000": 1000, " 7 ": 7},
    "boolean": {"True": True, "false": False, "yes": True, "1": True, "no": False, " true": True},
    "blob": {"0xcafe": b"\xca\xfe", "yv4=": b"\xca\xfe", "0x": b""},
    "timestamp": {text: datetime(2026, 1, 31, 10) for text in ("2026-01-31 10:00:00", "2026-01-31T10:00:00Z", "2026-01-31 12:00:00+0200",
                                                               "2026-01-31 10:00:00.000+0000", "1769853600000")},
}
CONTAINERS = ["list<text>", "set<text>", "map<text, text>", "tuple<text, text>", "frozen<place>", "list<frozen<list<text>>>",
              "map<text, frozen<list<text>>>", "list<frozen<place>>"]
TYPES = ["text"] * 6 + list(SIMPLE) + CONTAINERS
REFUSED = "no row"


@dataclass
class File:
    number: int
    type: str
    meant: object  # the value, as `plain` gives it
    field: str  # before the CSV writer has quoted it
    line: str
    options: dict

    def copy(self, keyspace, more=""):
        return f"COPY {keyspace}.t{TYPES.index(self.type)} FROM '{self.number}.csv' WITH {self.clause()}{more};"

    def clause(self):
        return " AND ".join(["HEADER = true", *(f"{name} = '{value}'" for name, value in self.options.items())])


# The reason, and what it does to a text. Once that is done to both rows, they must be equal.
LOSSES_OF_CQLSH = {
    "cqlsh turns CR inside a field into LF": lambda text, _: re.sub("[\r\n]+", "\n", text),
    "cqlsh strips no-break spaces around an element": lambda text, file: text.strip() if "\u00a0" in text and file.type != "text" else text,
    "cqlsh takes a quoted empty text, or a quoted word for null, for null":
        lambda text, file: None if text == file.options.get("NULL", "") else text,
}
# The reason, and where it applies. We must have stored what the file's writer meant.
ERRORS_OF_CQLSH = {
    "cqlsh does not read doubled quotes unless ESCAPE is the quote": lambda file: '""' in file.line and '"' in file.field,
    "cqlsh ignores the time after a T, and adds an offset instead of subtracting it": lambda file: file.type == "timestamp",
}


def with_loss(value, loss, file):
    if isinstance(value, list):
        parts = [with_loss(part, loss, file) for part in value]
        return sorted(parts, key=repr) if file.type.startswith("set") else parts
    return loss(value, file) if isinstance(value, str) else value


def plain(value):
    """Lists for all containers, and lists of pairs for maps."""
    if isinstance(value, Mapping):
        return [[plain(key), plain(each)] for key, each in value.items()]
    return [plain(each) for each in value] if hasattr(value, "__iter__") and not isinstance(value, str | bytes) else value


class Generator:
    def __init__(self, seed, directory):
        self.random, self.directory = random.Random(seed), directory

    def text(self):
        return "".join(self.random.choices(PIECES, k=self.random.choice([0, 1, 1, 2, 2, 3])))

    def value(self, kind, quote, blank):
        """Returns a value and its literal."""
        def join(brackets, parts):
            return brackets[0] + ("," + blank).join(parts) + brackets[1]

        kind = re.sub("^frozen<(.*)>$", r"\1", kind)
        if kind == "text":
            text = self.text()
            return text, quote(text)
        if kind.startswith("map"):
            key, (value, literal) = self.text(), self.value(kind[len("map<text, "):-1], quote, blank)
            return sorted([[key, value], ["~", value]]), join("{}", [f"{quote(each)}:{blank}{literal}" for each in (key, "~")])
        element = kind[len("list<"):-1] if kind.startswith("list") else "text"
        values, literals = zip(*(self.value(element, quote, blank) for _ in range(2)), strict=True)
        if kind == "place":
            return list(values), join("{}", [f"{name}:{blank}{each}" for name, each in zip(("town", "street"), literals, strict=True)])
        if kind.startswith("set"):
            return sorted(set(values)), join("{}", literals)
        return list(values), join("()" if kind.startswith("tuple") else "[]", literals)

    def field(self, kind):
        if kind in SIMPLE:
            text, value = self.random.choice(list(SIMPLE[kind].items()))
            return value, text
        quotes = [str, str, lambda text: "'" + text.replace("'", "''") + "'", repr, lambda text: json.dumps(text, ensure_ascii=False)]
        return self.value(kind, str if kind == "text" else self.random.choice(quotes), self.random.choice(["", " "]))

    def file(self, number):
        choice = self.random.choice
        kind = choice(TYPES)
        meant, field = self.field(kind)
        delimiter, escape, ending = choice(",,,;|\t"), choice([None, None, "\\", "\\", "^"]), choice(["\n", "\r\n"])
        options = {"NULL": choice(["NA", "null"])} if self.random.random() < 0.2 else {}
        if delimiter != ",":
            options["DELIMITER"] = delimiter
        if escape == "^" or self.random.random() < 0.4:
            options["ESCAPE"] = escape or '"'
        out = io.StringIO()
        quoting = choice([csv.QUOTE_MINIMAL, csv.QUOTE_ALL, *([csv.QUOTE_NONE] if escape else [])])
        csv.writer(out, delimiter=delimiter, escapechar=escape, doublequote=not escape, quoting=quoting).writerow([number, field])
        line = out.getvalue().removesuffix("\r\n")
        if escape and self.random.random() < 0.3:
            line = line.replace("'", escape + "'")
        if self.random.random() < 0.1:
            line = line.replace(delimiter, delimiter + " ", 1)
        (self.directory / f"{number}.csv").write_bytes(f"k{delimiter}v{ending}{line}{ending}".encode())
        return File(number, kind, meant, field, line, options)


def verdict(file, theirs, ours, output):
    """Returns None for a difference that nothing explains."""
    if ours == theirs:
        return "equal" if ours != REFUSED else "both refuse"
    if ours == REFUSED:
        return "we refuse" if "not loaded" in output else None
    if re.search("cqlsh|base64", output):
        return "we print a note"
    if theirs == REFUSED:
        return "listed: cqlsh refuses a form that we read"
    for reason, applies in ERRORS_OF_CQLSH.items():
        if ours in (file.meant, f" {file.meant}") and applies(file):
            return f"listed: {reason}"
    for reason, loss in LOSSES_OF_CQLSH.items():
        ours, theirs = with_loss(ours, loss, file), with_loss(theirs, loss, file)
        if ours == theirs:
            return f"listed: {reason}"
    return None


@pytest.fixture
def cluster():
    with OneNode() as cluster:
        cluster.start()
        yield cluster


def test_both_loaders_store_what_cqlsh_stores(cluster, subtests):
    session, env = cluster.login(), {"HOME": str(cluster.files), "TZ": "UTC", "PYTHONUTF8": "1"}
    for keyspace in "cqlsh", "copied", "loaded":
        session.execute(f"CREATE KEYSPACE {keyspace} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}}")
        session.execute(f"CREATE TYPE {keyspace}.place (town text, street text)")
        for kind in set(TYPES):
            session.execute(f"CREATE TABLE {keyspace}.t{TYPES.index(kind)} (k int PRIMARY KEY, v {kind})")
    generator = Generator(SEED, cluster.files)
    files = [generator.file(number) for number in range(FILES)]
    shells = []
    # A COPY of cqlsh sleeps for half a second, and until its timeout if a record has several lines.
    more = " AND NUMPROCESSES = 1 AND CHILDTIMEOUT = 5"
    for part in range(8):
        (cluster.files / f"{part}.cql").write_text("".join(file.copy("cqlsh", more) + "\n" for file in files[part::8]))
        shells.append(subprocess.Popen([cqlsh(), cluster.node.address, "-u", "tholos", "-p", "secret", "-f", f"{part}.cql"],
                                       cwd=cluster.files, env=os.environ | env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        cluster.callback(shells[-1].kill)
    for shell in shells:
        shell.wait()

    def stored(keyspace, file):
        row = session.execute(f"SELECT v FROM {keyspace}.t{TYPES.index(file.type)} WHERE k = {file.number}").one()
        return REFUSED if row is None else plain(row[0])

    verdicts = Counter()
    for file in files:
        theirs, found = stored("cqlsh", file), []
        load = ["load", "--again", "--table", f"loaded.t{TYPES.index(file.type)}", "--with", file.clause(), f"{file.number}.csv"]
        for keyspace, command in ("copied", ["cql", "-e", file.copy("copied")]), ("loaded", load):
            done = cluster.run(*command, on=cluster.node.socket, cwd=cluster.files, env=NO_LOGIN | env)
            ours = stored(keyspace, file)
            found.append((ours, verdict(file, theirs, ours, done.stderr)))
        result = found[0][1] if found[0] == found[1] else None
        verdicts[result] += 1
        with subtests.test(file=file.number):
            assert result, f"{file}\n  cqlsh: {theirs!r}\n  COPY, load: {found}"
    for name, number in verdicts.most_common():
        print(f"{number:6} {name or 'unexplained'}")
    assert verdicts["equal"] >= FILES / 4, "so few rows are equal that cqlsh has probably not run"
