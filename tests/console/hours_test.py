"""Three real nodes collect five hours of history, which are spread over a day. libfaketime steps their wall clocks.

    hours   0   2                                19  20     24   26
            =====                                 ===        =====
"""
import itertools
import re
import time
from datetime import datetime

import pytest
from console.fixture import Console, ShopCluster, choose_range, wait_for_strokes
from harness import eventually
from playwright.sync_api import expect

pytestmark = pytest.mark.long

HOUR = 3600
SAMPLE_SECONDS = 300  # of metrics_history_48h
RUNS = [(0, 2), (19, 20), (24, 26)]
WRITES_PER_SAMPLE = 6


class SteppedCluster(ShopCluster):
    """The nodes read a step up to a second apart, so they must tolerate any skew. The last hour ends before the real present."""

    def __init__(self):
        super().__init__(clock_skew_max=0, balance_after=0)
        self.origin = (int(time.time()) // HOUR - 30) * HOUR
        self.offset = 0
        for _ in range(3):
            self.add()

    def step_to(self, seconds):
        """Sets the clocks to about so many seconds after the origin, and returns their time.

        A node samples at multiples of 5 seconds, and sleeps by the real clock. After a step of 3 modulo 5, it sleeps only 2 seconds.
        """
        wanted = self.origin + seconds - int(time.time())
        self.offset = wanted + (self.offset + 3 - wanted) % 5
        for node in self.nodes:
            node.fake_clock(self.offset)
        return int(time.time()) + self.offset

    def collect(self, first_hour, last_hour):
        for seconds in range(first_hour * HOUR, last_hour * HOUR, SAMPLE_SECONDS):
            now = self.step_to(seconds + SAMPLE_SECONDS // 2)
            eventually(self.sampled_at, lambda times, now=now: len(times) == len(self.nodes) and min(times) >= now, every=0.2)
            for _ in range(WRITES_PER_SAMPLE):
                self.rows(f"INSERT INTO shop.salaries (name, amount) VALUES ('at {seconds}', 1)")

    def sampled_at(self):
        jobs = self.rows("SELECT last_success_at FROM system_views.jobs WHERE name = 'monitor.history'")
        return [datetime.fromisoformat(at).timestamp() for (at,) in jobs if at]


@pytest.fixture(scope="module")
def shop(browser):
    """The nodes are stopped after the first run. After the second, the last one is killed."""
    with SteppedCluster() as cluster:
        for run, (first_hour, last_hour) in enumerate(RUNS):
            cluster.step_to(first_hour * HOUR)
            cluster.start()
            if run == 0:
                cluster.fill()
                cluster.tool("settings", "set", "hints_window=2h")
            cluster.collect(first_hour, last_hour)
            if run == 1:
                cluster.nodes[2].kill()
            for node in cluster.running() if run < 2 else ():
                node.stop()
        yield Console(cluster, browser)


def assert_drawn(page, runs, **chart):
    """The chart has a line for each run, at its place on the axis."""
    edges = list(itertools.chain(*wait_for_strokes(page, count=len(runs), **chart)))
    hours = list(itertools.chain(*runs))
    drawn = [hours[0] + (hours[-1] - hours[0]) * (x - edges[0]) / (edges[-1] - edges[0]) for x in edges]
    assert drawn == pytest.approx(hours, abs=0.3)


def events(console, text):
    console.page.get_by_label("Filter events").fill(text)
    return console.card("Events").locator("td.code")


def test_48_hours_show_all_runs_and_their_events(console, page):
    names = [f"{address}:9043" for address in console.cluster.addresses]
    console.open("overview")
    expect(console.tile("Nodes up")).to_have_text("3 of 3")
    choose_range(page, "48 hours")
    assert_drawn(page, RUNS, color="color2")
    assert_drawn(page, RUNS, color="color1", chart="reads_per_second")
    wait_for_strokes(page, "critical", 1)
    expect(console.card("Events").locator(".legend > span", has_text=re.compile("Start|Stop|Crash"))).to_have_text(
        ["Start 9", "Stop 5", "Crash 1"])
    console.check_layout("overview-real-48h")
    expect(events(console, "crash")).to_have_text([f"{names[2]} crashed or was killed after this time"])
    expect(events(console, "schema").first).to_contain_text("shop")
    expect(events(console, "hints_window")).to_have_text(["hints_window was set to 2h"])
    expect(events(console, f"{names[0]} started")).to_have_count(3)
    hours = [time.strftime("%a %H:00:", time.localtime(console.cluster.origin + first * HOUR)) for first, _ in reversed(RUNS)]
    expect(console.card("Events").locator("td.figure")).to_contain_text(hours)


def test_the_pointer_shows_the_figures_of_an_old_sample(console, page):
    console.open("overview")
    choose_range(page, "48 hours")
    (left, right), *_ = wait_for_strokes(page, "color2", len(RUNS))
    page.locator("#chart-reads_per_second").hover(position={"x": (left + right) / 2, "y": 60})
    chart = console.card("Requests per second")
    times = (time.strftime("%a %H:%M:00", time.localtime(console.cluster.origin + HOUR + n * SAMPLE_SECONDS)) for n in range(-3, 4))
    expect(chart.locator(".corner")).to_have_text(re.compile(f"^({'|'.join(times)})$"))
    expect(chart.locator(".legend")).to_contain_text(f"Writes {WRITES_PER_SAMPLE / SAMPLE_SECONDS}")


def test_12_hours_leave_out_the_first_run(console, page):
    console.open("overview")
    choose_range(page, "12 hours")
    assert_drawn(page, RUNS[1:], color="color2")
    wait_for_strokes(page, "critical", 1)
    expect(page.locator("main")).to_contain_text("Shaded samples are partial")
    expect(console.card("Data size")).not_to_contain_text("Partial")
    console.check_layout("overview-real-12h")
    expect(events(console, "started")).to_have_count(6)
    expect(events(console, "hints_window")).to_have_count(0)
    choose_range(page, "1 hour")
    expect(console.card("Events")).not_to_contain_text("Start")
    expect(page.locator("main")).not_to_contain_text("Shaded samples are partial")
