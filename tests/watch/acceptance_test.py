"""`tholos watch`, Watch and WatchMany against real nodes."""
import base64
import contextlib
import itertools
import json
import os
import random
import re
import time

import pytest
from harness import PASSWORD, PASSWORDS, ROOT, Cluster, eventually
from harness.grpc_api import Client, api, await_row, grpc, ints_of, start_request
from watch.consumers import SIMPLE, Consumer, Table, batch, events_in, following, keys_of, kind_of, mirror_of, new_path, unordered

WIDE = "k int, a int, b int, s int STATIC, v int, PRIMARY KEY (k, a, b)"
DESCENDING = "cdc = true AND CLUSTERING ORDER BY (a DESC, b ASC)"
DEBEZIUM = ("--format", "debezium")
OPS = {"insert": "c", "update": "u", "static": "u", "delete": "d", "delete_range": "d", "delete_partition": "d",
       "current": "r", "reset": "t"}


@pytest.fixture(scope="module")
def shared():
    with Cluster() as cluster:
        cluster.start(3)
        cluster.create_keyspace("k", 3)
        yield cluster


@pytest.fixture
def cluster(shared):
    """Three nodes that run, whatever an earlier test has stopped."""
    if shared.running() != shared.nodes:
        shared.start()
    return shared


@pytest.fixture
def separate():
    with Cluster(shards=1) as cluster:
        yield cluster


def open_watches(node):
    return node.metric("tholos_watch_streams")


def assert_has(text, *parts):
    assert all(part in text for part in parts), f"expected {parts} in: {text}"


def summary_of(event, table):
    """Checks what all envelopes share. Returns the kind, the values that are not null, and any range's bounds."""
    source = event["source"]
    assert (event["op"], source["connector"], f"{source['keyspace']}.{source['table']}") == (OPS[source["kind"]], "tholos", table.name)
    assert abs(event["ts_ms"] / 1000 - time.time()) < 600, event
    row, absent = (event["before"], event["after"]) if event["op"] == "d" else (event["after"], event["before"])
    assert absent is None, event
    if source["kind"] == "current":
        assert source["snapshot"] == "true" and "id" not in source, event
    else:
        assert source["snapshot"] == "false" and re.fullmatch("[0-9a-f]{32}", source.get("id", "")), event
        assert source["ts_ms"] == source["ts_us"] // 1000, event
    bounds = [bound and (bound["key"], bound["inclusive"]) for bound in event.get("range", {}).values()]
    return source["kind"], {name: value for name, value in row.items() if value is not None}, *bounds


def without_repeats(events, identity):
    """Delivery is at least once. For example, Paxos commits the previous write again if a replica has not yet applied it."""
    first = {}
    for event in events:
        first.setdefault(json.dumps(identity(event)), event)
    return list(first.values())


def id_or_row(event):
    return event["source"].get("id") or event["after"]


def assert_transcript(table, *steps, identity=id_or_row):
    """Each step is a statement and the summaries of its events. Returns all events. Changes that share an id fail as missing."""
    seen = 0
    with table.follow(on=table.cluster.nodes[1]) as (consumer, _):
        for statement, *expected in steps:
            table.run(statement)
            count = seen + len(expected)
            events = consumer.until(statement, lambda events, count=count: len(without_repeats(events, identity)) >= count)
            events = without_repeats(events, identity)
            assert unordered(summary_of(event, table) for event in events[seen:]) == unordered(expected), statement
            seen = len(events)
    ids = [event["source"]["id"] for event in events if "id" in event["source"]]
    assert len(set(ids)) == len(ids), f"different changes share an id: {events}"
    return events


def test_envelopes_of_rows_statics_and_deletions(cluster):
    key = {"k": 1, "a": 2, "b": 3}
    assert_transcript(
        Table(cluster, WIDE, DESCENDING),
        ("INSERT INTO @ (k, a, b, v) VALUES (1, 2, 3, 4)", ("insert", {**key, "v": 4})),
        ("UPDATE @ SET v = 5 WHERE k = 1 AND a = 2 AND b = 3", ("update", {**key, "v": 5})),
        ("DELETE v FROM @ WHERE k = 1 AND a = 2 AND b = 3", ("update", key)),
        ("DELETE FROM @ USING TIMESTAMP 1 WHERE k = 1 AND a = 2",
         ("delete_range", {"k": 1}, ({"a": 2}, True), ({"a": 2}, True)), ("current", key)),
        ("DELETE FROM @ WHERE k = 1 AND a = 2 AND b = 3", ("delete", key)),
        ("DELETE FROM @ WHERE k = 1 AND a > 3 AND a <= 7",
         ("delete_range", {"k": 1}, ({"a": 7}, True), ({"a": 3}, False))),
        ("DELETE FROM @ WHERE k = 1 AND a >= 9", ("delete_range", {"k": 1}, None, ({"a": 9}, True))),
        ("DELETE FROM @ WHERE k = 1 AND a < 0", ("delete_range", {"k": 1}, ({"a": 0}, False), None)),
        ("DELETE FROM @ WHERE k = 1 AND a = 1 AND b > 5",
         ("delete_range", {"k": 1}, ({"a": 1, "b": 5}, False), ({"a": 1}, True))),
        ("UPDATE @ SET s = 6 WHERE k = 1", ("static", {"k": 1, "s": 6})),
        ("DELETE s FROM @ WHERE k = 1", ("static", {"k": 1})),
        ("DELETE FROM @ WHERE k = 1", ("delete_partition", {"k": 1})),
        ("INSERT INTO @ (k, a, b) VALUES (1, 2, 3)", ("insert", key)))


def test_envelopes_of_collections_text_batches_and_lightweight_transactions(cluster):
    text = "it's \"quoted\"\r\n\tback\\slash \x01 é 😀"
    literal = text.replace("'", "''")
    assert_transcript(
        Table(cluster, "k int PRIMARY KEY, t text, l list<int>, e set<text>, m map<text, int>"),
        ("INSERT INTO @ (k, l, e, m) VALUES (1, [1], {'x'}, {'p': 1})",
         ("insert", {"k": 1, "l": [1], "e": ["x"], "m": {"p": 1}})),
        ("UPDATE @ SET l = [0] + l, e = e - {'x'}, m['q'] = 2 WHERE k = 1",
         ("update", {"k": 1, "l": [0, 1], "m": {"p": 1, "q": 2}})),
        ("DELETE l[0], m['p'] FROM @ WHERE k = 1", ("update", {"k": 1, "l": [1], "m": {"q": 2}})),
        (f"INSERT INTO @ (k, t) VALUES (2, '{literal}')", ("insert", {"k": 2, "t": text})),
        (batch("INSERT INTO @ (k) VALUES (3)", "UPDATE @ SET t = '' WHERE k = 4", kind=""),
         ("insert", {"k": 3}), ("update", {"k": 4, "t": ""})),
        ("INSERT INTO @ (k, t) VALUES (5, 'won') IF NOT EXISTS", ("insert", {"k": 5, "t": "won"})),
        ("INSERT INTO @ (k, t) VALUES (5, 'lost') IF NOT EXISTS",),
        ("UPDATE @ SET t = 'next' WHERE k = 5 IF t = 'won'", ("update", {"k": 5, "t": "next"})))


def test_envelopes_of_counters(cluster):
    assert_transcript(Table(cluster, "k int PRIMARY KEY, n counter"),
                      ("UPDATE @ SET n = n + 5 WHERE k = 1", ("update", {"k": 1, "n": 5})),
                      ("UPDATE @ SET n = n + 5 WHERE k = 1", ("update", {"k": 1, "n": 10})),
                      ("UPDATE @ SET n = n - 11 WHERE k = 1", ("update", {"k": 1, "n": -1})),
                      identity=lambda event: event["after"])  # An unchanged counter can come again under a new id.


def test_envelopes_have_timestamps_and_expiry(cluster):
    began = int(time.time())
    lasting, partly, wholly, staggered = (event["source"] for event in assert_transcript(
        Table(cluster),
        ("INSERT INTO @ (k) VALUES (1) USING TIMESTAMP 1234567", ("insert", {"k": 1})),
        ("UPDATE @ USING TTL 1000 SET v = 1 WHERE k = 1", ("update", {"k": 1, "v": 1})),
        ("INSERT INTO @ (k, v) VALUES (2, 1) USING TTL 5000", ("insert", {"k": 2, "v": 1})),
        ("UPDATE @ USING TTL 1000 SET v = 2 WHERE k = 2", ("update", {"k": 2, "v": 2}))))
    assert lasting["ts_us"] == 1234567
    for source, *ttls in (lasting, 0, 0), (partly, 1000, 0), (wholly, 5000, 5000), (staggered, 1000, 5000):
        for field, ttl in zip(("first_expiry", "row_expiry"), ttls, strict=True):
            assert began - 1 <= source[field] - ttl <= time.time() + 1 if ttl else field not in source, source


def random_writes(draw, count):
    for _ in range(count):
        k, a, b, v = draw.randrange(6), draw.randrange(4), draw.randrange(3), draw.randrange(10**6)
        row, compared = f"k = {k} AND a = {a} AND b = {b}", draw.choice(["<", "<=", ">", ">="])
        using = f"USING TIMESTAMP {draw.randrange(1, 1000)}" if draw.random() < 0.25 else ""
        deleted = draw.choice([row, f"k = {k}", f"k = {k} AND a {compared} {a}",
                               f"k = {k} AND a = {a} AND b {compared} {b}",
                               f"k = {k} AND (a, b) {compared} ({a}, {b})"])
        yield draw.choice([f"INSERT INTO @ (k, a, b, v) VALUES ({k}, {a}, {b}, {v}) {using}",
                           f"INSERT INTO @ (k, a, b, s) VALUES ({k}, {a}, {b}, {v}) {using}",
                           f"UPDATE @ {using} SET v = {draw.choice([v, 'null'])} WHERE {row}",
                           f"UPDATE @ {using} SET s = {draw.choice([v, 'null'])} WHERE k = {k}",
                           f"DELETE FROM @ {using} WHERE {deleted}"])


def test_a_mirror_equals_select(cluster):
    table, draw = Table(cluster, WIDE, DESCENDING), random.Random(1)
    cursor, resumed = table.cursor(), []
    table.run(*random_writes(draw, 60))
    with Consumer(cluster, table.name, "--snapshot", on=cluster.nodes[1]) as live:  # The snapshot races with the writes.
        for node in cluster.nodes:
            table.run(*random_writes(draw, 60), batch(*random_writes(draw, 10)))
            resumed += table.once("--cursor", cursor, on=node)
            assert mirror_of(resumed) == table.rows()
            live.until_mirrors(table)
    assert mirror_of(table.once("--snapshot")) == table.rows()


def test_a_snapshot_comes_once_and_the_cursor_resumes_after_it(cluster):
    table, cursor = Table(cluster), new_path(cluster)
    table.run_on_all("INSERT INTO @ (k, v) VALUES (1, 1)")
    assert table.once() == []
    events = table.once("--snapshot", "--cursor", cursor)
    assert [(event["op"], event["after"]) for event in events] == [("t", None), ("r", {"k": 1, "v": 1})]
    assert table.once("--snapshot", "--cursor", cursor) == []
    table.insert([2])
    saved = cursor.read_text()
    first = table.once("--snapshot", "--cursor", cursor)
    assert [summary_of(event, table) for event in first] == [("insert", {"k": 2, "v": 2})]
    cursor.write_text(saved)
    assert [event["source"] for event in table.once("--cursor", cursor, on=cluster.nodes[2])] == [first[0]["source"]]


def test_where_and_columns_select(cluster):
    table = Table(cluster, f"{SIMPLE}, other int")
    cases = {("--where", "k = 7"): "* FROM @ WHERE k = 7", ("--columns", "v"): "k, v FROM @",
             ("--where", "token(k) > 0", "--columns", "other"): "k, other FROM @ WHERE token(k) > 0"}
    cursors = {words: table.cursor(*words) for words in cases}
    table.insert(range(20))
    for words, select in cases.items():
        assert mirror_of(table.once(*words, "--cursor", cursors[words])) == table.rows(select), words
        assert mirror_of(table.once(*words, "--snapshot")) == table.rows(select), words
    assert_has(table.refusal("--where", "k IN (1, 2)"), "one whole partition")
    assert_has(table.refusal("--columns", "ttl(v)"), "plain columns")
    assert_has(table.refusal("--columns", "missing"), "missing")
    assert_has(table.refusal("--consistency", "ONE"), "QUORUM")


def test_parts_are_disjoint_and_complete(cluster):
    table = Table(cluster, "k int, v int, PRIMARY KEY ((k, v))")
    cursors = {part: table.cursor("--part", part) for part in ("1/3", "2/3", "3/3")}
    table.insert(range(100))
    parts = [keys_of(table.once("--part", part, "--cursor", cursor)) for part, cursor in cursors.items()]
    assert all(parts), parts
    assert sorted(itertools.chain(*parts)) == list(range(100))
    assert [keys_of(table.once("--part", part, "--snapshot")) for part in cursors] == parts
    for part in "0/3", "4/3", "3":
        assert_has(table.refusal("--part", part), "I/N")


def test_damaged_and_foreign_cursors_are_refused(cluster):
    table = Table(cluster)
    cursor = table.cursor()
    assert_has(Table(cluster).refusal("--cursor", cursor), "another table")
    assert_has(table.refusal("--cursor", cursor, "--where", "k = 1"), "another table, partition")
    good = base64.b64decode(cursor.read_text())
    for bad in good[:-1], good + b"\0", good[:40] + bytes([good[40] ^ 1]) + good[41:]:
        cursor.write_bytes(base64.b64encode(bad))
        assert_has(table.refusal("--cursor", cursor), "damaged")
    for text in "", "my notes!":
        cursor.write_text(text)
        assert_has(table.refusal("--cursor", cursor), "holds no cursor")
        assert cursor.read_text() == text


def test_an_expired_cursor_is_refused(cluster):
    table = Table(cluster, options="cdc = {'enabled': true, 'ttl': 1}")
    cursor = table.cursor()
    saved = cursor.read_text()
    table.insert([1])

    def is_refused():
        cursor.write_text(saved)
        with Consumer(cluster, table.name, "--once", "--cursor", cursor) as consumer:
            refused = consumer.end()[0] != 0
            assert refused or keys_of(consumer.events()) == {1}, "a silent gap"
            return refused

    eventually(is_refused)
    assert_has(table.refusal("--cursor", cursor), "no longer cover", f"remove {cursor} and add --snapshot")
    cursor.unlink()
    assert mirror_of(table.once("--cursor", cursor, "--snapshot")) == table.rows()


def log_directories(table):
    pattern = re.compile(rf"/{re.escape(table.name)}-[^/]*/changes$")
    return [directory for directory, _, _ in os.walk(table.cluster.directory) if pattern.search(directory)]


def test_only_a_table_with_cdc_has_a_log_and_switching_it_off_is_no_silent_gap(cluster):
    table = Table(cluster, options="comment = 'plain'")
    table.insert([1])
    cluster.tool("flush", table.name)
    assert log_directories(table) == []
    assert_has(table.refusal(), f"ALTER TABLE {table.name} WITH cdc = true")
    table.run("ALTER TABLE @ WITH cdc = true")
    with table.follow() as (consumer, cursor):
        eventually(lambda: len(log_directories(table)) == 3)
        table.run("ALTER TABLE @ WITH cdc = false")
        code, message = consumer.end()
        assert code > 0 and "has no change log" in message, (code, message)
    eventually(lambda: not log_directories(table))
    table.insert([2])
    table.run("ALTER TABLE @ WITH cdc = true")
    assert_has(table.refusal("--cursor", cursor), "no longer cover")
    with table.follow("--snapshot") as (consumer, _):
        table.insert([3])
        consumer.until_mirrors(table)


def test_the_log_stays_within_its_size(cluster):
    def bytes_in(directory):
        total = 0
        for file in os.scandir(directory):
            with contextlib.suppress(FileNotFoundError):  # The node has just removed it.
                total += file.stat().st_size
        return total

    table = Table(cluster, "k text PRIMARY KEY", "cdc = {'enabled': true, 'max_size_in_mb': 4}")
    cursor = table.cursor()
    table.run(*(f"INSERT INTO @ (k) VALUES ('{os.urandom(30_000).hex()}')" for _ in range(150)))  # 9 MB of keys
    for node in cluster.nodes:  # A flush syncs the log, so it cannot pass by being behind.
        cluster.tool("flush", table.name, on=node)
    directories = log_directories(table)
    assert len(directories) == 3
    eventually(lambda: all(2 << 20 < bytes_in(directory) <= (4 << 20) + 4096 for directory in directories))
    assert_has(table.refusal("--cursor", cursor), "no longer cover")


@contextlib.contextmanager
def expecting_a_reset(table):
    """The block must change the table, and reset both a running consumer and one that resumes afterwards."""
    before, cursor = table.rows(), new_path(table.cluster)
    table.once("--cursor", cursor)
    with table.follow(on=table.cluster.nodes[1]) as (consumer, _):
        yield
        assert table.rows() != before
        consumer.until("a reset", lambda events: "reset" in map(kind_of, events))
        consumer.until_mirrors(table)
    events = table.once("--cursor", cursor)
    assert "reset" in map(kind_of, events), events
    assert mirror_of(events) == table.rows()


def test_truncate_and_restore_give_a_reset(cluster):
    table = Table(cluster)
    table.insert(range(5))
    cluster.tool("snapshot", table.name, "before", "--cluster")
    with expecting_a_reset(table):
        table.run("TRUNCATE @")
        table.insert([10])
    for mode in "--merge", "--replace":
        with expecting_a_reset(table):
            cluster.tool("undrop", table.name, "--snapshot", "before", mode)


def test_an_import_gives_a_reset(cluster):
    table = Table(cluster, "k int PRIMARY KEY, a text, b int")
    with expecting_a_reset(table):
        cluster.tool("import", "--table", table.name, "--work", cluster.directory,
                     ROOT / "migrate/testdata/nb/compact_static")


def test_the_cursor_is_stored_before_a_reset_is_printed(cluster):
    def begins_with_a_reset(saved):
        """From an earlier cursor, a stream first sends the one that announces the reset."""
        with Client(cluster.nodes[0].address) as client:
            first = next(client.watch(f"SELECT * FROM {table.name}", cursor=base64.b64decode(saved)))
            return api.Change.RESET in [change.kind for change in first.changes]

    table = Table(cluster)
    cursor = table.cursor()
    earlier, modified = cursor.read_text(), cursor.stat().st_mtime_ns
    # The tool fails at its first line, as a rule within the second in which no periodic store is due.
    with Consumer(cluster, table.name, "--cursor", cursor, output="/dev/full") as consumer:
        eventually(lambda: cursor.stat().st_mtime_ns != modified)
        table.run("TRUNCATE @")
        assert_has(consumer.end()[1], "cannot write the output")
    assert (begins_with_a_reset(earlier), begins_with_a_reset(cursor.read_text())) == (False, True)


def images_of(events):
    return [(event["op"], event["before"], event["after"]) for event in events]


def test_debezium_has_row_events_with_keys_and_base64(cluster):
    table = Table(cluster, "k blob PRIMARY KEY, v list<blob>")
    words, key = (*DEBEZIUM, "--snapshot", "--cursor", new_path(cluster)), {"k": "+/8=", "v": None}
    for statement, expected in (("INSERT INTO @ (k) VALUES (0xfbff)", ("r", None, key)),
                                ("UPDATE @ SET v = [0x01] WHERE k = 0xfbff", ("u", key, {**key, "v": ["AQ=="]})),
                                ("DELETE FROM @ WHERE k = 0xfbff", ("d", key, None)),
                                ("INSERT INTO @ (k) VALUES (0xfbff)", ("c", None, key))):
        table.run_on_all(statement)
        events = table.once(*words)
        assert images_of(events) == [expected], statement
        source = events[0]["source"]
        assert source["db"] == "k" and source["name"] and source["version"], source
    table.run("TRUNCATE @")
    assert images_of(table.once(*words))[-1] == ("t", None, None)


def test_debezium_refuses_or_skips_what_it_cannot_express(cluster):
    table = Table(cluster, "k int, c int, s int STATIC, v text, PRIMARY KEY (k, c)")
    assert_has(table.refusal(*DEBEZIUM), "static column s", "--columns")
    assert_has(table.refusal(*DEBEZIUM, "--skip", "insert"), "--skip")
    assert_has(table.refusal("--skip", "reset"), "--format debezium")
    causes = {"delete_range": "DELETE FROM @ WHERE k = 1 AND c > 0",
              "delete_partition": "DELETE FROM @ WHERE k = 1",
              "expiry": "INSERT INTO @ (k, c) VALUES (1, 1) USING TTL 1000",
              "too_large": f"INSERT INTO @ (k, c, v) VALUES (1, 2, '{'x' * 2000}')",
              "reset": "TRUNCATE @"}
    words = (*DEBEZIUM, "--columns", "v", "--row-bytes-max", "1000", "--where", "k = 1")
    words += ("--cursor", table.cursor(*words))
    for cause, statement in causes.items():
        table.run_on_all(statement)
        # The second refusal also shows that the cursor has not passed the cause.
        for skipped in (), ("--skip", ",".join(causes.keys() - {cause})):
            with Consumer(cluster, table.name, "--once", *words, *skipped) as consumer:
                code, message = consumer.end()
                assert code == 1 and f"--skip {cause}" in message and not consumer.events(), (cause, code, message)
        table.run_on_all("INSERT INTO @ (k, c, s) VALUES (1, 0, 0)")
        events = table.once(*words, "--skip", cause)
        assert {event["after"] and event["after"]["c"] for event in events} == ({0, 1} if cause == "expiry" else {0}), cause


def test_debezium_refuses_a_later_reset_of_a_part(cluster):
    table = Table(cluster)
    words = (*DEBEZIUM, "--part", "1/2", "--snapshot", "--cursor", new_path(cluster))
    table.run_on_all("INSERT INTO @ (k) VALUES (1)")  # Its token is negative.
    assert list(map(kind_of, table.once(*words))) == ["current"]
    table.run("TRUNCATE @")
    assert_has(table.refusal(*words), "--skip reset")


def test_a_large_row_arrives_as_its_key(cluster):
    table, limit = Table(cluster, "k int, c int, v text, PRIMARY KEY (k, c)"), ("--row-bytes-max", "1000")
    cursor = table.cursor()
    rows = [{"k": 1, "c": c, "v": "x" * size} for c, size in enumerate((900, 1100, 900))]
    table.run_on_all(batch(*(f"INSERT INTO @ JSON '{json.dumps(row)}'" for row in rows)))
    for events in table.once(*limit, "--cursor", cursor), table.once(*limit, "--snapshot"):
        assert [(event["op"], event["key"]) for event in events if kind_of(event) == "too_large"] == [("m", {"k": 1, "c": 1})]
        assert unordered(event["after"] for event in events if event["after"]) == unordered([rows[0], rows[2]])
    assert list(map(kind_of, table.once(*limit, "--snapshot", "--columns", "c"))) == ["reset"] + 3 * ["current"]


def test_an_output_file_is_cut_back_after_a_kill_and_rotates(cluster):
    table, output, rotated = Table(cluster), new_path(cluster), new_path(cluster)
    with table.follow("--snapshot", "--output", output) as (consumer, cursor):
        table.insert(range(20))
        consumer.until("the rows", lambda _: mirror_of(events_in(output.read_text())) == table.rows())
    _, length, _, name = cursor.read_text().splitlines()[1].split()
    assert name == output.name
    covered = output.read_text()[:int(length)]
    with open(output, "a") as file:
        file.write('a line that the cursor does not cover\n{"op": "half a li')
    table.run_on_all("DELETE FROM @ WHERE k = 0")
    assert table.once("--snapshot", "--cursor", cursor, "--output", output) == []
    whole = output.read_text()
    assert whole.startswith(covered) and whole.endswith("\n"), whole
    assert mirror_of(events_in(whole)) == table.rows()
    output.write_text(whole + '{"op": "half a li')
    table.refusal("--cursor", cursor, "--output", rotated, "--columns", "missing")
    assert_has(cursor.read_text(), output.name)
    table.insert([20])
    table.once("--cursor", cursor, "--output", rotated)
    assert output.read_text() == whole
    assert mirror_of(events_in(whole + rotated.read_text())) == table.rows()


def test_an_output_file_that_does_not_fit_its_cursor_is_refused(cluster):
    table, output = Table(cluster), new_path(cluster)
    assert_has(table.refusal("--output", output), "--cursor")
    with table.follow("--output", output) as (_, cursor):
        assert_has(table.refusal("--output", output, "--cursor", new_path(cluster)), "another watch")
    words = ("--snapshot", "--output", output, "--cursor", cursor)
    table.insert([1])
    table.once(*words)
    good, saved = output.read_text(), cursor.read_text()
    assert_has(table.refusal("--cursor", cursor), output.name, "--output")
    assert_has(table.refusal("--output", output, "--cursor", new_path(cluster)), "not empty")
    for bad in "", good[:-1], good.replace('"v": 1', '"v": 2'), "\n" + good:
        output.write_text(bad)
        assert_has(table.refusal(*words), "cut or changed")
        assert (output.read_text(), cursor.read_text()) == (bad, saved)
    output.write_text(good)
    table.once(*words)


def test_watch_many_starts_cancels_and_fails_each_watch_alone(cluster):
    table = Table(cluster)
    select = f"SELECT * FROM {table.name} WHERE k = "
    with Client(cluster.nodes[1].address) as client:
        send, responses = client.watch_many()
        news = (one for one in responses if one.HasField("error") or one.response.changes or one.response.columns)

        def start(watch_id, key):
            send(start_request(watch_id, select + "?", values=[api.Value(int=key)]))
            first = next(news)
            assert (first.id, [column.name for column in first.response.columns]) == (watch_id, ["k", "v"])

        def assert_ends(request, code):
            send(request)
            last = next(news)
            assert (last.id, last.error.code) == (request.id, code.value[0]), last

        def assert_delivered(watch_id, key):
            table.insert([key])
            message = next(news)
            assert (message.id, list(map(ints_of, message.response.changes))) == (watch_id, [[key, key]])

        start(1, 10)
        start(2, 20)
        assert_delivered(1, 10)
        assert_ends(start_request(3, "SELECT * FROM k.missing"), grpc.StatusCode.INVALID_ARGUMENT)
        assert_ends(start_request(3, select + "1", cursor=b"wrong"), grpc.StatusCode.INVALID_ARGUMENT)
        assert_ends(api.WatchManyRequest(id=1), grpc.StatusCode.CANCELLED)
        table.insert([10])
        assert_delivered(2, 20)
        start(1, 30)
        send(None)
        assert_delivered(1, 30)
        assert open_watches(cluster.nodes[1]) >= 2
        responses.cancel()
        eventually(lambda: open_watches(cluster.nodes[1]) == 0)


def test_a_consumer_fails_over_when_its_node_is_killed(cluster):
    table = Table(cluster)
    eventually(lambda: not any(map(open_watches, cluster.nodes)))
    with table.follow(on=cluster.nodes[2]) as (consumer, _):
        (serving,) = filter(open_watches, cluster.nodes)
        table.insert(range(50))
        serving.kill()
        table.insert(range(50, 100))
        assert set(map(kind_of, consumer.until_mirrors(table))) == {"insert"}
        consumer.process.terminate()
        code, message = consumer.end()
        assert code == 0 and message.startswith("resuming after: "), (code, message)


def test_a_node_stops_promptly_with_open_and_unread_streams(cluster):
    table, large = Table(cluster), Table(cluster, "k int PRIMARY KEY, v text")
    with Client(cluster.nodes[2].address) as reading, Client(cluster.nodes[2].address) as stalled:
        idle, unread = reading.watch(f"SELECT * FROM {table.name}"), stalled.watch(f"SELECT * FROM {large.name}")
        send, unread_many = stalled.watch_many()
        send(start_request(1, f"SELECT * FROM {large.name}"))
        for stream in idle, unread, unread_many:
            next(stream)
        large.run(*(f"INSERT INTO @ (k, v) VALUES ({key}, '{'x' * 500_000}')" for key in range(16)))
        table.insert([1])
        await_row(idle, [1, 1])
        began = time.monotonic()
        cluster.nodes[2].stop()
        seconds = time.monotonic() - began
        assert seconds < 10, f"the node took {seconds:.1f} s to stop"
        with contextlib.suppress(grpc.RpcError):
            list(idle)
        assert idle.code() == grpc.StatusCode.UNAVAILABLE


def test_a_cursor_survives_a_restart_with_another_shard_count(cluster):
    table = Table(cluster)
    cursor = table.cursor()
    table.insert(range(50))
    cluster.nodes[0].kill()
    cluster.nodes[1].kill()
    cluster.nodes[2].stop()
    for node in cluster.nodes:
        node.configure(shards=3)
    cluster.start()
    table.insert(range(50, 100))
    events = table.once("--cursor", cursor, on=cluster.nodes[1])
    assert set(map(kind_of, events)) == {"insert"}
    assert keys_of(events) == set(range(100))


def test_a_consumer_fails_over_to_a_node_that_joined_later(separate):
    (first,) = separate.start(1)
    separate.create_keyspace("k", 1)
    table = Table(separate)
    with table.follow() as (consumer, _):
        separate.start(2)
        separate.cql("ALTER KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
        separate.wait_up()
        time.sleep(3)  # The consumer asks for the topology after a response, at most this often.
        for key in 1, 2:
            table.insert([key])
            consumer.until_mirrors(table)
        first.kill()
        table.insert([3])
        consumer.until_mirrors(table)


def test_select_is_needed_and_revoke_ends_an_idle_stream(separate):
    reader = {"THOLOS_USER": "reader"}
    (node,) = separate.start(1, authorizer="roles", **PASSWORDS)
    separate.create_keyspace("k", 1)
    separate.cql(f"CREATE TABLE k.t ({SIMPLE}) WITH cdc = true;"
                 f"CREATE ROLE reader WITH PASSWORD = '{PASSWORD}' AND LOGIN = true; GRANT MODIFY ON k.t TO reader")
    assert "SELECT permission" in separate.tool("watch", "k.t", "--once", env=reader, code=1)
    with Client(node.address) as anonymous:
        assert anonymous.watch("SELECT * FROM k.t").code() == grpc.StatusCode.PERMISSION_DENIED
    separate.cql("GRANT SELECT ON k.t TO reader")
    with following(separate, "k.t", env=reader) as (consumer, cursor):
        separate.cql("REVOKE SELECT ON k.t FROM reader")
        code, message = consumer.end()
        assert code > 0 and "SELECT permission" in message
    assert "SELECT permission" in separate.tool("watch", "k.t", "--once", "--cursor", cursor, env=reader, code=1)


def test_a_watch_ends_when_its_role_is_dropped_or_loses_login(separate):
    separate.start(1, authorizer="allow_all", **PASSWORDS)  # So no loss of a permission can end the watch instead.
    separate.create_keyspace("k", 1)
    separate.cql(f"CREATE TABLE k.t ({SIMPLE}) WITH cdc = true;"
                 + "".join(f"CREATE ROLE {role} WITH PASSWORD = '{PASSWORD}' AND LOGIN = true;" for role in ("dropped", "locked")))
    with (following(separate, "k.t", env={"THOLOS_USER": "dropped"}) as (dropped, _),
          following(separate, "k.t", env={"THOLOS_USER": "locked"}) as (locked, _)):
        separate.cql("DROP ROLE dropped; ALTER ROLE locked WITH LOGIN = false")
        for code, message in dropped.end(), locked.end():
            assert code == 1 and "PERMISSION_DENIED" in message
