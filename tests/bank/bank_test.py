"""Runs a bank through stock drivers and gRPC on real nodes, under faults.

As the application sees it, a success must count exactly once, "not applied" never, and an unknown outcome at most once.
THOLOS_SECONDS (180) is the time of the load; each phase completes its last round. THOLOS_SEED repeats the choices, not the timing.
"""
import contextlib
import os
import shutil
import tempfile
from pathlib import Path
from types import SimpleNamespace

import pytest
from bank import audit, clients, faults, workload
from harness import SEED, Cluster

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def cluster(request):
    """Three nodes with the smallest client_memory."""
    failed_before = request.session.testsfailed
    with Cluster(memory="512MiB", client_memory="32MiB", balance_after=0) as cluster:
        cluster.start(3)
        yield cluster
        if request.session.testsfailed > failed_before:
            kept = Path(tempfile.mkdtemp(prefix="bank-logs-"))
            for log in cluster.directory.glob("*.log"):
                shutil.copy(log, kept)
            for node in cluster.nodes:
                shutil.copy(node.log_file, kept / f"{node.address}.log")
            print(f"The logs and all violations are in {kept}")


@pytest.fixture(scope="module")
def run(cluster):
    clients.install()
    workload.create_tables(cluster)
    with contextlib.ExitStack() as stack:
        applications = [stack.enter_context(clients.Client(name, cluster.addresses[0], workload.STATEMENTS, cluster.directory))
                        for name in clients.COMMANDS]
        bank = workload.Bank(cluster, applications, SEED)
        schedule = faults.Schedule(cluster, bank, SEED)
        schedule.run(int(os.environ.get("THOLOS_SECONDS", 180)))
    ledger = audit.read_ledger(cluster, bank.operations)
    audit.print_figures(bank.operations, ledger)
    print(", ".join(f"{name}: {count}" for name, count in schedule.counts.items()))
    return SimpleNamespace(operations=bank.operations, ledger=ledger, schedule=schedule)


@pytest.fixture(params=list(clients.COMMANDS))
def operations(request, run):
    """Those of one client."""
    return [operation for operation in run.operations if operation.client == request.param]


def assert_none(cluster, violations):
    with open(cluster.directory / "violations.log", "a") as log:
        log.writelines(f"{line}\n" for line in violations)
    assert len(violations) == 0, "\n".join(violations[:3])


def test_a_success_counts_exactly_once(cluster, run, operations):
    assert_none(cluster, audit.miscounted(operations, run.ledger, "success"))


def test_not_applied_never_counts(cluster, run, operations):
    assert_none(cluster, audit.miscounted(operations, run.ledger, "false", "refused"))


def test_an_unknown_outcome_counts_at_most_once(cluster, run, operations):
    assert_none(cluster, audit.miscounted(operations, run.ledger, "unknown"))


def test_the_run_is_not_vacuous(operations):
    assert audit.missing_outcomes(operations) == []


def test_the_balances_match_the_receipts(cluster, run):
    assert_none(cluster, audit.wrong_balances(run.operations, run.ledger))


def test_each_kind_of_fault_took_place(run):
    assert run.schedule.missing() == []
