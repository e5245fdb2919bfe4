"""Checks of statements that arrive by the console's HTTP route."""

import base64
import json
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from cassandra import InvalidRequest

from workload_cluster import LONG_READ, PASSWORD, Cluster, eventually, fails

STATEMENTS_MAX = 32
SHORT_READ = "SELECT c FROM t.slow WHERE k = 1 AND c = 7"


def query(cluster: Cluster, role: str, statement: str) -> tuple[int, Any]:
    """Returns the HTTP status, and the rows or the error."""
    headers = {"Content-Type": "application/json", "Authorization": "Basic " + base64.b64encode(f"{role}:{PASSWORD}".encode()).decode()}
    status, text = cluster.http(0, "POST", "/console/query", json.dumps({"query": statement}), headers)
    return status, json.loads(text)["rows" if status == 200 else "error"]


def the_console_cancels_a_read(cluster: Cluster) -> None:
    read = cluster.new_role("watched").execute_async(LONG_READ)
    [running] = cluster.wait_running("watched", 1)
    response = query(cluster, "tholos", f"CANCEL STATEMENT '{running.id}'")
    assert response == (200, [[1]]), response
    assert fails(InvalidRequest, read, "cancelled")


def the_superuser_gets_into_a_full_console(cluster: Cluster) -> None:
    def hold_a_slot() -> None:
        """Repeats the read if it is refused or reaches the console's timeout."""
        while not finished.wait(0.05):
            query(cluster, "crowd", LONG_READ)

    cluster.new_role("crowd")
    assert query(cluster, "crowd", SHORT_READ) == (200, [[7]])
    finished = threading.Event()
    with ThreadPoolExecutor(STATEMENTS_MAX) as threads:
        holders = [threads.submit(hold_a_slot) for _ in range(STATEMENTS_MAX)]
        try:
            cluster.wait_running("crowd", STATEMENTS_MAX)
            eventually(lambda: query(cluster, "crowd", SHORT_READ), lambda found: found[0] == 503 and "too many statements" in found[1])
            response = query(cluster, "tholos", SHORT_READ)
            assert response == (200, [[7]]), response
        finally:
            finished.set()
            eventually(lambda: cluster.execute("CANCEL STATEMENTS OF crowd") or all(holder.done() for holder in holders))


CHECKS = [the_console_cancels_a_read, the_superuser_gets_into_a_full_console]
