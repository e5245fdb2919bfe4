"""Each COPY of the shell opens and ends sessions of its own."""
import os


def test_many_short_copies_on_one_processor(cluster, node):
    """On one processor the library's thread, which ends a session, is often the last to hold its channel."""
    cluster.create_table()
    (cluster.directory / "rows.csv").write_text("key,value\n")
    copies = "COPY k.t (k, v) FROM 'rows.csv'; COPY k.t (k, v) TO 'out.csv';" * 100
    processor = {min(os.sched_getaffinity(0))}
    cluster.cql(copies, cwd=cluster.directory, preexec_fn=lambda: os.sched_setaffinity(0, processor))
    assert (cluster.directory / "out.csv").read_text() == "key,value\n"
