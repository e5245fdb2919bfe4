"""Long reads on one node that keeps no statement statistics."""
import pytest
from console.fixture import Console, fill_for_long_reads, long_read
from harness import PATIENCE_SECONDS, Cluster, eventually
from playwright.sync_api import expect


@pytest.fixture(scope="module")
def shop(browser):
    with Cluster(shards=1, statement_statistics=False) as cluster:
        cluster.start(1)
        fill_for_long_reads(cluster)
        yield Console(cluster, browser)


def test_the_charts_say_that_they_are_off(console, page):
    console.open("overview", role=None)
    expect(page.locator(".empty", has_text="There are no charts")).to_contain_text("statement_statistics is false")


def test_cancel_stays_under_the_pointer(console, page):
    def begin(name):
        return console.cluster.begin("--request-timeout", "1800", "cql", "-e", long_read(name))

    def cancel(name):
        return page.locator("tr", has_text=name).get_by_role("button")

    older = begin("older")
    eventually(lambda: "older" in console.cluster.cql("SELECT query FROM system_views.running_statements"))
    younger = begin("younger")
    console.open("statements?show=running", role=None)
    expect(page.locator("tr", has=page.get_by_role("button", name="Cancel"))).to_contain_text(["older", "younger"])
    cancel("younger").hover()
    place = cancel("younger").bounding_box()
    console.cluster.tool("running", "cancel", page.locator("tr", has_text="older").locator("td").last.text_content())
    assert "cancelled" in older.communicate(timeout=PATIENCE_SECONDS)[0]
    page.wait_for_timeout(6000)  # A refresh is due every 5 seconds.
    assert cancel("younger").bounding_box() == place
    page.mouse.down()
    page.mouse.up()
    expect(cancel("younger")).to_have_text("Cancelled")
    assert "cancelled" in younger.communicate(timeout=PATIENCE_SECONDS)[0]
    page.mouse.move(0, 0)
    expect(console.card("running now")).to_contain_text("No statement")


def test_stop_ends_a_read_whose_table_is_listed(console, page):
    def running():
        return console.cluster.cql("SELECT table_name FROM system_views.running_statements")

    console.open("query", role=None)
    page.fill("textarea", long_read("a" * 40).replace(" AS a", f" AS {'b' * 200}a"))
    console.press("Run")
    console.wait_until(lambda: "t" in running().split())
    console.press("Stop")
    eventually(lambda: "t" not in running().split(), seconds=10)
