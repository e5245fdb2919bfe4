"""The pages that refresh themselves, in a cluster without failures."""
import random
import re
import time

import pytest
from console.fixture import ORDERS
from harness.browser import MARKUP
from playwright.sync_api import expect


def test_every_page_shows_the_cluster(console, page):
    console.open("overview")
    expect(console.tile("Nodes up")).to_have_text("3 of 3")
    expect(console.tile("Health")).not_to_have_text("Unknown")
    expect(page.locator(".chart:has(canvas):has(.dygraph-axis-label-y)")).to_have_count(4)
    console.check_layout("overview")

    console.follow("Nodes")
    expect(page.locator(".rack h3")).to_have_text(["Rack r1", "Rack r2", "Rack r3"])
    expect(page.locator(".node")).to_contain_text(["owns 100%"] * 3)
    expect(page.locator(".ring path")).to_have_count(3)
    expect(page.locator(".node b")).to_have_text([f"{address}:9043" for address in console.cluster.addresses])
    console.check_layout("nodes")

    console.follow("Tables")
    expect(page.locator("td a")).to_have_text(["shop.Notes", "shop.orders", "shop.salaries"])
    console.check_layout("tables")
    console.follow("shop.orders")
    expect(console.card("Schema")).to_contain_text("CREATE TABLE shop.orders")
    expect(console.tile("On disk")).to_contain_text("KiB")
    expect(page.locator(".tile[data-key='On disk']")).to_contain_text("All replicas")
    expect(console.tile("Last backup")).to_have_text("Never")
    console.check_layout("table")

    for _ in range(200):
        console.cluster.rows("SELECT total FROM shop.orders WHERE customer = 'ada'")
    console.follow("Statements")
    expect(page.locator("tbody tr:first-child td")).to_contain_text(["WHERE customer = ?", "200", "shop.orders", "admin"])
    console.check_layout("statements")
    console.follow("Slow")
    expect(console.card("slow_request")).to_contain_text("shop.orders")
    console.check_layout("slow")
    console.follow("Running")
    expect(console.card("running now")).to_contain_text("No statement")
    console.follow("Hot partitions")
    expect(console.card("most requested")).to_contain_text("ada")

    console.follow("Jobs")
    page.get_by_label("Filter jobs").fill("gossip.rounds")
    expect(page.locator("tbody tr")).to_have_count(3)
    console.check_layout("jobs")


def test_a_node_has_the_name_of_tholos_status_on_every_page(console, page):
    names = [f"{address}:9043" for address in console.cluster.addresses]
    assert all(name in console.cluster.tool("status") for name in names)
    console.cluster.rows("SELECT * FROM shop.orders")
    console.open("statements?show=slow")
    expect(page.get_by_role("cell", name=names[0]).first).to_be_visible()
    console.follow("Jobs")
    page.get_by_label("Filter jobs").fill(names[1])
    expect(page.locator("tr", has_text="gossip.rounds").locator("td").nth(1)).to_have_text(names[1])
    console.follow("Overview")
    page.get_by_label("Filter events").fill(f"{names[2]} started")
    expect(console.card("Events").locator("tbody td")).to_contain_text([f"{names[2]} started", names[2]])


def test_mocked_commands_and_texts_of_users_keep_an_internode_address(console, page):
    address, name = (f"{console.cluster.addresses[0]}:{port}" for port in (7000, 9043))
    others = f"1{address} or {address}1"
    console.mock_view("findings", [{
        "check_name": "check", "severity": "notice", "subject": address, "partition_key": f"k = '{address}'", "nodes": [address],
        "evidence": f"the node's peer {address}, not {others}, has 'it''s {address}'", "commands": [f"tholosd --seeds {address}"]}])
    console.mock_view("events", [{"timestamp": time.strftime("%F %T.000Z", time.gmtime()), "kind": "settings",
                                  "description": f"seeds was set to {address}", "nodes": [address]}])
    console.mock_view("failures", [{"kind": kind, "last_error": f"{kind} {address}"} for kind in ("invalid", "timeout")])
    console.mock_view("running_statements", [{"id": "1", "query": f"SELECT 1 -- {address}", "role": address, "node": address}])
    console.open("overview")
    expect(page.locator(".finding").locator("code, p:not(.note), pre, small")).to_have_text([
        f"{name} k = '{address}'", f"the node's peer {name}, not {others}, has 'it''s {address}'", f"tholosd --seeds {address}",
        f"Reported by {name}"])
    expect(console.card("Events").locator("tbody td")).to_contain_text([f"seeds was set to {address}", name])
    expect(console.card("Failed requests").locator("td.code")).to_have_text([f"invalid {address}", f"timeout {name}"])
    console.follow("Statements")
    console.follow("Running")
    expect(page.locator("tbody td")).to_contain_text([f"-- {address}", address, name])
    console.follow("Query")
    expect(console.run("SELECT address FROM system_views.nodes")).to_contain_text(address)
    expect(console.run(f'SELECT "{address}" FROM shop.orders')).to_contain_text(address)


def test_both_pages_give_one_size_for_the_largest_partition(console, page):
    """The partition has 1.5 MiB in each of two SSTables."""
    cluster = console.cluster
    cluster.cql("CREATE TABLE shop.wide (k int, c int, v text, PRIMARY KEY (k, c)) "
                "WITH compaction = {'class': 'SizeTieredCompactionStrategy', 'enabled': false}")
    try:
        for first in (0, 96):
            for c in range(first, first + 96, 32):
                cluster.rows(f"UPDATE shop.wide SET v = '{'v' * 16384}' WHERE k = 1 AND c IN {tuple(range(c, c + 32))}")
            for node in cluster.nodes:
                cluster.tool("flush", on=node.socket)
        console.open("tables?keyspace=shop&table=wide")
        cells = console.card("Large partitions").locator("tbody td")
        expect(cells).to_have_text(["k = 1", re.compile(":9043$"), re.compile(r"^(2\.[5-9]\d?|3|3\.0\d) MiB$")])
        size = cells.last.text_content()
        console.follow("All tables")
        expect(page.locator("tr", has_text="shop.wide").locator("td").nth(5)).to_have_text(size)
    finally:
        cluster.cql("DROP TABLE shop.wide")


def test_mocked_jobs_that_fail_or_run_come_first(console, page):
    job = {"name": "a.job", "node": "192.0.2.1:7000", "state": "ended", "steps": 9, "failures": 0, "total_ms": 5,
           "last_success_at": None, "last_error_at": None, "last_error": None}
    failed = {**job, "last_error": MARKUP, "last_error_at": "2026-01-31 12:00:00.000Z"}
    console.mock_view("jobs", [job, {**failed, "name": "b.job", "state": "waiting", "last_success_at": "2026-01-31 12:00:01.000Z"},
                               {**job, "name": "y.job", "state": "running"}, {**failed, "name": "z.job", "state": "failing"}])
    console.open("jobs")
    expect(page.locator("tbody tr:first-child td")).to_contain_text(["z.job", "Failing", "Never", MARKUP])
    expect(page.locator("tbody td:first-child")).to_have_text(["z.job", "y.job", "b.job", "a.job"])
    expect(page.locator("tr", has_text="b.job").locator("summary")).to_have_text("Recovered")
    page.get_by_label("Filter jobs").fill("ok")
    expect(console.card("Background jobs")).to_contain_text("No jobs match")


def test_ages_follow_the_clock_of_the_node(console, page):
    page.add_init_script(f"{{ const now = Date.now; Date.now = () => now() + {3 * 3600 * 1000}; }}")
    console.open("jobs")
    assert page.evaluate("Date.now()") / 1000 > time.time() + 2 * 3600
    page.get_by_label("Filter jobs").fill("gossip.rounds")
    expect(page.locator("tbody td:nth-child(7)")).to_have_text([re.compile(r"^\d+ s ago$")] * 3)


def test_a_view_is_listed_with_the_tables(console, page):
    console.cluster.cql("""CREATE MATERIALIZED VIEW shop.by_amount AS SELECT * FROM shop.salaries
        WHERE amount IS NOT NULL AND name IS NOT NULL PRIMARY KEY (amount, name)""", warnings=True)
    try:
        console.open("tables")
        page.get_by_label("Filter tables").fill("by_amount")
        expect(page.locator("tbody td:first-child")).to_have_text("shop.by_amount view of salaries")
        console.follow("shop.by_amount")
        expect(console.card("Schema")).to_contain_text("CREATE MATERIALIZED VIEW shop.by_amount")
        console.check_layout("view")
        console.follow("shop.salaries")
        expect(console.card("Schema")).to_contain_text("CREATE TABLE shop.salaries")
    finally:
        console.cluster.cql("DROP MATERIALIZED VIEW shop.by_amount")


def test_the_filter_finds_a_statement_as_it_was_typed(console, page):
    console.cluster.rows("SELECT count(*) FROM shop.salaries")
    console.open("statements")
    page.get_by_label("Filter statements").fill("count(*)")
    expect(page.locator("tbody tr")).to_contain_text(["shop.salaries"])


def test_mocked_findings_of_an_outage_are_never_folded_away(console, page):
    def finding(check, severity, subject=""):
        return {"check_name": check, "severity": severity, "subject": subject, "partition_key": "", "advice": "docs/runbooks/dead-node.md"}

    console.mock_view("findings", [finding("failing_requests", "warning"), finding("levels_unavailable", "critical"),
                                   finding("node_isolated", "critical"), *(finding("node_down", "critical", name) for name in "abcd")])
    console.open("overview")
    expect(page.locator(".finding h3")).to_contain_text(["Node down"] * 3 + ["Node isolated", "Failing requests"])
    expect(page.locator(".finding")).to_have_count(5)
    with page.expect_popup() as runbook:
        page.get_by_role("link", name="dead-node.md").first.click()
    expect(runbook.value.locator("body")).to_contain_text("Replace or remove a dead node")
    runbook.value.close()


def test_a_table_has_an_estimate_of_its_rows(console):
    for node in console.cluster.nodes:
        console.cluster.tool("flush", on=node.socket)
    console.open("tables?keyspace=shop&table=orders")
    expect(console.tile("Rows")).to_have_text(str(ORDERS))


def test_a_mocked_withdrawal_shows_its_cause(console, page):
    node = {"datacenter": "dc", "rack": "r", "state": "NORMAL", "responded": True, "load_bytes": 0}
    console.mock_view("findings", [])
    console.mock_view("nodes", [
        {**node, "host_id": str(n), "address": f"192.0.2.{n}:7000", "up": not withdrawn, "withdrawn": withdrawn, "sickness": sickness}
        for n, (withdrawn, sickness) in enumerate([(False, ""), (False, MARKUP), (True, "its disk hangs, so it has withdrawn")])])
    console.open("overview")
    expect(page.locator(".tile[data-key=Health]")).to_contain_text("1 node withdrawn")
    expect(page.get_by_role("alert")).to_contain_text("Node 192.0.2.2:7000: its disk hangs, so it has withdrawn.")
    console.follow("Nodes")
    expect(page.locator(".node .badge")).to_have_text(["Up", "Sick", "Withdrawn"])
    expect(page.locator(".node")).to_contain_text([MARKUP, "Its disk hangs"])
    console.check_layout("nodes-sick")


def test_a_mocked_running_read_can_be_cancelled(console, page):
    read = {"id": "00000000000000a1", "role": MARKUP, "client": "192.0.2.9", "node": "192.0.2.1:7000", "age_ms": 9000,
            "cpu_ms": 250, "query": f'SELECT "{MARKUP}" FROM shop."Notes"', "cancellable": True, "keyspace_name": "shop", "table_name": "Notes"}
    write = {**read, "id": "00000000000000a2", "age_ms": 5, "query": "TRUNCATE shop.orders", "cancellable": False}
    cancel = f"CANCEL STATEMENT '{read['id']}'"
    console.mock_view("running_statements", [write, read])
    console.open("statements?show=running")
    expect(page.locator("tbody tr:first-child td")).to_have_text(
        [read["query"], "Cancel", "shop.Notes", "9 s", "250 ms", MARKUP, read["client"], read["node"], read["id"]])
    expect(page.locator("tbody button")).to_have_count(1)
    console.check_layout("running")
    console.press("Cancel")
    expect(page.get_by_role("alert")).to_contain_text("no running statement has this id")

    page.route("**/console/query", lambda route: route.fulfill(json={"warnings": []})
               if route.request.post_data_json["query"] == cancel else route.fallback())
    console.press("Cancel")
    expect(page.get_by_role("button", name="Cancelled")).to_have_attribute("aria-disabled", "true")
    expect(page.get_by_role("alert")).to_have_count(0)
    assert console.statements.count(cancel) == 2


def test_the_roles_of_mocked_statements_stay_text(console, page):
    row = {"keyspace_name": "shop", "table_name": "orders", "query": "SELECT * FROM shop.orders"}
    console.mock_view("statements", [{**row, "roles": [MARKUP, "clerk"]}])
    console.mock_view("slow_queries", [{**row, "role": MARKUP, "timestamp": "2026-01-01 00:00:00.000Z"}])
    console.open("statements")
    expect(page.get_by_role("cell", name=f"{MARKUP}, clerk")).to_be_visible()
    console.follow("Slow")
    expect(console.card("slow_request")).to_contain_text(MARKUP)


def test_the_keyboard_reaches_pages_and_themes(console, page):
    console.open("overview")
    page.get_by_role("link", name="Overview").focus()
    for title in ("Nodes", "Tables", "Statements", "Jobs", "Query"):
        page.keyboard.press("Tab")
        page.keyboard.press("Enter")
        expect(page.locator("h1")).to_have_text(title)
    page.keyboard.press("Tab")
    for scheme in ("dark", "light dark"):
        page.keyboard.press("Enter")
        expect(page.locator("html")).to_have_css("color-scheme", scheme)
    page.keyboard.press("Tab")
    page.keyboard.press("Tab")
    expect(page.locator("textarea")).to_be_focused()


@pytest.mark.long
def test_healthy_needs_a_complete_report(console, page):
    finding = {"check_name": "check", "subject": MARKUP, "partition_key": "", "severity": "critical"}
    page.route("**/dygraph.min.js", lambda route: route.fulfill(status=404))
    for findings, warnings, health, text in (([], [], "Healthy", "found nothing"), ([finding], [], "Critical", MARKUP),
                                             ([], ["the figures lack a node"], "Unknown", "incomplete")):
        console.mock_view("findings", findings, warnings)
        page.goto("about:blank")
        console.open("overview")
        expect(console.card("Findings")).to_contain_text(text)
        expect(console.tile("Nodes up")).to_have_text("3 of 3")
        expect(console.tile("Health")).to_have_text(health)
    expect(console.card("Latency")).to_contain_text("dygraphs is missing")


@pytest.mark.long
def test_a_refresh_of_1000_mocked_tables_keeps_focus_selection_and_scroll(console, page):
    tables = [{"keyspace_name": "big", "table_name": f"t{n}", "sstables": 2 * n} for n in range(1000)]
    console.mock_view("table_status", tables)
    console.open("tables")
    console.press("Next")
    expect(console.card("All tables")).to_contain_text("51–100 of 1,000")
    page.get_by_label("Filter tables").press_sequentially("t9")
    console.press("SSTables")
    expect(console.card("All tables")).to_contain_text("1–50 of 111")
    link = page.get_by_role("link", name="big.t970")
    link.focus()
    link.evaluate("link => getSelection().selectAllChildren(link)")
    scrolled = page.evaluate("scrollY")
    tables[970]["sstables"] += 5
    expect(page.locator("td a")).to_contain_text(["t973", "t970", "t972", "t971", "t969"])
    expect(link).to_be_focused()
    assert page.evaluate("[String(getSelection()), scrollY]") == ["big.t970", scrolled] and scrolled > 0
    assert not any("findings" in statement for statement in console.statements), "a hidden page was polled"


def test_the_ring_fits_100_mocked_nodes(console, page):
    tokens = random.Random(1)
    nodes = [{"host_id": str(n), "address": f"192.0.2.{n}:7000", "datacenter": f"dc{n % 2}", "rack": f"r{n % 3}",
              "state": "NORMAL", "up": n != 8, "responded": n != 8, "owns": 0.06, "load_bytes": 2**37,
              "streamed_bytes": None, "expected_bytes": None,
              "tokens": [str(tokens.getrandbits(64) - 2**63) for _ in range(16)]} for n in range(100)]
    nodes[4].update(state="JOINING", streamed_bytes=2**30, expected_bytes=2**32)
    console.mock_view("nodes", nodes)
    console.open("nodes")
    expect(page.locator(".ring .count")).to_have_text(["49/50 up", "50/50 up"])
    expect(page.get_by_role("progressbar")).to_have_attribute("value", "0.25")
    console.check_layout("nodes-100")
    page.get_by_label("Filter nodes").fill("down")
    expect(page.locator("tbody tr")).to_contain_text("192.0.2.8:")
