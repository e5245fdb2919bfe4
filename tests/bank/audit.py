"""Compares the outcomes that the applications saw with what the tables hold."""
import csv
import json
import time
from collections import Counter
from dataclasses import dataclass

from bank.workload import ACCOUNTS, OPENING_BALANCE, TABLE_OF, TEMPLATES

# How often an operation with each outcome may have been applied.
ALLOWED = {"success": (1,), "false": (0,), "refused": (0,), "unknown": (0, 1)}
REQUEST_SECONDS_MAX = 10


@dataclass
class Ledger:
    balances: dict
    applied: Counter  # By the operation's id.


def read_ledger(cluster, operations):
    """The clients must have ended. Waits for the requests that they gave up on, and completes open transactions."""
    time.sleep(REQUEST_SECONDS_MAX)
    rows = [("accounts", key) for key in range(ACCOUNTS)]
    rows += [(TABLE_OF[op.kind], op.id) for op in operations
             if op.outcome in ("refused", "unknown") and op.kind != "increment"]
    for first in range(0, len(rows), 200):
        read(cluster, "CONSISTENCY SERIAL;" + "".join(f"SELECT id FROM bank.{table} WHERE id = {key};"
                                                      for table, key in rows[first:first + 200]))
    applied = Counter(scan(cluster, "visits", "marks"))
    for table in "receipts", "journal":
        applied.update({key: len(marks) for key, marks in scan(cluster, table, "marks").items()})
    return Ledger(scan(cluster, "accounts", "balance"), applied)


def read(cluster, statements):
    """Tries twice, because a read can time out on a busy machine."""
    try:
        cluster.cql(statements)
    except AssertionError:
        time.sleep(REQUEST_SECONDS_MAX)
        cluster.cql(statements)


def scan(cluster, table, column):
    path = cluster.directory / f"{table}.csv"
    read(cluster, f"CONSISTENCY ALL; COPY bank.{table} (id, {column}) TO '{path}'")
    with open(path) as lines:
        return {int(key): json.loads(value) for key, value in csv.reader(lines)}


def grouped(operations, field):
    groups = {}
    for op in operations:
        groups.setdefault(getattr(op, field), []).append(op)
    return groups.items()


def miscounted(operations, ledger, *outcomes):
    return [f"applied {ledger.applied[op.id]} times: {op}" for op in operations
            if op.outcome in outcomes and ledger.applied[op.id] not in ALLOWED[op.outcome]]


def wrong_balances(operations, ledger):
    """A transfer counts as often as its receipt shows, so this finds those that were applied in part."""
    expected = dict.fromkeys(range(ACCOUNTS), OPENING_BALANCE)
    for op in operations:
        if TABLE_OF[op.kind] == "receipts":
            expected[op.payer] -= op.amount * ledger.applied[op.id]
            expected[op.payee] += op.amount * ledger.applied[op.id]
    return [f"account {key} has {ledger.balances.get(key)} instead of {balance}" for key, balance in expected.items()
            if ledger.balances.get(key) != balance]


def missing_outcomes(operations):
    """Without these, a cluster would pass by refusing everything."""
    successes = [op for op in operations if op.outcome == "success"]
    missing = [f"no successful {kind}" for kind in TEMPLATES.keys() - {op.kind for op in successes}]
    missing += [f"no successful transfer in the phase {phase}" for phase in
                {op.phase for op in operations} - {op.phase for op in successes if op.kind == "transfer"}]
    if not any(op.outcome == "false" for op in operations):
        missing.append("no [applied] = false")
    # A node must not avoid a second execution by failing statements whose table has changed.
    after_alter = [op.outcome in ("success", "false") for op in operations if op.phase == "schema"]
    if 2 * sum(after_alter) < len(after_alter):
        missing.append("most operations failed in the phase schema")
    return missing


def print_figures(operations, ledger):
    row = "{:10} {:8} {:>8} {:>8} {:>8} {:>8}  | {:>8} {:>5} {:>18}".format
    print(row("client", "phase", *ALLOWED, "repeated", "lost", "denied but applied"))
    for client, own in grouped(operations, "client"):
        for phase, group in grouped(own, "phase"):
            outcomes = Counter(op.outcome for op in group)
            print(row(client, phase, *(outcomes[outcome] for outcome in ALLOWED),
                      sum(ledger.applied[op.id] > 1 for op in group),
                      sum(op.outcome == "success" and not ledger.applied[op.id] for op in group),
                      len(miscounted(group, ledger, "false", "refused"))))
