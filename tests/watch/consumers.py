"""Tables with change logs, processes of `tholos watch`, and the rows that their events describe."""
import contextlib
import itertools
import json
import subprocess

from harness import eventually
from harness.grpc_api import DEADLINE_SECONDS, Client

SIMPLE = "k int PRIMARY KEY, v int"
serial = itertools.count()


def events_in(output):
    return [json.loads(line) for line in output.split("\n")[:-1]]


def kind_of(event):
    return event["source"]["kind"]


def unordered(values):
    return sorted(json.dumps(value, sort_keys=True) for value in values)


def keys_of(events):
    return {event["after"]["k"] for event in events if event["after"]}


def is_deleted(row, event):
    """A range is in the clustering order of DESCENDING."""
    def is_inside(bound, is_start):
        if bound is None:
            return True
        own, limit = ([-key[name] if name == "a" else key[name] for name in bound["key"]]
                      for key in (row, bound["key"]))
        return bound["inclusive"] if own == limit else (own > limit) == is_start

    return event["before"].items() <= row.items() and all(
        is_inside(bound, side == "start") for side, bound in event.get("range", {}).items())


def mirror_of(events):
    """Applies the events of a table as tholos.proto describes, and returns the rows as SELECT would."""
    rows, statics = {}, {}
    for event in events:
        kind, row = kind_of(event), event["after"]
        if kind == "reset":
            rows, statics = {}, {}
        elif kind == "static":
            statics[row["k"]] = row
        elif row is not None:
            rows[tuple(row.get(name) for name in ("k", "a", "b"))] = row
        else:
            rows = {key: kept for key, kept in rows.items() if not is_deleted(kept, event)}
            if kind == "delete_partition":
                statics.pop(event["before"]["k"], None)
    joined = [{**row, "s": statics.get(row["k"], {}).get("s")} if "s" in row else row for row in rows.values()]
    with_rows = {row["k"] for row in joined}
    return unordered(joined + [row for key, row in statics.items() if key not in with_rows and row["s"] is not None])


class Table:
    """A new table. In statements, @ stands for its name."""

    def __init__(self, cluster, columns=SIMPLE, options="cdc = true"):
        self.cluster, self.name = cluster, f"k.t{next(serial)}"
        self.run(f"CREATE TABLE @ ({columns}) WITH {options}")

    def run(self, *statements):
        with Client(self.cluster.running()[0].address) as client:
            return [client.execute(statement.replace("@", self.name)) for statement in statements][-1]

    def run_on_all(self, statement):
        """A replica that applied the write late would repeat it."""
        self.cluster.cql("CONSISTENCY ALL; " + statement.replace("@", self.name))

    def insert(self, keys):
        self.run(batch(*(f"INSERT INTO @ (k, v) VALUES ({key}, {key})" for key in keys)))

    def rows(self, rest="* FROM @"):
        return unordered(json.loads(row.values[0].text) for row in self.run(f"SELECT JSON {rest}").rows.rows)

    def once(self, *words, on=None):
        with Consumer(self.cluster, self.name, "--once", *words, on=on) as consumer:
            assert (ended := consumer.end()) == (0, ""), ended
            return consumer.events()

    def refusal(self, *words):
        with Consumer(self.cluster, self.name, "--once", *words) as consumer:
            code, message = consumer.end()
            assert code > 0 and not consumer.events(), (words, code, message, consumer.events()[:3])
            return message

    def cursor(self, *words):
        """Returns a new file with a cursor at the end of the log."""
        path = new_path(self.cluster)
        assert not (events := self.once("--cursor", path, *words)), events
        return path

    def follow(self, *words, on=None):
        return following(self.cluster, self.name, *words, on=on)


class Consumer(contextlib.AbstractContextManager):
    """A process of `tholos watch`."""

    def __init__(self, cluster, *words, on=None, env=None, output=None):
        self.output = output or new_path(cluster)
        with open(self.output, "w") as file:
            self.process = cluster.begin("watch", *words, on=on, env=env, stdout=file, stderr=subprocess.PIPE)

    def __exit__(self, *_):
        with self.process:
            self.process.kill()

    def events(self):
        return events_in(self.output.read_text(encoding="utf-8", errors="replace"))

    def end(self):
        """Waits for the exit, and returns its status and the error message."""
        return self.process.wait(DEADLINE_SECONDS), self.process.stderr.read()

    def until(self, what, condition):
        def holds():
            assert self.process.poll() is None, f"tholos watch ended before {what}: {self.end()}"
            return condition(self.events())

        try:
            eventually(holds, seconds=DEADLINE_SECONDS)
        except AssertionError as error:
            raise AssertionError(f"{what}: {error}; the last events: {self.events()[-5:]}") from None
        return self.events()

    def until_mirrors(self, table):
        rows = table.rows()
        return self.until(f"the rows {rows}", lambda events: mirror_of(events) == rows)


@contextlib.contextmanager
def following(cluster, *words, **options):
    """Yields a consumer whose stream has its starting position, and its cursor file."""
    cursor = new_path(cluster)
    with Consumer(cluster, *words, "--cursor", cursor, **options) as consumer:
        consumer.until("the first cursor", lambda _: cursor.exists())
        yield consumer, cursor


def new_path(cluster):
    return cluster.directory / f"file{next(serial)}"


def batch(*statements, kind="UNLOGGED"):
    return f"BEGIN {kind} BATCH {'; '.join(statements)} APPLY BATCH"
