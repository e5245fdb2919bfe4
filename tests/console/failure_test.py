"""Nodes that hang, die and join. That changes the cluster, so these tests have their own."""
import pytest
from console.fixture import Console, ShopCluster
from playwright.sync_api import expect

pytestmark = pytest.mark.story

RED = "rgb(193, 34, 44)"


@pytest.fixture(scope="module")
def shop(browser):
    with ShopCluster() as cluster:
        cluster.start(3)
        cluster.fill()
        yield Console(cluster, browser)


def expect_nothing_current(console):
    expect(console.card("Findings")).to_contain_text("Not current")
    expect(console.tile("Nodes up")).to_have_text("–")
    expect(console.tile("Requests per second")).to_have_text("–")
    expect(console.tile("Health")).to_have_text("Unknown")


@pytest.mark.long
def test_the_figures_of_a_hanging_node_are_not_current(console, page):
    console.open("overview", host=console.cluster.nodes[1].address)
    expect(page.locator("main")).to_contain_text("Updated")
    console.cluster.nodes[1].pause()
    try:
        console.statements.clear()
        expect_nothing_current(console)
        assert console.statements.count("SELECT * FROM system_views.metrics_history") <= 2, "polls overlap"
        expect(page.get_by_role("alert")).to_contain_text("did not respond")
        console.check_layout("overview-stale")
    finally:
        console.cluster.nodes[1].resume()
    expect(console.tile("Nodes up")).to_have_text("3 of 3")
    expect(page.locator(".stale")).to_have_count(0)
    console.cluster.wait_up()


def test_a_killed_node_turns_red_and_a_joining_one_shows_progress(console, page):
    cluster = console.cluster
    cluster.add()
    killed, joining = (page.locator(".node", has_text=f"{address}:").locator(".badge") for address in cluster.addresses[2:])
    console.open("nodes")
    expect(killed).to_have_text("Up")
    # The bootstrap waits for the killed node, so that a slow machine cannot miss it.
    cluster.nodes[2].kill()
    cluster.nodes[3].start()
    expect(killed).to_have_text("Down")
    expect(killed).to_have_css("color", RED)
    expect(page.locator(".ring .critical")).to_have_css("fill", RED)
    expect(page.locator(".banner", has_text=f"lack {cluster.nodes[2].address}:9043")).to_be_visible()
    expect(joining).to_have_text("Joining")
    expect(page.get_by_role("progressbar", name=cluster.nodes[3].address)).to_be_visible()
    expect(console.card("Streaming")).to_contain_text(f"{cluster.nodes[2].address}:9043 cannot be reached")
    expect(page.locator(".ring .count + text")).to_have_text("64 tokens")
    console.check_layout("nodes-changing")
    console.follow("Overview")
    expect(console.tile("Health")).to_have_css("color", RED)
    expect(console.card("Findings")).to_contain_text(f"Node down {cluster.nodes[2].address}:9043")
    expect(page.locator("main")).not_to_contain_text(":7000")
    console.check_layout("overview-down")


@pytest.mark.long
def test_the_join_ends_when_the_killed_node_is_back(console, page):
    console.open("overview")
    console.cluster.nodes[2].start()
    console.follow("Nodes")
    expect(page.locator(".node .badge")).to_have_text(["Up"] * 4)
    expect(console.card("Streaming")).to_have_count(0)
