"""Writes and deletes in several kinds of table, and a model of what a node must have after it has acknowledged them.

The model divides each table into items that change independently: partitions, or the elements of a collection. The state of an item
is a dict of versions, and is empty if the item does not exist. Each write has a new version, from which its blob follows.

An item has at most one request in flight. After a power cut it must therefore be in one of two states: the last acknowledged one,
or the one that its unacknowledged request would leave.
"""
import collections
import contextlib
import itertools
import random
from typing import NamedTuple

from power.connection import SERIAL, ServerError, collection_parts, int32, number, sized

KEYSPACE = "k"
REQUESTS_IN_FLIGHT = 48
PARTITIONS, ROWS_PER_PARTITION = 3000, 6
NOISE = random.Random(0).randbytes(1 << 20)


class DataLoss(AssertionError):
    """What the node acknowledged before a cut cannot be read after it."""


class Unreadable(DataLoss):
    """The node does not start after a cut, or fails a read."""


class Change(NamedTuple):
    statement: str
    values: tuple
    state_after: dict


def noise(version, size):
    start = version * 7919 % (len(NOISE) - size)
    return NOISE[start:start + size]


def checked_version(cell, blob, blob_of):
    """The version in the cell if the blob belongs to it, and otherwise a text that no state of the model has."""
    return number(cell) if cell and blob == blob_of(number(cell)) else "other bytes"


def without(state, *keys):
    return {key: version for key, version in state.items() if key not in keys}


class Rows:
    """Overwrites, and deletes of rows, ranges and partitions. An item is a partition, with a version for each clustering key.

    The other tables have the same members. `weight` is the table's share of the requests, and `read` returns the state of each item.
    """

    KINDS = 20

    def __init__(self, name, weight, compaction, gc_grace_seconds=0):
        self.name, self.weight = f"{KEYSPACE}.{name}", weight
        self.definition = ("(p int, c int, version int, kind int, v blob, PRIMARY KEY (p, c)) "
                           f"WITH gc_grace_seconds = {gc_grace_seconds} AND compaction = {{'class': '{compaction}CompactionStrategy'}}")
        self.statements = {"update": f"UPDATE {self.name} SET version = ?, kind = ?, v = ? WHERE p = ? AND c = ?",
                           "delete row": f"DELETE FROM {self.name} WHERE p = ? AND c = ?",
                           "delete range": f"DELETE FROM {self.name} WHERE p = ? AND c < ?",
                           "delete partition": f"DELETE FROM {self.name} WHERE p = ?"}

    @staticmethod
    def blob(version):
        return noise(version, 100_000 if version % 199 == 0 else version * 31 % 6000)

    def pick_item(self, generator):
        return generator.randrange(PARTITIONS)

    def change(self, generator, p, state, version):
        c, draw = generator.randrange(ROWS_PER_PARTITION), generator.random()
        if draw < 0.85:
            return self.update(p, c, state, version)
        if draw < 0.94:
            return Change(self.statements["delete row"], (p, c), without(state, c))
        if draw < 0.98:
            return Change(self.statements["delete range"], (p, c), without(state, *range(c)))
        return Change(self.statements["delete partition"], (p,), {})

    def update(self, p, c, state, version):
        return Change(self.statements["update"], (version, version % self.KINDS, self.blob(version), p, c), {**state, c: version})

    def read(self, connection):
        states = collections.defaultdict(dict)
        for p, c, version, blob in connection.select(f"SELECT p, c, version, v FROM {self.name}"):
            states[number(p)][number(c)] = checked_version(version, blob, self.blob)
        return states


class ConditionalRows(Rows):
    """Lightweight transactions whose condition always holds."""

    def __init__(self, name, weight):
        super().__init__(name, weight, "SizeTiered", gc_grace_seconds=3600)
        self.statements = {"update": self.statements["update"] + " IF version != 0"}

    def change(self, generator, p, state, version):
        return self.update(p, generator.randrange(ROWS_PER_PARTITION), state, version)

    def finish_paxos(self, connection, p):
        """Commits or discards an open proposal, which could otherwise appear after the check."""
        connection.select(f"SELECT c FROM {self.name} WHERE p = ?", p, consistency=SERIAL)


class Counters:
    """Increments, which replay must apply exactly once. An item is a partition, with a count for each clustering key."""

    definition = "(p int, c int, n counter, PRIMARY KEY (p, c))"

    def __init__(self, name, weight):
        self.name, self.weight = f"{KEYSPACE}.{name}", weight
        self.statements = {"increment": f"UPDATE {self.name} SET n = n + 1 WHERE p = ? AND c = ?"}

    def pick_item(self, generator):
        return generator.randrange(PARTITIONS)

    def change(self, generator, p, state, version):
        c = generator.randrange(ROWS_PER_PARTITION)
        return Change(self.statements["increment"], (p, c), {**state, c: state.get(c, 0) + 1})

    def read(self, connection):
        states = collections.defaultdict(dict)
        for p, c, count in connection.select(f"SELECT p, c, n FROM {self.name}"):
            states[number(p)][number(c)] = number(count)
        return states


class GrowingCollections:
    """A few rows whose set and map grow to about 300 elements each, by single additions and removals.

    The memtable keeps such a row in layers, which replay must rebuild. An item is one element, so that a row has many requests in
    flight and becomes heavy between two flushes.
    """

    ROWS, ELEMENTS, ADDITION_SHARE = 2, 400, 0.75
    definition = "(p int PRIMARY KEY, members set<int>, pairs map<int, blob>)"

    def __init__(self, name, weight):
        self.name, self.weight = f"{KEYSPACE}.{name}", weight
        self.statements = {"add member": f"UPDATE {self.name} SET members = members + ? WHERE p = ?",
                           "remove member": f"UPDATE {self.name} SET members = members - ? WHERE p = ?",
                           "put entry": f"UPDATE {self.name} SET pairs[?] = ? WHERE p = ?",
                           "remove entry": f"DELETE pairs[?] FROM {self.name} WHERE p = ?"}

    @staticmethod
    def blob(version):
        return int32(version) + noise(version, version % 200)

    def pick_item(self, generator):
        return generator.randrange(self.ROWS), generator.choice(["members", "pairs"]), generator.randrange(self.ELEMENTS)

    def change(self, generator, item, state, version):
        p, column, element = item
        adds = generator.random() < self.ADDITION_SHARE
        if column == "members":
            set_of_one = int32(1) + sized(element)
            return Change(self.statements["add member" if adds else "remove member"], (set_of_one, p), {"member": True} if adds else {})
        if adds:
            return Change(self.statements["put entry"], (element, self.blob(version), p), {"entry": version})
        return Change(self.statements["remove entry"], (element, p), {})

    def read(self, connection):
        states = {}
        for p, members, pairs in connection.select(f"SELECT p, members, pairs FROM {self.name}"):
            for element in collection_parts(members):
                states[number(p), "members", number(element)] = {"member": True}
            parts = collection_parts(pairs)
            for key, blob in zip(parts[::2], parts[1::2], strict=True):
                states[number(p), "pairs", number(key)] = {"entry": checked_version(blob[:4], blob, self.blob)}
        return states


class LargeValues:
    """A small column that is updated beside a large value, which is sometimes replaced or deleted.

    The memtable keeps these rows in layers too, because each value exceeds the 8 KiB of a light row (storage/memtable/row_store.cc).
    An item is a row, with a version for each of the two columns.
    """

    ROWS = 16
    definition = "(p int PRIMARY KEY, small int, large blob)"

    def __init__(self, name, weight):
        self.name, self.weight = f"{KEYSPACE}.{name}", weight
        self.statements = {"update small": f"UPDATE {self.name} SET small = ? WHERE p = ?",
                           "update large": f"UPDATE {self.name} SET large = ? WHERE p = ?",
                           "delete large": f"DELETE large FROM {self.name} WHERE p = ?",
                           "delete row": f"DELETE FROM {self.name} WHERE p = ?"}

    @staticmethod
    def blob(version):
        return int32(version) + noise(version, 10_000 + version * 31 % 30_000)

    def pick_item(self, generator):
        return generator.randrange(self.ROWS)

    def change(self, generator, p, state, version):
        draw = generator.random()
        if "large" not in state or draw < 0.1:
            return Change(self.statements["update large"], (self.blob(version), p), {**state, "large": version})
        if draw < 0.96:
            return Change(self.statements["update small"], (version, p), {**state, "small": version})
        if draw < 0.98:
            return Change(self.statements["delete large"], (p,), without(state, "large"))
        return Change(self.statements["delete row"], (p,), {})

    def read(self, connection):
        states = collections.defaultdict(dict)
        for p, small, large in connection.select(f"SELECT p, small, large FROM {self.name}"):
            if small is not None:
                states[number(p)]["small"] = number(small)
            if large is not None:
                states[number(p)]["large"] = checked_version(large[:4], large, self.blob)
        return states


INDEXED = Rows("leveled", 4, "Leveled")
CONDITIONAL = ConditionalRows("conditional", 1)
COLLECTIONS = GrowingCollections("collections", 6)
TABLES = [Rows("unified", 12, "Unified"), INDEXED, Rows("windows", 4, "TimeWindow"), CONDITIONAL, Counters("counters", 1),
          COLLECTIONS, LargeValues("large_values", 2)]


class Workload:
    """`write` and `verify` take turns. They may run on different threads, but never at once."""

    def __init__(self, seed):
        self.generator, self.versions = random.Random(seed), itertools.count(1)
        # Both have a state for each table and item. `in_doubt` has what the requests in flight and the failed ones would leave.
        self.acknowledged, self.in_doubt = {table: {} for table in TABLES}, {table: {} for table in TABLES}
        self.counts = collections.Counter()

    def create_schema(self, connection):
        connection.execute(f"CREATE KEYSPACE {KEYSPACE} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}}")
        for table in TABLES:
            connection.execute(f"CREATE TABLE {table.name} {table.definition}")
        connection.execute(f"CREATE INDEX ON {INDEXED.name} (kind)")

    def write(self, connection):
        """Keeps requests in flight until the connection is lost."""
        with contextlib.suppress(OSError):
            for table in TABLES:
                for statement in table.statements.values():
                    connection.prepare(statement)
            in_flight = [self._send_change(connection, stream) for stream in range(REQUESTS_IN_FLIGHT)]
            while True:
                stream, response = connection.receive()
                table, item = in_flight[stream]
                if isinstance(response, ServerError):
                    self.counts["failed writes"] += 1
                else:
                    self.counts["acknowledged writes"] += 1
                    self.acknowledged[table][item] = self.in_doubt[table].pop(item)
                in_flight[stream] = self._send_change(connection, stream)

    def verify(self, connection):
        """Compares all tables with the model, which then adopts the outcome of the requests in doubt."""
        try:
            for p in self.in_doubt[CONDITIONAL]:
                CONDITIONAL.finish_paxos(connection, p)
            found = {table: table.read(connection) for table in TABLES}
        except ServerError as error:
            raise Unreadable(f"a read fails with {error}") from error
        if differences := [text for table in TABLES if (text := self._difference(table, found[table]))]:
            raise DataLoss("\n".join(differences))
        self.acknowledged, self.in_doubt = found, {table: {} for table in TABLES}
        self._verify_index(connection)

    def collection_sizes(self):
        sizes = collections.Counter((p, column) for (p, column, _), state in self.acknowledged[COLLECTIONS].items() if state)
        return sorted(sizes.values())

    def _send_change(self, connection, stream):
        while True:
            table, = self.generator.choices(TABLES, [table.weight for table in TABLES])
            item = table.pick_item(self.generator)
            if item not in self.in_doubt[table]:
                break
        change = table.change(self.generator, item, self.acknowledged[table].get(item, {}), next(self.versions))
        self.in_doubt[table][item] = change.state_after
        connection.send(change.statement, change.values, stream)
        return table, item

    def _difference(self, table, found):
        acknowledged, in_doubt = self.acknowledged[table], self.in_doubt[table]
        wrong = [item for item in {*found, *acknowledged} if found.get(item, {}) not in (acknowledged.get(item, {}), in_doubt.get(item))]
        if not wrong:
            return None
        item = min(wrong)
        return f"{table.name}: {len(wrong)} items are wrong, such as {item} with {found.get(item, {})} for {acknowledged.get(item, {})}"

    def _verify_index(self, connection):
        kind = 3
        try:
            indexed = {number(version) for version, in connection.select(f"SELECT version FROM {INDEXED.name} WHERE kind = ?", kind)}
        except ServerError:
            # An index that is not ready may refuse a query, but must never give a wrong result.
            self.counts["refused index queries"] += 1
            return
        expected = {version for state in self.acknowledged[INDEXED].values() for version in state.values() if version % Rows.KINDS == kind}
        assert indexed == expected, f"the index lacks the versions {expected - indexed}, and should not have {indexed - expected}"
        self.counts["index checks"] += 1
