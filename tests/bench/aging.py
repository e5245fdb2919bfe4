"""Five applications that are run day after day, to see whether their requests get dearer as their tables age.

A day is a fixed number of writes, a flush, and a fixed number of reads. The tables have no grace period, and the other applications' turns
take some seconds. So only the tombstones of the present day cannot be purged yet.

The queue and the profiles begin with an archive: large SSTables of partitions that nobody touches. After the young days these tables
are compacted whole, as any table is now and then. The large files then have old rows of the busy partitions too.
"""

import random
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from shapes import WORDS, Statement, collection, int32, int64

# Days are numbered from 0. The second period has ten times the history of the first.
YOUNG, OLD = range(2, 4), range(20, 40)
ARCHIVE_PARTITIONS, ARCHIVED_BYTES = 20_000, 4000
DAY_MICROS = 86_400_000_000


@dataclass
class Application:
    table: str
    writes: Callable[[random.Random, int], Iterator[Statement]]  # of a day
    reads: int  # on each day
    read: Callable[[random.Random, int], Statement]
    rows: int  # in each answer
    options: str = ""
    archived: Callable[[random.Random, int], Statement] | None = None  # the partition of a negative key


def post_messages(r: random.Random, day: int) -> Iterator[Statement]:
    for n in range(day * 100, (day + 1) * 100):
        for room in range(100):
            yield "INSERT INTO w.chat (room, n, body) VALUES (?, ?, ?)", [int32(room), int32(n), b" ".join(r.choices(WORDS, k=12))]
            if r.randrange(50) == 0:
                yield "DELETE FROM w.chat WHERE room = ? AND n = ?", [int32(room), int32(r.randrange(n + 1))]


def record_readings(r: random.Random, day: int) -> Iterator[Statement]:
    for n in range(day * 50, (day + 1) * 50):
        for sensor in range(200):
            yield ("INSERT INTO w.sensors (sensor, n, v) VALUES (?, ?, ?) USING TTL 30 AND TIMESTAMP ?",
                   [int32(sensor), int32(n), r.randbytes(16), int64((day + 1) * DAY_MICROS + n)])


def pass_jobs(r: random.Random, day: int) -> Iterator[Statement]:
    """Eight queues take new jobs, and finish those of the day before. Other partitions are never deleted."""
    for n in range(day * 500, (day + 1) * 500):
        yield "INSERT INTO w.queue (name, n, job) VALUES (?, ?, ?)", [int32(8 + n), int32(0), r.randbytes(200)]
        for name in range(8):
            yield "INSERT INTO w.queue (name, n, job) VALUES (?, ?, ?)", [int32(name), int32(n), r.randbytes(50)]
            yield "DELETE FROM w.queue WHERE name = ? AND n = ?", [int32(name), int32(n - 500)]


def archived_job(r: random.Random, key: int) -> Statement:
    return "INSERT INTO w.queue (name, n, job) VALUES (?, 0, ?)", [int32(key), r.randbytes(ARCHIVED_BYTES)]


def archived_profile(r: random.Random, key: int) -> Statement:
    return "UPDATE w.profiles SET options['picture'] = ? WHERE id = ?", [r.randbytes(ARCHIVED_BYTES // 2).hex().encode(), int32(key)]


def change_profiles(r: random.Random, day: int) -> Iterator[Statement]:
    """Each user replaces ten tags, one at a time."""
    for n in range(day * 10, (day + 1) * 10):
        for user in range(500):
            yield "UPDATE w.profiles SET tags = tags + ?, seen = ? WHERE id = ?", [collection(1, [int32(n)]), int64(n), int32(user)]
            yield "UPDATE w.profiles SET tags = tags - ? WHERE id = ?", [collection(1, [int32(n - 10)]), int32(user)]
            if r.randrange(10) == 0:
                yield "UPDATE w.profiles SET options = ? WHERE id = ?", [collection(1, r.choices(WORDS, k=2)), int32(user)]


def store_files(r: random.Random, day: int) -> Iterator[Statement]:
    """It adds 50 files of four chunks, replaces 50, and counts downloads beside their first chunks."""
    for file in [*range(day * 50, (day + 1) * 50), *r.sample(range((day + 1) * 50), 50)]:
        yield "DELETE FROM w.files WHERE file = ? AND chunk >= 4", [int32(file)]
        for chunk in range(4):
            yield "INSERT INTO w.files (file, chunk, bytes) VALUES (?, ?, ?)", [int32(file), int32(chunk), r.randbytes(8000)]
        for count in range(60):
            yield "UPDATE w.files SET downloads = ? WHERE file = ? AND chunk = 0", [int64(count), int32(file)]


APPLICATIONS = {
    "Chat": Application("chat (room int, n int, body text, PRIMARY KEY (room, n))", post_messages, 3000,
                        lambda r, _: ("SELECT * FROM w.chat WHERE room = ? LIMIT 50", [int32(r.randrange(100))]), 50,
                        " AND CLUSTERING ORDER BY (n DESC)"),
    "Sensors with a TTL": Application("sensors (sensor int, n int, v blob, PRIMARY KEY (sensor, n))", record_readings, 3000,
                                      lambda r, day: ("SELECT * FROM w.sensors WHERE sensor = ? AND n >= ?",
                                                      [int32(r.randrange(200)), int32(day * 50)]), 50,
                                      " AND compaction = {'class': 'TimeWindowCompactionStrategy'}"),
    "Queue": Application("queue (name int, n int, job blob, PRIMARY KEY (name, n))", pass_jobs, 2000,
                         lambda r, _: ("SELECT * FROM w.queue WHERE name = ? LIMIT 10", [int32(r.randrange(8))]), 10, archived=archived_job),
    "Profiles": Application("profiles (id int PRIMARY KEY, seen bigint, tags set<int>, options map<text, text>)", change_profiles, 8000,
                            lambda r, _: ("SELECT * FROM w.profiles WHERE id = ?", [int32(r.randrange(500))]), 1, archived=archived_profile),
    "Files": Application("files (file int, chunk int, bytes blob, downloads bigint, PRIMARY KEY (file, chunk))", store_files, 1500,
                         lambda r, day: ("SELECT * FROM w.files WHERE file = ?", [int32(r.randrange((day + 1) * 50))]), 4),
}
