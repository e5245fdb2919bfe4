"""Random tables and statements, for bench_statements. Each table exists at one and at ten times its size.

A table of rows has more rows in each partition then. A table of collections has more elements in each of them.
"""

import random
import struct
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from bench.shapes import WORDS, Statement, collection, int32, int64

PARTITIONS = 40
SIZES = (1, 10)
GROUP_ROWS = 5  # share the first of two clustering columns
KINDS = {"a": 4, "b": 3}  # The columns that filters and indexes use, and how many values each has.
VALUES: dict[str, Callable[[random.Random], bytes]] = {
    "int": lambda r: int32(r.randrange(10**6)),
    "bigint": lambda r: int64(r.randrange(10**12)),
    "double": lambda r: struct.pack(">d", r.random()),
    "boolean": lambda r: bytes([r.randrange(2)]),
    "timestamp": lambda r: int64(1_700_000_000_000 + r.randrange(10**9)),
    "uuid": lambda r: r.randbytes(16),
    "text": lambda r: b" ".join(r.choices(WORDS, k=r.randrange(2, 14))),
    "blob": lambda r: r.randbytes(r.randrange(10, 120)),
}


@dataclass
class Table:
    name: str
    columns: dict[str, str]  # The plain ones, and their types.
    rows: int  # in a partition, at the small size
    has_groups: bool
    descends: bool
    has_static: bool
    has_indexes: bool
    elements: int  # in each collection at the small size; 0: it has none

    @classmethod
    def draw(cls, r: random.Random, number: int) -> Table:
        has_collections = number % 3 == 2
        columns = {f"v{i}": r.choice(list(VALUES)) for i in range(r.randrange(1, 7))}
        return cls(f"t{number}", columns, rows=GROUP_ROWS if has_collections else r.choice([60, 100, 150]),
                   has_groups=not has_collections and r.random() < 0.6, descends=r.random() < 0.5, has_static=r.random() < 0.5,
                   has_indexes=number % 3 == 1, elements=r.choice([10, 20, 40]) if has_collections else 0)

    @property
    def clustering(self) -> list[str]:
        return ["c", "d"] if self.has_groups else ["c"]

    def definitions(self, size: int) -> list[str]:
        columns = ["k int", *(f"{name} int" for name in [*self.clustering, *KINDS]), *(f"{name} {kind}" for name, kind in self.columns.items())]
        columns += ["s text static"] * self.has_static + ["m map<int, text>", "tags set<int> static"] * bool(self.elements)
        order = ["c DESC" if self.descends else "c ASC", "d ASC"][:len(self.clustering)]
        return [(f"CREATE TABLE s{size}.{self.name} ({', '.join(columns)}, PRIMARY KEY (k, {', '.join(self.clustering)})) "
                 f"WITH CLUSTERING ORDER BY ({', '.join(order)})"),
                *(f"CREATE INDEX ON s{size}.{self.name} ({name}) USING 'sai'" for name in KINDS if self.has_indexes)]

    def insert(self, r: random.Random, size: int, k: int, row: int, elements: int) -> Statement:
        """The first clustering values of different partitions interleave, as times do."""
        step = row // GROUP_ROWS if self.has_groups else row
        cells = {"k": int32(k), "c": int32(step * PARTITIONS + k)} | ({"d": int32(row % GROUP_ROWS)} if self.has_groups else {})
        cells |= {name: int32(r.randrange(count)) for name, count in KINDS.items()}
        cells |= {name: VALUES[kind](r) for name, kind in self.columns.items()}
        if self.elements:
            cells["m"] = collection(elements, [part for key in range(elements) for part in (int32(key), r.choice(WORDS))])
        return f"INSERT INTO s{size}.{self.name} ({', '.join(cells)}) VALUES ({', '.join('?' * len(cells))})", list(cells.values())

    def contents(self, size: int) -> Iterator[list[Statement]]:
        """Batches of one partition each."""
        r, table = random.Random(self.name), f"s{size}.{self.name}"
        rows, elements = (self.rows, self.elements * size) if self.elements else (self.rows * size, 0)
        for k in range(PARTITIONS):
            for first in range(0, rows, 2 if elements else 20):
                yield [self.insert(r, size, k, row, elements) for row in range(first, min(rows, first + (2 if elements else 20)))]
            if self.has_static:
                yield [(f"UPDATE {table} SET s = ? WHERE k = ?", [r.choice(WORDS), int32(k)])]
            if elements:
                yield [(f"UPDATE {table} SET tags = ? WHERE k = ?", [collection(elements, map(int32, range(elements))), int32(k)])]


@dataclass
class Drawn:
    """In `text`, {t} is the table, and the markers are a partition's key and then, if there is a second, a row's first clustering value."""

    kind: str
    table: Table
    text: str
    grows: bool = False  # Its answer needs more data at the larger size.

    @property
    def writes(self) -> bool:
        return not self.text.startswith("SELECT")

    def at(self, size: int, k: int) -> Statement:
        return self.text.replace("{t}", f"s{size}.{self.table.name}"), [int32(k), int32(k + 2 * PARTITIONS)][:self.text.count("?")]


def statements_of(r: random.Random, table: Table) -> list[Drawn]:
    """One statement of each kind that the table allows, with random columns and numbers."""
    plain = [*table.columns, *KINDS, *["s"] * table.has_static]
    some = ", ".join(["k", "c", *r.sample(plain, r.randrange(1, len(plain) + 1))])
    what = some if table.elements else r.choice(["*", some])
    limit, few, keys = r.choice([1, 5, 10, 20, 50]), r.choice([1, 1, 2, 3]), f"k IN ({', '.join(map(str, r.sample(range(PARTITIONS), r.choice([3, 10, 30]))))})"
    order, extreme, kind = f"ORDER BY c {r.choice(['ASC', 'DESC'])}", f"{r.choice(['min', 'max'])}(c)", f"a = {r.randrange(KINDS['a'])}"
    row, column = "k = ? AND c = ?" + " AND d = 1" * table.has_groups, r.choice(list(table.columns))
    texts = {
        "one row": f"SELECT {what} FROM {{t}} WHERE {row}",
        "first rows": f"SELECT {what} FROM {{t}} WHERE k = ? {order} LIMIT {limit}",
        "rows from a key on": f"SELECT {what} FROM {{t}} WHERE k = ? AND c >= ? ORDER BY c ASC LIMIT {limit}",
        "count of a range": "SELECT count(*), max(a) FROM {t} WHERE k = ? AND c <= ?",
        "JSON": f"SELECT JSON {some} FROM {{t}} WHERE k = ? LIMIT {limit}",
        "write times": f"SELECT writetime({column}), ttl({column}) FROM {{t}} WHERE k = ? LIMIT {limit}",
        "first rows of a list": f"SELECT {what} FROM {{t}} WHERE {keys} PER PARTITION LIMIT {few}",
        "merge of a list": f"SELECT {what} FROM {{t}} WHERE {keys} {order} LIMIT {limit}",
        "first rows of all": f"SELECT {what} FROM {{t}} PER PARTITION LIMIT {few}",
        "first rows of a scan": f"SELECT {what} FROM {{t}} WHERE token(k) >= token(?) LIMIT {limit}",
        "distinct keys": f"SELECT DISTINCT k{', s' * table.has_static} FROM {{t}}",
        "first row of each group": f"SELECT {some} FROM {{t}} GROUP BY k",
        "extreme": f"SELECT {extreme} FROM {{t}} WHERE k = ?",
        "extremes of a list": f"SELECT k, {extreme} FROM {{t}} WHERE {keys} GROUP BY k",
        "first groups": f"SELECT c, count(*), max(a) FROM {{t}} WHERE k = ? GROUP BY c LIMIT {min(limit, 10)}",
        "update": f"UPDATE {{t}} SET b = 1 WHERE {row}",
        "condition": f"UPDATE {{t}} SET b = 1 WHERE {row} IF a >= 0",
    }
    by, filtering = ("index", "") if table.has_indexes else ("filter", " ALLOW FILTERING")
    texts |= {
        f"{by} in a partition": f"SELECT {what} FROM {{t}} WHERE k = ? AND {kind} LIMIT {min(limit, 10)}{filtering}",
        f"{by} in the table": f"SELECT {what} FROM {{t}} WHERE {kind} LIMIT {limit}{filtering}",
        f"{by} for each partition": f"SELECT {what} FROM {{t}} WHERE {kind} PER PARTITION LIMIT {few}{filtering}",
        f"{by} on two columns": f"SELECT {what} FROM {{t}} WHERE {kind} AND b = 2 LIMIT {limit}{filtering}",
    }
    growing = {"aggregate of a partition": "SELECT count(*), sum(a) FROM {t} WHERE k = ?"}
    if table.elements:
        element = r.randrange(table.elements)
        texts |= {
            "one element": f"SELECT m[{element}] FROM {{t}} WHERE {row}",
            "slice of a map": f"SELECT m[{element // 2}..{element}] FROM {{t}} WHERE {row}",
            "update of elements": f"UPDATE {{t}} SET m = m + {{1: 'one', 2: 'two', {element + 3}: 'more'}} WHERE {row}",
            "condition on an element": f"UPDATE {{t}} SET b = 1 WHERE {row} IF m[{element}] != 'nothing'",
        }
        growing = {"whole collections": f"SELECT * FROM {{t}} WHERE {row}"}
    return [Drawn(name, table, text, grows=name in growing) for name, text in (texts | growing).items()]


def draw(seed: int, count: int) -> tuple[list[Table], list[Drawn]]:
    """Writes come last, so that the reads find only SSTables."""
    r = random.Random(seed)
    tables = [Table.draw(r, number) for number in range(6)]
    drawn = [r.choice(statements_of(r, r.choice(tables))) for _ in range(count)]
    return tables, sorted(drawn, key=lambda each: each.writes)
