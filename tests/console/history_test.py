"""The overview's ranges, events and failed requests."""
import math
import time

import pytest
from console.fixture import choose_range, wait_for_strokes
from harness import eventually
from harness.browser import MARKUP
from playwright.sync_api import expect


def timestamp(seconds):
    return time.strftime("%Y-%m-%d %H:%M:%S.000Z", time.gmtime(seconds))


def test_two_mocked_days_show_gaps_and_a_crash_among_600_events(console, page):
    now = int(time.time()) // 300 * 300
    console.mock_view("metrics_history_48h", [
        {"timestamp": timestamp(now - 300 * age), "reads_per_second": 900 + 500 * math.sin(age / 46), "writes_per_second": 300,
         "errors_per_second": 40 * (age == 299), "load_bytes": 2**30, "read_p50th_ms": 1, "read_p99th_ms": 5,
         "write_p50th_ms": 2, "write_p99th_ms": 7} for age in range(575, -1, -1) if not 300 <= age < 330])
    events = [(now - 280 * n + delay, "schema", f"shop.t{n} was created", [node])
              for n in range(1, 598) for delay, node in ((0, "a"), (5, "b"))]
    events += [(now - 300 * 330, "crash", MARKUP, ["a"]), (now - 10, "start", "a started", ["a"]), (now - 5, "start", "a started", ["a"])]
    console.mock_view("events", [{"timestamp": timestamp(seconds), "kind": kind, "description": text, "nodes": nodes}
                                 for seconds, kind, text, nodes in sorted(events)])
    console.open("overview")
    choose_range(page, "48 hours")
    expect(console.card("Events")).to_contain_text("1–8 of 600")
    expect(console.card("Events").locator("tbody tr")).to_contain_text(["a started", "a started", "2 nodes"])
    wait_for_strokes(page, "color2", 2)
    wait_for_strokes(page, "critical", 1)
    console.check_layout("overview-48h")
    page.get_by_label("Filter events").fill("crash")
    expect(console.card("Events").locator("td.code")).to_have_text(MARKUP)
    choose_range(page, "12 hours")
    expect(console.card("Events")).to_contain_text("No events match")
    wait_for_strokes(page, "color2", 1)
    wait_for_strokes(page, "critical", 0)


def test_mocked_samples_that_lack_a_node_are_shaded(console, page):
    """Of four nodes, one left early and one was down for a while. The join between them is no gap."""
    probe = """() => {
        const canvas = document.querySelector("#chart-errors_per_second canvas");
        const {data} = canvas.getContext("2d").getImageData(0, 30, canvas.width, 12);
        const isShaded = x => [0, 5, 11].every(y => data[4 * (y * canvas.width + x) + 3] > 0);
        const edges = Array.from({length: canvas.width - 20}, (_, x) => x).filter(x => !isShaded(x) && isShaded(x + 1));
        return edges.filter(x => [5, 10, 15].every(step => isShaded(x + step))).length;
    }"""
    now = int(time.time()) // 5 * 5
    counts = [2] * 40 + [3] * 30 + [2] * 20 + [3] * 30
    console.mock_view("metrics_history", [
        {"timestamp": timestamp(now - 5 * (len(counts) - n)), "nodes": count, "reads_per_second": 100 * count, "writes_per_second": 0,
         "errors_per_second": 0, "load_bytes": count * 2**20} for n, count in enumerate(counts)])
    console.mock_view("events", [{"timestamp": timestamp(now - 500), "kind": "ring", "description": "a is gone", "nodes": ["b"]}])
    console.open("overview")
    expect(page.locator("main")).to_contain_text("Shaded samples are partial")
    eventually(lambda: page.evaluate(probe) == 2, seconds=30)
    console.check_layout("overview-partial")


def test_the_overview_works_without_its_optional_views(console, page):
    def refuse(route):
        if route.request.post_data_json["query"].endswith(("events", "failures", "_48h")):
            return route.fulfill(status=status, json={"error": "refused"})
        return route.fallback()

    page.route("**/console/query", refuse)
    for status in (403, 400):
        text = "may not see" if status == 403 else "release"
        page.goto("about:blank")
        console.open("overview")
        expect(console.card("Events")).to_contain_text(text)
        expect(page.locator(".chart:has(canvas)")).to_have_count(4)
        choose_range(page, "48 hours")
        expect(page.locator(".empty", has_text=text)).to_have_count(2)
        expect(page.locator("main")).to_contain_text("Updated")
        expect(page.get_by_role("alert")).to_have_count(0)


@pytest.mark.long
def test_failures_and_changes_are_listed(console, page):
    cluster = console.cluster
    cluster.cql(f'SELECT "{MARKUP}" FROM shop.orders', code=1)
    cluster.tool("settings", "set", "hints_window=2h")
    console.open("overview")
    page.get_by_label("Filter failures").fill("invalid")
    expect(console.card("Failed requests")).to_contain_text(MARKUP)
    expect(console.card("Events")).to_contain_text("hints_window was set to 2h")
    cluster.tool("settings", "reset", "hints_window")
    page.get_by_label("Filter events").fill("schema")
    expect(console.card("Events")).to_contain_text("shop")


@pytest.mark.long
def test_the_charts_survive_a_restart(console, page, cluster):
    (node,) = cluster.start(1, shards=1)
    console.open("overview", role=None, host=node.address)
    wait_for_strokes(page, "color2", 1)
    node.stop()
    stopped_in = time.time() // 5
    eventually(lambda: time.time() // 5 > stopped_in)  # A sample is missed.
    cluster.start()
    page.reload()
    wait_for_strokes(page, "color2", 2)
    node.kill()
    node.start()
    expect(console.card("Events").locator(".legend > span")).to_contain_text(["Start 3", "Stop 1", "Crash 1"])
    wait_for_strokes(page, "critical", 1)
    console.check_layout("overview-restarted")
