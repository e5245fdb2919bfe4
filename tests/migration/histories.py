"""Random tables, with writes and deletions that overlap. The same seed gives the same statements."""
import random
from dataclasses import dataclass

DAY = 86400
TIMEUUIDS = ["00000000-0000-1000-8080-808080808080", "8ac6d1dc-fbeb-11ee-8f4b-3b1f6b2c1a11",
             "8ac6d1dc-fbeb-11ee-7f4b-3b1f6b2c1a11", "ffffffff-ffff-1fff-bfff-ffffffffffff"]
LITERALS = {
    "ascii": ["''", "'a'", "'Z'", "'it''s'"],
    "bigint": ["0", "-1", "9223372036854775807", "-9223372036854775808"],
    "blob": ["0x", "0x00", "0xff", "0x7f80", "0x" + "ab" * 700],
    "boolean": ["true", "false"],
    "date": ["'1970-01-01'", "'1969-12-31'", "'2024-02-29'"],
    "decimal": ["0", "1.5", "-2.25", "12345678901234567890.123"],
    "double": ["0.0", "-1.5", "1e308", "5e-324", "Infinity"],
    "duration": ["1mo2d3ns", "-1h", "0s"],
    "float": ["0.0", "-1.5", "16777216.0", "-Infinity"],
    "inet": ["'127.0.0.1'", "'255.255.255.255'", "'::1'"],
    "int": ["0", "1", "-1", "2", "2147483647", "-2147483648", "blobAsInt(0x)"],
    "smallint": ["0", "-1", "32767"],
    "text": ["''", "'a'", "'B'", "'日本'", "'a\nb'", "'" + "long " * 300 + "'"],
    "time": ["'00:00:00'", "'12:00:00.5'", "'23:59:59.999999999'"],
    "timestamp": ["0", "-1", "1700000000123"],
    "timeuuid": TIMEUUIDS,
    "tinyint": ["0", "127", "-128"],
    "uuid": [*TIMEUUIDS, "123e4567-e89b-42d3-a456-426614174000"],
    "varint": ["0", "127", "128", "-129", "18446744073709551616"],
}
COMPRESSIONS = ["'enabled': false", "'class': 'LZ4Compressor', 'chunk_length_in_kb': 1, 'min_compress_ratio': 2",
                *(f"'class': '{name}Compressor', 'chunk_length_in_kb': {size}"
                  for name in ("LZ4", "Snappy", "Deflate", "Zstd") for size in (1, 16))]


@dataclass(frozen=True)
class Type:
    name: str
    inner: tuple[Type, ...] = ()
    frozen: bool = False

    def __str__(self) -> str:
        text = self.name
        if self.inner and self.name not in USER_TYPES:
            text += f"<{', '.join(map(str, self.inner))}{', 2' if self.name == 'vector' else ''}>"
        return f"frozen<{text}>" if self.frozen else text

    def is_multi_cell(self) -> bool:
        return not self.frozen and self.name in ("list", "set", "map", *USER_TYPES)


PAIR = (Type("int"), Type("text"))
USER_TYPES = {"pair": PAIR,
              "nest": (Type("pair", PAIR, True), Type("list", (Type("date"),), True), Type("boolean"))}


def type_statements() -> list[str]:
    return [f"CREATE TYPE {name} ({', '.join(f'f{i} {kind}' for i, kind in enumerate(fields))})"
            for name, fields in USER_TYPES.items()]


class History:
    """One table. Keys come from small pools and timestamps from a small range, so that writes meet."""

    def __init__(self, name: str, seed: str) -> None:
        self.name, self.random = name, random.Random(seed)
        self.counts, self.compact = self.chance(0.08), self.chance(0.08)
        self.partition = {f"p{i}": self.key_type() for i in range(self.pick(1, 1, 2, 3))}
        self.clustering = {f"c{i}": self.key_type() for i in range(self.pick(0, 1, 1, 2, 2, 3))}
        self.descending = {column: self.chance(0.35) for column in self.clustering}
        statics = self.pick(0, 1, 2) if self.clustering and not self.compact else 0
        regulars = 1 if self.compact and self.clustering else 70 if self.chance(0.04) else self.pick(1, 2, 4, 6)
        self.others = {name: Type("counter") if self.counts else self.type(2, frozen=self.compact)
                       for name in [*(f"s{i}" for i in range(statics)), *(f"v{i}" for i in range(regulars))]}
        self.pools = {column: [self.value(kind, key=True) for _ in range(2 if column in self.partition else 4)]
                      for column, kind in (self.partition | self.clustering).items()}
        self.oldest = self.pick(1, 1_700_000_000_000_000)

    def chance(self, share: float) -> bool:
        return self.random.random() < share

    def pick(self, *choices):
        return self.random.choice(choices)

    def key_type(self) -> Type:
        return self.type(1 if self.chance(0.25) else 0, frozen=True, key=True)

    def type(self, depth: int, frozen: bool, key: bool = False) -> Type:
        if depth == 0 or self.chance(0.4):
            return Type(self.pick("int", "text", *(name for name in LITERALS if name != "duration" or not key)))
        name = self.pick("list", "set", "map", "tuple", "vector", *USER_TYPES)
        if name == "vector":
            return Type(name, (Type(self.pick("float", "bigint", "smallint", "date")),))
        inner = USER_TYPES.get(name) or tuple(
            self.type(depth - 1, True, key or (i == 0 and name in ("set", "map")))
            for i in range(2 if name in ("map", "tuple") else 1))
        return Type(name, inner, name != "tuple" and (frozen or self.chance(0.25)))

    def value(self, kind: Type, key: bool = False, nested: bool = False) -> str:
        if kind.name in LITERALS:
            return self.pick(*(text for text in LITERALS[kind.name] if not (nested and text.startswith("blobAs"))))

        def part(i: int) -> str:
            return self.value(kind.inner[i], key or (i == 0 and kind.name in ("set", "map")), nested=True)

        if kind.name == "tuple" or kind.name in USER_TYPES:
            fields = ["null" if not key and self.chance(0.15) else part(i) for i in range(len(kind.inner))]
            named = ", ".join(f"f{i}: {field}" for i, field in enumerate(fields))
            return f"({', '.join(fields)})" if kind.name == "tuple" else "{" + named + "}"
        count = 2 if kind.name == "vector" else self.pick(0, 1, 2, 3)
        parts = [part(0) for _ in range(count)]
        # The two servers may keep different values of a key that a literal repeats.
        items = ", ".join([f"{each}: {part(1)}" for each in dict.fromkeys(parts)] if kind.name == "map" else parts)
        return "{" + items + "}" if kind.name in ("set", "map") else f"[{items}]"

    def create(self) -> str:
        columns = [f"{name} {kind}{' STATIC' if name[0] == 's' else ''}"
                   for name, kind in (self.partition | self.clustering | self.others).items()]
        key = ", ".join([f"({', '.join(self.partition)})", *self.clustering])
        options = ["COMPACT STORAGE"] if self.compact else []
        if self.clustering:
            order = ", ".join(f"{name} {'DESC' if down else 'ASC'}" for name, down in self.descending.items())
            options.append(f"CLUSTERING ORDER BY ({order})")
        options.append(f"compression = {{{self.pick(*COMPRESSIONS)}}}")
        return f"CREATE TABLE {self.name} ({', '.join(columns)}, PRIMARY KEY ({key})) WITH {' AND '.join(options)}"

    def alterations(self) -> list[str]:
        """Sometimes drops a column. One that is added again keeps its newer cells."""
        if self.counts or self.compact or len(self.others) < 2 or not self.chance(0.2):
            return []
        column = self.pick(*self.others)
        drop = f"ALTER TABLE {self.name} DROP {column} USING TIMESTAMP "
        if self.chance(0.5) and not any(name in str(self.others[column]) for name in USER_TYPES):
            static = " STATIC" if column[0] == "s" else ""
            return [drop + str(self.oldest + 15), f"ALTER TABLE {self.name} ADD {column} {self.others[column]}{static}"]
        del self.others[column]
        # Cassandra fails to read a table with cells that are newer than the drop of their column.
        return [drop + str(self.oldest + 30)]

    def where(self, clustering: int) -> str:
        return " AND ".join(f"{column} = {self.pick(*self.pools[column])}"
                            for column in [*self.partition, *list(self.clustering)[:clustering]])

    def change(self, column: str) -> str:
        kind = self.others[column]
        if self.counts:
            return f"{column} = {column} + {self.pick(1, -7, 2**40)}"
        if not kind.is_multi_cell() or self.chance(0.3):
            return f"{column} = {'null' if self.chance(0.15) else self.value(kind)}"
        if kind.name in USER_TYPES:
            field = self.random.randrange(len(kind.inner))
            return f"{column}.f{field} = {'null' if self.chance(0.2) else self.value(kind.inner[field])}"
        if self.chance(0.6):
            return f"{column} = {column} + {self.value(kind)}"
        if kind.name == "list":
            return f"{column} = {self.value(kind)} + {column}"
        return f"{column} = {column} - {self.value(Type('set', kind.inner[:1]))}"

    def deletion(self, using: str) -> str:
        prefix = self.random.randint(0 if self.chance(0.4) or not self.clustering else 1, len(self.clustering))
        where = self.where(prefix)
        if prefix < len(self.clustering) and self.chance(0.8):
            column = f"c{prefix}"
            for operators in self.pick([(">", ">=")], [("<", "<=")], [(">", ">="), ("<", "<=")]):
                where += f" AND {column} {self.pick(*operators)} {self.pick(*self.pools[column])}"
        return f"DELETE FROM {self.name} {using} WHERE {where}"

    def write(self) -> str:
        """Counters get no deletions here, because Cassandra does not define what a later increment does."""
        using = "" if self.counts else f"USING TIMESTAMP {self.oldest + self.random.randrange(30)}"
        if not self.counts and self.chance(0.2 if self.clustering else 0.04):
            return self.deletion(f"USING TIMESTAMP {self.oldest + self.random.randrange(22)}")
        if not self.counts and self.chance(0.25):
            using += f" AND TTL {self.pick(60, 3600, 100 * DAY, 101 * DAY)}"
        share = self.pick(0.1, 0.5, 0.9)
        columns = [column for column in self.others if self.chance(share)] or [self.pick(*self.others)]
        if self.counts or self.chance(0.5):
            where = self.where(0 if all(column[0] == "s" for column in columns) else len(self.clustering))
            return f"UPDATE {self.name} {using} SET {', '.join(map(self.change, columns))} WHERE {where}"
        values = [self.pick(*pool) for pool in self.pools.values()] + [self.value(self.others[c]) for c in columns]
        return f"INSERT INTO {self.name} ({', '.join([*self.pools, *columns])}) VALUES ({', '.join(values)}) {using}"

    def last_writes(self) -> list[str]:
        if not self.counts:
            return []
        column = self.pick(*self.others)
        where = self.where(0 if column[0] == "s" else len(self.clustering))
        return [f"DELETE {column} FROM {self.name} WHERE {where}", self.deletion("")][:self.pick(1, 2)]

    def queries(self) -> list[str]:
        times = [] if self.counts else [f"{function}({c})" for c in self.others for function in ("writetime", "ttl")]
        select = f"SELECT {', '.join([*self.pools, *self.others, *times])} FROM {self.name}"
        order = f" ORDER BY c0 {'ASC' if self.descending['c0'] else 'DESC'}" if self.clustering else ""
        return [f"SELECT * FROM {self.name}", select, *(f"{select} WHERE {self.where(0)}{order}" for _ in range(2))]
