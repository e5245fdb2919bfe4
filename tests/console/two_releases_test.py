"""The console in the middle of an upgrade: the first two nodes run this release, and the third still runs 0.6."""
import re
import subprocess

import pytest
from console.fixture import ORDERS, Console, ShopCluster, choose_range, fill_for_long_reads, long_read, request
from harness import BIN, PATIENCE_SECONDS, eventually, released
from playwright.sync_api import expect

pytestmark = [pytest.mark.long, pytest.mark.story]

RELEASE = "07fc238"


@pytest.fixture(scope="module")
def shop(browser):
    old = released(RELEASE) / "tholosd"
    with ShopCluster(balance_after=0) as cluster:
        for _ in range(3):
            cluster.add().program = old
        cluster.start()
        eventually(lambda: cluster.run("tasks", "--wait"), lambda ran: ran.returncode == 0)  # The superuser appears after the start.
        cluster.fill()
        for node in cluster.nodes[:2]:
            node.stop()
            node.program = BIN / "tholosd"
            cluster.start()
        yield Console(cluster, browser)


def name_of(node):
    return f"{node.address}:9043"


def release_of(node):
    return subprocess.check_output([node.program, "--version"], text=True).split()[-1]


def expect_complete(page):
    """All queries of the page have succeeded, and none lacks a node."""
    expect(page.locator("main")).to_contain_text("Updated")
    expect(page.locator(".banner, .stale")).to_have_count(0)
    expect(page.locator("main")).not_to_contain_text(re.compile(":7000|undefined|NaN|does not record"))


def test_nodes_shows_each_release(console, page):
    nodes = console.cluster.nodes
    assert release_of(nodes[0]) != release_of(nodes[2])
    console.open("nodes")
    expect(page.locator(".node .badge")).to_have_text(["Up"] * 3)
    for node in nodes:
        cells = page.locator("tr", has_text=name_of(node)).locator("td")
        expect(cells.nth(7)).to_have_text(re.compile(r"^\d+ (s|min)$"))
        expect(cells.nth(8)).to_have_text(release_of(node))
    expect(page.locator(".banner")).to_have_count(0)
    expect(console.card("Streaming")).to_have_count(0)


def test_the_overview_reports_the_old_release_and_no_outage(console, page):
    first, second, old = console.cluster.nodes
    console.open("overview")
    expect(console.tile("Nodes up")).to_have_text("3 of 3")
    expect(page.locator(".finding h3", has_text="Mixed versions")).to_have_text([f"Mixed versions {name_of(old)}"])
    expect(page.locator(".finding h3", has_text=re.compile("down|isolated|Failing|Not checked|sick|unavailable", re.I))).to_have_count(0)
    expect(console.tile("Health")).to_have_text("Warning")
    expect(page.locator(".chart:has(canvas)")).to_have_count(4)
    expect(console.card("Data size")).not_to_contain_text("Partial")
    expect_complete(page)
    console.check_layout("overview-two-releases")

    def events(text):
        page.get_by_label("Filter events").fill(text)
        return console.card("Events").locator("td.code")

    for node, starts in ((first, 2), (second, 2), (old, 1)):
        expect(events(f"{name_of(node)} started")).to_have_count(starts)
        expect(events(f"{name_of(node)} stopped")).to_have_count(starts - 1)
    for invented in ("crash", "health", "is gone", f"{name_of(old)} is down"):
        expect(events(invented)).to_have_count(0)
    console.cluster.cql("CREATE TABLE shop.late (k int PRIMARY KEY)")
    expect(events("shop.late")).to_have_text(["shop.late was created"])
    expect(console.card("Events").locator("tbody td").last).to_have_text("3 nodes")
    for name in ("1 hour", "12 hours", "48 hours"):
        choose_range(page, name)
        expect_complete(page)


def test_jobs_lists_those_of_all_nodes(console, page):
    console.open("jobs")
    expect(console.card("Streaming")).to_contain_text("No ring change")
    page.get_by_label("Filter jobs").fill("gossip.rounds")
    for node in console.cluster.nodes:
        expect(page.locator("tr", has_text=name_of(node)).locator("td").nth(6)).to_have_text(re.compile(r"^\d+ s ago$"))
    page.get_by_label("Filter jobs").fill("")
    expect(page.locator(".badge", has_text="Failing")).to_have_count(0)
    expect_complete(page)


def test_a_table_counts_all_replicas_and_guesses_no_rows(console, page):
    """Release 0.6 reports no row counts."""
    for node in console.cluster.nodes:
        console.cluster.tool("flush", on=node.socket)
    console.open("tables")
    expect(page.locator("td a")).to_have_text(["shop.late", "shop.Notes", "shop.orders", "shop.salaries"])
    expect_complete(page)
    console.follow("shop.salaries")
    expect(console.card("Schema")).to_contain_text("CREATE TABLE shop.salaries")
    expect(console.tile("SSTables")).to_have_text("3")
    expect(console.tile("Rows")).to_have_text("–")
    expect_complete(page)


def test_statements_include_those_of_the_old_node(console, page):
    old = console.cluster.nodes[2]
    for _ in range(200):
        assert request(old.address, "/console/query", "SELECT total FROM shop.orders WHERE customer = 'ada'").status == 200
    console.open("statements")
    expect(page.locator("tbody tr:first-child td")).to_contain_text(["WHERE customer = ?", "200", "shop.orders", "admin"])
    expect_complete(page)
    console.follow("Slow")
    expect(console.card("slow_request")).to_contain_text(name_of(old))
    expect_complete(page)
    console.follow("Hot partitions")
    expect(console.card("most requested")).to_contain_text("ada")
    expect_complete(page)


def test_a_trace_has_a_lane_for_the_old_node(console, page):
    console.open("query")
    page.get_by_label("Consistency").select_option("ALL")
    page.get_by_role("checkbox").check()
    expect(console.run("SELECT count(*) FROM shop.orders WHERE customer = 'ada'").locator("td")).to_have_text([str(ORDERS)])
    for node in console.cluster.nodes:
        expect(page.locator(".lane b", has_text=name_of(node))).to_be_visible()
    expect(console.run("UPDATE shop.salaries SET amount = 1 WHERE name = 'grace'")).to_contain_text("Done")


@pytest.mark.parametrize("coordinator", [1, 2], ids=["new", "old"])
def test_a_read_on_another_node_is_listed_and_cancelled(console, page, coordinator):
    cluster, node = console.cluster, console.cluster.nodes[coordinator]
    if ["k"] not in cluster.rows("SELECT keyspace_name FROM system_schema.keyspaces"):
        fill_for_long_reads(cluster)
    read = cluster.begin("--request-timeout", "1800", "cql", "-e", long_read("slowly"), on=node)
    console.open("statements?show=running")
    row = page.locator("tr", has_text="slowly")
    expect(row.locator("td")).to_contain_text(["admin", name_of(node)])
    expect_complete(page)
    row.get_by_role("button", name="Cancel").click()
    assert "cancelled" in read.communicate(timeout=PATIENCE_SECONDS)[0]
    page.mouse.move(0, 0)
    expect(console.card("running now")).to_contain_text("No statement")
