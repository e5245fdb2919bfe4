"""The pages that refresh themselves, in a cluster without failures."""
import random

import pytest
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
    console.check_layout("nodes")

    console.follow("Tables")
    expect(page.locator("td a")).to_have_text(["shop.Notes", "shop.orders", "shop.salaries"])
    console.check_layout("tables")
    console.follow("shop.orders")
    expect(console.card("Schema")).to_contain_text("CREATE TABLE shop.orders")
    expect(console.tile("On disk")).to_contain_text("KiB")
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


def test_a_mocked_failing_job_comes_first(console, page):
    job = {"name": "a.job", "node": "192.0.2.1:7000", "state": "ended", "steps": 9, "failures": 0, "total_ms": 5,
           "last_success_at": None, "last_error_at": None, "last_error": None}
    console.mock_view("jobs", [job, {**job, "name": "z.job", "state": "failing", "last_error": MARKUP,
                                     "last_error_at": "2026-01-31 12:00:00.000Z"}])
    console.open("jobs")
    expect(page.locator("tbody tr:first-child td")).to_contain_text(["z.job", "Failing", "Never", MARKUP])


def test_a_mocked_running_read_can_be_cancelled(console, page):
    read = {"id": "00000000000000a1", "role": MARKUP, "client": "192.0.2.9", "node": "192.0.2.1:7000", "age_ms": 9000,
            "cpu_ms": 250, "query": f'SELECT "{MARKUP}" FROM shop."Notes"', "cancellable": True}
    write = {**read, "id": "00000000000000a2", "age_ms": 5, "query": "TRUNCATE shop.orders", "cancellable": False}
    cancel = f"CANCEL STATEMENT '{read['id']}'"
    console.mock_view("running_statements", [write, read])
    console.open("statements?show=running")
    expect(page.locator("tbody tr:first-child td")).to_have_text(
        [read["query"], "Cancel", "9 s", "250 ms", MARKUP, read["client"], read["node"], read["id"]])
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
