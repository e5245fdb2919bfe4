"""Compares tables that are too large for memory."""
import hashlib


def digest(cluster, table, consistency="ONE"):
    """The number of rows, and a hash of all their values that does not depend on their order."""
    path = cluster.directory / "digest.csv"
    cluster.cql(f"CONSISTENCY {consistency}; COPY {table} TO '{path}'")
    rows = total = 0
    with open(path, "rb") as lines:
        for line in lines:
            rows += 1
            total += int.from_bytes(hashlib.sha1(line).digest(), "big")
    path.unlink()
    return rows, total
