"""Flink SQL reads what `tholos watch` has written about three real nodes. Maven downloads Flink into build/ once."""
import contextlib
import hashlib
import json
import random
import select
import shutil
import signal
import subprocess
import uuid
from datetime import datetime
from decimal import Decimal

import pytest
from harness import BIN, ROOT, SEED, Cluster, eventually
from harness.grpc_api import Client

pytestmark = pytest.mark.long

READER = ROOT / "tests/watch/flink-reader"
STATEMENT_SECONDS_MAX = 300
PARTITIONS, ROWS_PER_PARTITION = 60, 4


def signed(bits):
    limit = 1 << (bits - 1)
    return lambda draw: draw.choice([-limit, limit - 1, draw.randrange(-limit, limit)])


def one_of(*literals):
    return lambda draw: draw.choice(literals)


def blob(draw):
    return "0x" + draw.randbytes(draw.randrange(8)).hex()


# For each column: its type in CQL, its type in Flink, and a function that draws a literal.
COLUMNS = {
    "an_ascii": ("ascii", "STRING", one_of("'plain'", "'0x00'")),
    "a_text": ("text", "STRING", one_of("''", "'null'", "'it''s \"quoted\"\r\n\tback\\slash \x01 é 😀 \u2028'")),
    "a_boolean": ("boolean", "BOOLEAN", one_of("true", "false")),
    "a_tinyint": ("tinyint", "TINYINT", signed(8)),
    "a_smallint": ("smallint", "SMALLINT", signed(16)),
    "an_int": ("int", "INT", signed(32)),
    "a_bigint": ("bigint", "BIGINT", signed(64)),
    "a_varint": ("varint", "DECIMAL(38, 0)", signed(120)),
    "a_decimal": ("decimal", "DECIMAL(38, 20)", one_of("1234567890.12345678901234567891", "-1e-20", "1e10", "0.00")),
    "a_float": ("float", "FLOAT", one_of("0.1", "-3.4028235e38", "1.5e-10")),
    "a_double": ("double", "DOUBLE", one_of("0.30000000000000004", "-1.7976931348623157e308", "1e-300")),
    "a_blob": ("blob", "BYTES", blob),
    "a_date": ("date", "DATE", one_of("'0001-01-01'", "'1969-12-31'", "'2024-02-29'", "'9999-12-31'")),
    "a_time": ("time", "STRING", lambda draw: draw.randrange(86400 * 10**9)),
    "a_timestamp": ("timestamp", "TIMESTAMP_LTZ(3)", signed(44)),
    "a_duration": ("duration", "STRING", one_of("1y2mo3d4h5ns", "-90m")),
    "a_uuid": ("uuid", "STRING", lambda draw: uuid.UUID(int=draw.getrandbits(128), version=4)),
    "a_timeuuid": ("timeuuid", "STRING", one_of("now()")),
    "an_inet": ("inet", "STRING", one_of("'192.0.2.1'", "'2001:db8::1'")),
    "a_list": ("list<blob>", "ARRAY<BYTES>", lambda draw: f"[{blob(draw)}, {blob(draw)}]"),
    "a_set": ("set<text>", "ARRAY<STRING>", one_of("{}", "{'b', 'a'}")),
    "a_map": ("map<int, frozen<set<blob>>>", "MAP<STRING, ARRAY<BYTES>>", lambda draw: f"{{-1: {{}}, 2: {{{blob(draw)}}}}}"),
    "a_tuple": ("tuple<text, inet>", "ARRAY<STRING>", one_of("('a', '192.0.2.1')", "('b', null)")),
    "a_vector": ("vector<float, 2>", "ARRAY<FLOAT>", one_of("[0.5, -1]", "[0.1, 1e10]")),
    "a_user_type": ("attachment", "ROW<title STRING, content BYTES>", lambda draw: f"{{title: 'a', content: {blob(draw)}}}"),
}


def install_flink():
    """Installs the jars, lints the reader against them, and returns their directory."""
    if not (shutil.which("mvn") and shutil.which("javac")):
        subprocess.run([ROOT / "deploy/install-dependencies", "maven", "default-jdk-headless"], check=True)
    pom = READER / "pom.xml"
    jars = ROOT / f"build/flink-jars-{hashlib.sha256(pom.read_bytes()).hexdigest()[:8]}"
    if not jars.exists():
        partial = jars.with_suffix(".partial")
        subprocess.run(["mvn", "-B", "-q", "-f", pom, "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies",
                        f"-DoutputDirectory={partial}"], check=True)
        partial.rename(jars)
    # "try" objects to the signature of Flink's own CloseableIterator.close().
    subprocess.run(["javac", "-Xlint:all,-try", "-Werror", "-proc:none", "-d", ROOT / "build/java-lint", "-cp", jars / "*",
                    READER / "FlinkReader.java"], check=True)
    return jars


@contextlib.contextmanager
def running(*command, **options):
    with subprocess.Popen(command, **options) as process:
        try:
            yield process
        finally:
            process.kill()


class Flink:
    def __init__(self, process):
        self.process = process

    def answer(self, statement):
        print(statement, file=self.process.stdin, flush=True)
        assert select.select([self.process.stdout], [], [], STATEMENT_SECONDS_MAX)[0], f"Flink hangs in {statement}"
        line = self.process.stdout.readline()
        assert line, f"Flink ended in {statement}"
        return json.loads(line, parse_float=Decimal)

    def rows(self, statement):
        answer = self.answer(statement)
        assert "rows" in answer, f"{statement}\n{answer['error']}"
        return answer["rows"]

    def declare(self, name, columns, key, path):
        self.rows(f"CREATE TABLE {name} ({columns}, PRIMARY KEY ({key}) NOT ENFORCED) "
                  f"WITH ('connector' = 'filesystem', 'path' = '{path}', 'format' = 'debezium-json')")


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as cluster:
        cluster.start(3)
        cluster.create_keyspace("k", 3)
        yield cluster


@pytest.fixture(scope="module")
def flink(cluster):
    jars = install_flink()
    addresses = (f"{name}={cluster.nodes[0].address}" for name in ("rest.address", "rest.bind-address", "jobmanager.bind-host"))
    with running("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", f"-Djava.io.tmpdir={cluster.directory}", "-cp", jars / "*",
                 READER / "FlinkReader.java", "table.exec.source.cdc-events-duplicate=true", "parallelism.default=1", *addresses,
                 stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8") as process:
        yield Flink(process)


def random_write(draw):
    k, c = draw.randrange(PARTITIONS), f"0xff{draw.randrange(ROWS_PER_PARTITION):02x}"
    values = {name: str(literal(draw)) for name, (_, _, literal) in COLUMNS.items()}
    row, column = f"k = {k} AND c = {c}", draw.choice(list(COLUMNS))
    insert = f"INSERT INTO k.everything (k, c, {', '.join(values)}) VALUES ({k}, {c}, {', '.join(values.values())})"
    return draw.choice([insert, insert, f"UPDATE k.everything SET {column} = {values[column]} WHERE {row}",
                        f"DELETE {column} FROM k.everything WHERE {row}", f"DELETE FROM k.everything WHERE {row}"])


def assert_same_rows(actual, expected):
    def comparable(rows):
        return [{**row, "a_timestamp": row["a_timestamp"] and datetime.fromisoformat(row["a_timestamp"])}
                for row in sorted(rows, key=lambda row: (row["k"], row["c"]))]

    assert len(actual) == len(expected) > 0, f"Flink has {len(actual)} rows, and the table {len(expected)}"
    for got, row in zip(comparable(actual), comparable(expected), strict=True):
        assert got == row, f"in Flink and in the table: { {name: (got[name], row[name]) for name in row if got[name] != row[name]} }"


def test_flink_ends_with_exactly_the_table(cluster, flink):
    draw = random.Random(SEED)
    cluster.cql("CREATE TYPE k.attachment (title text, content blob); CREATE TABLE k.everything (k int, c blob, "
                + "".join(f"{name} {cql}, " for name, (cql, _, _) in COLUMNS.items()) + "PRIMARY KEY (k, c)) WITH cdc = true")
    directory = cluster.directory / "everything"
    directory.mkdir()
    files = {part: directory / f"{part}.json" for part in (1, 2)}

    def command(part):
        return (BIN / "tholos", "--host", draw.choice(cluster.addresses), "watch", "k.everything", "--format", "debezium",
                "--snapshot", "--part", f"{part}/2", "--output", files[part], "--cursor", cluster.directory / f"{part}.cursor")

    with Client(cluster.nodes[0].address) as client:
        def write(count):
            for _ in range(count):
                client.execute(random_write(draw))

        def write_until_both_files_grow():
            def have_grown():
                write(20)
                return all(file.exists() and file.stat().st_size > size for file, size in sizes.items())

            sizes = {file: file.stat().st_size if file.exists() else 0 for file in files.values()}
            eventually(have_grown)

        write(500)
        for _ in range(6):
            with running(*command(1)) as first, running(*command(2)) as second:
                write_until_both_files_grow()
                write(draw.randrange(100))
            assert first.returncode == second.returncode == -signal.SIGKILL, "a watch ended by itself"
            write(20)
        for part in files:
            subprocess.run([*command(part), "--once"], check=True, timeout=STATEMENT_SECONDS_MAX)
        table = [json.loads(row.values[0].text, parse_float=Decimal)
                 for row in client.execute("SELECT JSON * FROM k.everything").rows.rows]

    for file in files.values():
        ops = {json.loads(line)["op"] for line in file.read_bytes().splitlines()}
        assert ops == set("rcud"), f"{file.name} has {ops}"
    flink.declare("everything", "k INT, c BYTES, " + ", ".join(f"{name} {sql}" for name, (_, sql, _) in COLUMNS.items()), "k, c", directory)
    assert_same_rows(flink.rows("SELECT * FROM everything"), table)
    # Filters and sums need the earlier values, which `before` does not have.
    assert_same_rows(flink.rows("SELECT * FROM everything WHERE a_boolean"), [row for row in table if row["a_boolean"]])
    sums = flink.rows("SELECT SUM(CAST(an_int AS BIGINT)) AS total FROM everything")
    assert sums == [{"total": sum(row["an_int"] or 0 for row in table)}], sums


def select_after(cluster, flink, name, statements, *words):
    """Watches a new table of counters during the statements, where @ stands for its name. Returns Flink's answer."""
    output = cluster.directory / f"{name}.json"
    for statement in "CREATE TABLE @ (k int PRIMARY KEY, n counter) WITH cdc = true", *statements:
        cluster.cql("CONSISTENCY QUORUM; " + statement.replace("@", f"k.{name}"))
        cluster.tool("watch", f"k.{name}", "--once", "--output", output, "--cursor", output.with_suffix(".cursor"), *words)
    flink.declare(name, "k INT, n BIGINT", "k", output)
    return flink.answer(f"SELECT * FROM {name}")


def increment(key):
    return f"UPDATE @ SET n = n + 1 WHERE k = {key}"


def test_flink_reads_counters_and_deleted_partitions_of_one_row(cluster, flink):
    statements = [increment(1), increment(2), "DELETE FROM @ WHERE k = 2", increment(1)]
    answer = select_after(cluster, flink, "counters", statements, "--format", "debezium")
    assert answer == {"rows": [{"k": 1, "n": 2}]}, answer


def test_flink_reads_numbers_that_json_lacks(cluster, flink):
    cluster.cql("CREATE TABLE k.numbers (k int PRIMARY KEY, f float, d list<double>) WITH cdc = true;"
                "CONSISTENCY QUORUM; INSERT INTO k.numbers (k, f, d) VALUES (1, NaN, [Infinity, -Infinity])")
    output = cluster.directory / "numbers.json"
    output.write_text(cluster.tool("watch", "k.numbers", "--format", "debezium", "--snapshot", "--once"))
    flink.declare("numbers", "k INT, f FLOAT, d ARRAY<DOUBLE>", "k", output)
    rows = flink.rows("SELECT * FROM numbers")
    assert rows == [{"k": 1, "f": "NaN", "d": ["Infinity", "-Infinity"]}], rows


def test_flink_stops_at_a_truncation(cluster, flink):
    answer = select_after(cluster, flink, "truncated", [increment(1), "TRUNCATE @"], "--format", "debezium")
    assert 'Unknown "op" value "t"' in answer.get("error", ""), answer


def test_flink_rejects_the_default_format(cluster, flink):
    answer = select_after(cluster, flink, "with_snapshot", [], "--snapshot")
    assert 'Unknown "op" value "t"' in answer.get("error", ""), answer
    answer = select_after(cluster, flink, "with_update", [increment(1)])
    assert 'The "before" field of UPDATE message is null' in answer.get("error", ""), answer
