"""Compares materialized views on a Tholos node and a real Cassandra node.

  statements  Each line of differ-statements gives the same rows or class of error, or the difference that it names.
  histories   Each seed gives a table, three views, writes and queries. One view is built from existing rows.
              At the end a new Tholos node imports Cassandra's snapshot, and its views are checked again.

The table is the judge. The rows that pass a view's filter are copied from it to a plain table with the view's key, and
Tholos's view must answer each query like that copy. Cassandra's view may answer differently only if it disagrees with
Cassandra's own table. THOLOS_SEEDS (20) histories begin with THOLOS_SEED. A failed one prints its statements.
"""
import contextlib
import os
import re
import time
from collections import Counter
from collections.abc import Iterator

import pytest
from harness import ROOT, SEED, Cluster, eventually
from harness.real_cassandra import Connection, CqlError, Rows, cassandra
from migration.histories import History, type_statements

pytestmark = pytest.mark.long

SEEDS = range(SEED, SEED + int(os.environ.get("THOLOS_SEEDS", 20)))
ERRORS = {0: "ServerError", 0x2000: "Syntax", 0x2100: "Unauthorized", 0x2200: "Invalid", 0x2300: "Configuration",
          0x2400: "AlreadyExists"}
MACROS = {"$CREATE": "CREATE MATERIALIZED VIEW v AS SELECT",
          "$KEYS": "WHERE p IS NOT NULL AND c IS NOT NULL AND a IS NOT NULL"}
EMPTY = {"''", "0x", "blobAsInt(0x)"}
WRITES_PER_ROUND = 30
SECONDS_AFTER_ROUNDS = (0, 1, 100, 4000)  # The short TTLs are 60 and 3,600 seconds.
totals: Counter[str] = Counter()


class Server:
    """A connection to one keyspace, with a clock that the test advances."""

    def __init__(self, address: str, keyspace: str) -> None:
        self.cql, self.keyspace, self.now = Connection(address), keyspace, int(time.time())
        self.run(f"CREATE KEYSPACE IF NOT EXISTS {keyspace} WITH replication = "
                 "{'class': 'SimpleStrategy', 'replication_factor': 1}")
        self.run(f"USE {keyspace}")

    def run(self, statement: str, **options) -> Rows:
        return self.cql.run(statement, self.now, **options)

    def answer(self, statement: str, **options) -> Rows | str:
        """Returns the rows, or the class of the error. DESCRIBE loses the options whose defaults differ."""
        try:
            rows = self.run(statement, **options)
        except CqlError as error:
            return ERRORS.get(error.code, hex(error.code))
        if statement.startswith("DESCRIBE"):
            return [[re.sub(rb"\n    AND (?!comment|gc_grace).*", b"", value) for value in row] for row in rows]
        return rows

    def await_views(self) -> None:
        where = f"WHERE keyspace_name = '{self.keyspace}'"
        for (name,) in self.run(f"SELECT view_name FROM system_schema.views {where}"):
            eventually(lambda name=name: self.run(f"SELECT * FROM system.built_views {where} AND view_name = '{name.decode()}'"))

    def definition(self, view: str) -> dict[str, Rows | str]:
        where = f"WHERE keyspace_name = '{self.keyspace}'"
        return {"DESCRIBE": self.answer(f"DESCRIBE MATERIALIZED VIEW {view}"),
                "views": self.run("SELECT base_table_name, include_all_columns, where_clause, comment, gc_grace_seconds, "
                                  f"default_time_to_live FROM system_schema.views {where} AND view_name = '{view}'"),
                "columns": self.run(f"SELECT * FROM system_schema.columns {where} AND table_name = '{view}'")}


def require_same(what: str, got: Rows | str, expected: Rows | str) -> None:
    if got != expected and isinstance(got, list) and isinstance(expected, list):
        at = next(n for n in range(len(got) + 1) if got[n:n + 1] != expected[n:n + 1])
        what += f"\n  {len(got)} rows, expected {len(expected)}; row {at}:"
        got, expected = got[at:at + 1], expected[at:at + 1]
    assert got == expected, f"{what}\n  got      {got!r:.900}\n  expected {expected!r:.900}"


def outcome(server: Server, statement: str) -> dict[str, Rows | str]:
    answer = server.answer(statement)
    if isinstance(answer, str):
        return {"class": answer}
    server.await_views()
    if not statement.startswith(MACROS["$CREATE"]):
        return {"class": "ok", "rows": answer}
    result = {"class": "ok", "rows": server.answer("SELECT * FROM v")} | server.definition("v")
    server.run("DROP MATERIALIZED VIEW v")
    return result


def check_statement(servers: list[Server], line: str) -> None:
    statement, _, note = line.partition(" -- ")
    for macro, text in MACROS.items():
        statement = statement.replace(macro, text)
    ours, theirs = (outcome(server, statement) for server in servers)
    parts = [part for part in ours if ours[part] != theirs.get(part)]
    difference = f"{ours['class']}, {theirs['class']}" if "class" in parts else ", ".join(parts)
    if difference != note.partition(":")[0]:
        if parts and "class" not in parts:
            require_same(difference, ours[parts[0]], theirs[parts[0]])
        raise AssertionError(difference or "no difference")
    totals["known differences in statements"] += bool(note)


class Table(History):
    """Has the columns k0 and k1 for the keys of views. Their values come from small pools, so rows return to a key."""

    def __init__(self, seed: int) -> None:
        super().__init__(f"t{seed}", f"views {seed}")
        self.counts = self.compact = False
        self.others = {name: self.type(2, frozen=False) for name in list(self.others)[:5]}
        self.others |= {name: self.key_type() for name in ("k0", "k1")}
        self.keys = {name: [self.value(self.others[name], key=True) for _ in range(3)] for name in ("k0", "k1")}
        while len(self.partition) == 1 and EMPTY & set(self.pools["p0"]):
            self.pools["p0"] = [self.value(self.partition["p0"], key=True) for _ in range(3)]
        self.types, self.literals = self.partition | self.clustering | self.others, self.pools | self.keys
        self.oldest = self.pick(self.oldest, (int(time.time()) - 5) * 10**6)
        self.server_timestamps = self.pick(0, 0, 0.3, 1)
        self.views = [View(self, f"{self.name}_v{n}") for n in range(3)]
        self.now = 0

    def change(self, column: str) -> str:
        if column in self.keys:
            return f"{column} = {'null' if self.chance(0.15) else self.pick(*self.keys[column])}"
        return super().change(column)

    def conditional(self) -> str:
        column, row = self.pick(*self.keys), self.where(len(self.clustering))
        condition = self.pick("EXISTS", f"{column} = null", f"{column} != {self.pick(*self.keys[column])}")
        update = f"UPDATE {self.name} USING TTL {self.pick(0, 60)} SET {self.change(column)} WHERE {row} IF {condition}"
        values = ", ".join(self.pick(*pool) for pool in self.literals.values())
        return self.pick(update, f"BEGIN BATCH {update}; APPLY BATCH", f"DELETE FROM {self.name} WHERE {row} IF EXISTS",
                         f"INSERT INTO {self.name} ({', '.join(self.literals)}) VALUES ({values}) IF NOT EXISTS")

    def statement(self) -> str:
        if self.server_timestamps and self.chance(0.15):
            return self.conditional()
        text = self.write()
        if self.chance(0.15):
            # The servers order the elements differently if one batch adds to a list twice.
            others = [each for each in (self.write() for _ in range(3)) if "[" not in each]
            text = f"BEGIN {self.pick('', 'UNLOGGED ')}BATCH {'; '.join([text, *others])}; APPLY BATCH"
        if self.chance(self.server_timestamps):
            text = re.sub(r"USING TIMESTAMP \d+( AND)?", lambda found: "USING" if found[1] else "", text)
        return text


class View:
    def __init__(self, table: Table, name: str) -> None:
        self.table, self.name, self.reported = table, name, False
        self.key = [*table.pools, *table.pick([], ["k0"], ["k0"], ["k1"])]
        table.random.shuffle(self.key)
        size = table.pick(1, 1, 1, 2, 3)
        # The copy could not have an empty partition key.
        if self.key[0] != "p0" or len(table.partition) > 1:
            size = max(size, 2) if table.types[self.key[0]].name in ("ascii", "text", "blob", "int") else size
        self.partition, self.clustering = self.key[:size], self.key[size:]
        self.order = {column: table.pick("ASC", "DESC") for column in self.clustering}
        self.star = "s0" not in table.others and table.chance(0.5)
        self.others = [column for column in table.others
                       if column[0] != "s" and column not in self.key and (self.star or table.chance(0.5))]
        self.columns = self.key + self.others
        self.filter = {column: self.restriction(column) for column in table.pools if table.chance(0.12)}
        # Cassandra does not escape a quote in a filter, so the schema.cql of its snapshot would be invalid.
        self.filter = {column: text for column, text in self.filter.items() if "it''s" not in text}

    def literal(self, column: str) -> str:
        return self.table.pick(*self.table.literals[column])

    def restriction(self, column: str) -> str:
        # Cassandra refuses most filters with IN on the table's partition key.
        if self.table.chance(0.2) and column not in self.table.partition:
            return f"{column} IN ({self.literal(column)}, {self.literal(column)})"
        return f"{column} {self.table.pick('=', '<', '<=', '>', '>=')} {self.literal(column)}"

    def definitions(self) -> tuple[str, str]:
        """Returns the statements that create the view and the copy."""
        key = ", ".join([f"({', '.join(self.partition)})", *self.clustering])
        order = f" WITH CLUSTERING ORDER BY ({', '.join(map(' '.join, self.order.items()))})" if self.order else ""
        where = " AND ".join(self.filter.get(column, f"{column} IS NOT NULL") for column in self.key)
        columns = ", ".join(f"{column} {self.table.types[column]}" for column in self.columns)
        return (f"CREATE MATERIALIZED VIEW {self.name} AS SELECT {'*' if self.star else ', '.join(self.columns)} "
                f"FROM {self.table.name} WHERE {where} PRIMARY KEY ({key}){order}",
                f"CREATE TABLE {self.name}_copy ({columns}, PRIMARY KEY ({key})){order}")

    def contents(self, server: Server) -> tuple[Rows, Rows]:
        """Returns the view's rows with their write times and TTLs, and what they must be according to the table."""
        times = [f"{function}({column})" for column in self.others for function in ("writetime", "ttl")
                 if not self.table.types[column].is_multi_cell()]
        shown = self.columns + times
        # Cassandra can omit a row of the table if none of its live cells is selected.
        select = f"SELECT {', '.join([*shown, *self.table.others])} FROM "
        rows = [row for row in server.run(select + self.table.name) if None not in row[:len(self.key)]]
        for restriction in self.filter.values():
            passing = server.run(f"{select}{self.table.name} WHERE {restriction} ALLOW FILTERING")
            rows = [row for row in rows if row in passing]
        return (sorted(server.run(f"SELECT {', '.join(shown)} FROM {self.name}"), key=repr),
                sorted((row[:len(shown)] for row in rows), key=repr))

    def queries(self) -> Iterator[tuple[str, str]]:
        """Yields the selection, and what follows the view's name."""
        pick, partition = self.table.pick, ", ".join(self.partition)
        yield "*", ""
        yield "*", pick("LIMIT 3", "PER PARTITION LIMIT 1", "PER PARTITION LIMIT 2 LIMIT 5")
        yield f"DISTINCT {partition}", pick("", "LIMIT 2")
        yield f"{partition}, count(*)", f"GROUP BY {', '.join(self.partition + self.clustering[:pick(0, 1)])}"
        yield "*", f"WHERE token({partition}) {pick('>', '<=')} {self.table.random.randrange(-2**62, 2**62)}"
        column = pick(*(column for column in self.columns if column in self.table.literals))
        yield "*", f"WHERE {column} = {self.literal(column)} {pick('', 'LIMIT 2')} ALLOW FILTERING"
        yield "count(*)", "WHERE " + " AND ".join(f"{c} IN ({', '.join(self.table.literals[c])})" for c in self.partition)
        for _ in range(6):
            fixed = len(self.partition) + pick(0, 0, 0, 1, 2)
            where, rest = [f"{column} = {self.literal(column)}" for column in self.key[:fixed]], self.key[fixed:][:2]
            if rest and self.table.chance(0.5):
                bound = f"({', '.join(rest)}) {pick('>', '<=')} ({', '.join(map(self.literal, rest))})"
                where.append(pick(self.restriction(rest[0]), bound))
            order = f"ORDER BY {self.clustering[0]} {pick('ASC', 'DESC')}" if self.clustering else ""
            yield (pick("*", "*", pick(*self.columns), "count(*)"),
                   f"WHERE {' AND '.join(where)} {pick('', order)} {pick('', '', 'LIMIT 1', 'LIMIT 3')}")


def check_view(ours: Server, theirs: Server, view: View) -> None:
    rows, expected = view.contents(ours)
    require_same(f"Tholos's {view.name} against its table", rows, expected)
    ours.run(f"TRUNCATE {view.name}_copy")
    for row in expected:
        ours.run(f"INSERT INTO {view.name}_copy ({', '.join(view.columns)}) VALUES ({', '.join('?' * len(view.columns))})",
                 values=row[:len(view.columns)])
    their_rows, their_expected = view.contents(theirs)
    drifted = their_rows != their_expected
    if drifted and not view.reported:
        view.reported = True
        has, needs = ({tuple(row[:len(view.key)]) for row in each} for each in (their_rows, their_expected))
        wrong = sum(row not in their_expected for row in their_rows) - len(has - needs)
        print(f"Cassandra's {view.name} has {len(needs - has)} missing, {len(has - needs)} extra and {wrong} wrong rows")
    totals.update({"checks of a view": 1, "checks in which Cassandra's view disagrees with its table": drifted})
    for selection, rest in view.queries():
        query, page_rows = f"SELECT {selection} FROM {view.name} {rest}", view.table.pick(0, 1, 2, 5, 5000)
        answer, title = ours.answer(query, page_rows=page_rows), f"{query}, in pages of {page_rows}, against"
        require_same(f"{title} the copy", answer, ours.answer(f"SELECT {selection} FROM {view.name}_copy {rest}"))
        # Cassandra fails on some later pages of GROUP BY, so its answers are not paged.
        their_answer = theirs.answer(query)
        if their_answer == "ServerError":  # for example, on an empty map in a tuple
            totals["queries on which Cassandra fails"] += 1
            continue
        if not drifted:
            require_same(f"{title} Cassandra", answer, their_answer)
        totals.update({"queries": 1, "queries with rows": isinstance(answer, list) and bool(answer),
                       "different answers that the table explains": answer != their_answer})


def check_history(ours: Server, theirs: Server, table: Table) -> None:
    def on_both(statement: str) -> None:
        print(f"{statement}; -- at {ours.now}")
        require_same(statement, ours.run(statement), theirs.run(statement))

    ours.now = theirs.now = int(time.time())
    on_both(table.create())
    views: list[View] = []
    for number, seconds in enumerate(SECONDS_AFTER_ROUNDS):
        for view in {0: table.views[:2], 1: table.views[2:]}.get(number, []):
            definition, copy = view.definitions()
            on_both(definition)
            ours.run(copy)
            views.append(view)
            # Tholos prints the constants of a filter and orders the selected columns in its own way.
            for part in ("columns", "views", "DESCRIBE")[:1 if view.filter else 3 if view.star else 2]:
                require_same(definition, ours.definition(view.name)[part], theirs.definition(view.name)[part])
        ours.await_views()
        theirs.await_views()
        for _ in range(WRITES_PER_ROUND):
            on_both(table.statement())
        table.now = ours.now = theirs.now = ours.now + seconds
        on_both(f"SELECT * FROM {table.name}")
        for view in views:
            check_view(ours, theirs, view)


@contextlib.contextmanager
def new_tholos():
    with Cluster() as cluster:
        cluster.start(1)
        yield cluster


@pytest.fixture(scope="module")
def rival():
    with cassandra("oa", heap="2G") as node:
        yield node
    print(*(f"{number} {name}" for name, number in totals.items()), sep="\n")


def test_statements(rival, node, subtests):
    servers = [Server(address, "statements") for address in (node.address, rival.address)]
    for line in (ROOT / "tests/views/differ-statements").read_text().splitlines():
        if line and not line.startswith("#"):
            with subtests.test(line):
                check_statement(servers, line)


@pytest.mark.parametrize("seeds", [SEEDS[at:at + 10] for at in range(0, len(SEEDS), 10)], ids=lambda seeds: seeds[0])
def test_histories_and_their_import(rival, seeds, subtests, tmp_path):
    """Each keyspace has ten tables, because Cassandra's schema changes slow down with its size."""
    keyspace, tables = f"seeds_{seeds[0]}", []
    with new_tholos() as cluster:
        ours, theirs = Server(cluster.addresses[0], keyspace), Server(rival.address, keyspace)
        for statement in type_statements():
            ours.run(statement)
            theirs.run(statement)
        for seed in seeds:
            with subtests.test(seed=seed):
                check_history(ours, theirs, table := Table(seed))
                tables.append(table)
    with subtests.test("import"), new_tholos() as cluster:
        rival.copy_snapshot(keyspace, tmp_path / keyspace)
        cluster.tool("import", "--work", tmp_path / "work", tmp_path / keyspace)
        ours = Server(cluster.addresses[0], keyspace)
        ours.await_views()
        for table in tables:
            ours.now = theirs.now = max(table.now, int(time.time()))
            for view in table.views:
                require_same(f"{view.name} against Cassandra's table", view.contents(ours)[0], view.contents(theirs)[1])
                require_same(view.name, ours.definition(view.name)["columns"], theirs.definition(view.name)["columns"])
    theirs.run(f"DROP KEYSPACE {keyspace}")
