"""The console of 24 real nodes with 500 tables."""
import time
from contextlib import contextmanager

import pytest
from console.fixture import Console, ShopCluster, choose_range
from playwright.sync_api import expect

pytestmark = pytest.mark.long

NODES = 24
TABLES = 500
LOAD_SECONDS_MAX = 15


@pytest.fixture(scope="module")
def shop(browser):
    with ShopCluster(memory="256MiB", balance_after=0, slow_request="500ms") as cluster:
        cluster.start(NODES)
        cluster.fill()
        names = [f"shop.orders_of_region_{n}" for n in range(TABLES - 3)]
        cluster.cql("".join(f"CREATE TABLE {name} (k int PRIMARY KEY, v text);" for name in names))
        cluster.cql("".join(f"INSERT INTO {name} (k, v) VALUES ({n}, 'x'); SELECT v FROM {name} WHERE k = {n};"
                            for n, name in enumerate(names)))
        yield Console(cluster, browser)


@contextmanager
def loading(console, name):
    began = time.monotonic()
    yield
    expect(console.page.locator("main")).to_contain_text("Updated")
    seconds = time.monotonic() - began
    print(f"{name} loaded in {seconds:.1f} s", flush=True)
    console.check_layout(f"large-{name}")
    assert seconds < LOAD_SECONDS_MAX
    assert console.page.evaluate("document.documentElement.scrollHeight") < 3000, f"{name} is too long to read"


def test_every_page_of_a_large_cluster_loads(console, page):
    with loading(console, "overview"):
        console.open("overview")
        expect(console.tile("Nodes up")).to_have_text(f"{NODES} of {NODES}")
        expect(page.locator(".chart:has(canvas)")).to_have_count(4)
    expect(page.locator(".banner")).to_have_count(0)
    with loading(console, "48h"):
        choose_range(page, "48 hours")
    for title, text in (("Nodes", f"{NODES}/{NODES} up"), ("Tables", f"1–50 of {TABLES}"), ("Statements", "orders_of_region")):
        with loading(console, title.lower()):
            console.follow(title)
            expect(page.locator("main")).to_contain_text(text)


def test_the_overview_stays_readable_without_a_rack(console, page):
    for node in console.cluster.nodes[2::3]:
        node.kill()
    console.open("overview")
    expect(console.tile("Nodes up")).to_have_text(f"{NODES * 2 // 3} of {NODES}")
    with loading(console, "rack-down"):
        page.goto("about:blank")
        console.open("overview")
    expect(console.tile("Health")).to_be_in_viewport()
