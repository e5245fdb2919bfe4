"""What the pages say when nodes die, return, fall sick, join and leave. These tests have their own cluster."""
import os
import re
import resource

import pytest
from console.fixture import PORT, Console, ShopCluster, request
from harness import Load, eventually
from playwright.sync_api import expect

pytestmark = pytest.mark.story

PARTIAL = "Shaded samples are partial"


@pytest.fixture(scope="module")
def shop(browser):
    with ShopCluster(balance_after=0) as cluster:
        cluster.start(3)
        cluster.fill()
        yield Console(cluster, browser)


def expect_event(console, text):
    console.page.get_by_label("Filter events").fill(text)
    expect(console.card("Events").locator("tbody")).to_contain_text(text)


def test_a_dead_node_points_to_the_other_consoles(console, page):
    first, second, third = console.cluster.nodes
    eventually(lambda: [3] in console.cluster.rows("SELECT nodes FROM system_views.metrics_history"))
    console.open("tables", host=third.address)
    third.kill()
    console.follow("Nodes")
    expect(page.get_by_role("alert")).to_contain_text("did not respond")
    expect(page.locator(".banner a")).to_have_text([f"{node.address}:{PORT}" for node in (first, second)])
    expect(page.locator(".banner a").first).to_have_attribute("href", f"http://{first.address}:{PORT}/console/#nodes")
    console.check_layout("node-dead")


def test_failing_requests_and_dead_nodes_come_first(console, page):
    cluster = console.cluster
    cluster.nodes[1].kill()
    eventually(lambda: cluster.rows("SELECT up FROM system_views.nodes").count([False]) == 2)
    console.open("query")
    result = console.run("INSERT INTO shop.salaries (name) VALUES ('refused')")
    expect(result.locator(".banner")).to_contain_text(["requires 2", "The statement was not applied."])
    expect(result).not_to_contain_text("may have been applied")
    with Load({"read": lambda _: cluster.cql("CONSISTENCY QUORUM; SELECT * FROM shop.orders", code=1)}, 0.05) as load:
        eventually(lambda: len(load.requests) > 20)
        console.follow("Overview")
        expect(page.locator(".headline")).to_contain_text(re.compile(r"\d% of requests fail"))
    expect(page.locator(".finding h3").first).to_contain_text("Failing requests")
    expect(page.locator(".finding h3")).to_contain_text(["Failing requests", "Node down", "Node isolated"])
    expect(page.locator("main")).to_contain_text(PARTIAL)
    console.check_layout("overview-failing")


@pytest.mark.long
def test_an_outage_has_an_end_and_its_samples_stay_partial(console, page):
    console.cluster.start()
    console.open("overview")
    expect(console.tile("Nodes up")).to_have_text("3 of 3")
    for change in ("down", "up"):
        expect_event(console, f"{console.cluster.nodes[2].address}:9043 is {change}")
    expect(console.card("Data size")).not_to_contain_text("Partial")
    expect(page.locator("main")).to_contain_text(PARTIAL)
    console.check_layout("overview-returned")


@pytest.mark.long
def test_jobs_shows_a_join_and_nodes_a_decommission(console, page):
    cluster = console.cluster
    cluster.create_table(replicas=3)
    cluster.load("k, v", (f"{key},{os.urandom(500).hex()}" for key in range(20_000)))
    cluster.tool("flush")
    cluster.tool("settings", "set", "stream_rate=200KiB", "--cluster")
    fourth = cluster.add()
    fourth.start()
    console.open("jobs")
    expect(console.card("Streaming")).to_contain_text(re.compile(rf"{fourth.address}:9043Joining.*Received [1-9]"))
    console.check_layout("jobs-joining")
    cluster.tool("settings", "reset", "stream_rate", "--cluster")
    cluster.wait_up()
    expect(console.card("Streaming")).to_contain_text("No ring change")

    cluster.tool("settings", "set", "stream_rate=200KiB", "--cluster")
    cluster.tool("decommission", cluster.nodes[2].address, "--no-wait")
    console.follow("Nodes")
    expect(console.card("Streaming").locator(".toolbar", has_text="Leaving")).to_contain_text(re.compile("have received [1-9]"))
    console.check_layout("nodes-leaving")
    cluster.tool("settings", "reset", "stream_rate", "--cluster")
    expect(page.locator(".node .badge")).to_have_text(["Up"] * 3)
    cluster.nodes[2].kill()
    console.follow("Overview")
    expect_event(console, f"{cluster.nodes[2].address}:9043 is gone")
    expect(page.locator("main")).to_contain_text(PARTIAL)


@pytest.mark.long
def test_a_node_that_cannot_write_is_shown_as_withdrawn(console, page):
    cluster, sick = console.cluster, console.cluster.nodes[1]
    console.open("nodes")
    resource.prlimit(sick.process.pid, resource.RLIMIT_FSIZE, (0, resource.RLIM_INFINITY))
    write = "INSERT INTO shop.salaries (name) VALUES ('sick')"
    with Load({"write": lambda _: request(cluster.nodes[0].address, "/console/query", write)}, 0.1):
        expect(page.locator(".node", has_text=f"{sick.address}:")).to_contain_text(re.compile("Withdrawn.*so it has withdrawn"))
    console.follow("Overview")
    page.get_by_label("Filter events").fill("health")
    expect(console.card("Events").locator("tbody")).to_contain_text(re.compile(f"Health{sick.address}:9043: .*has withdrawn"))
    expect(console.card("Events").locator("tbody .swatch.warning").first).to_be_visible()
    sick.kill()
