"""Nodes that hang, die and join. These checks change the cluster, so they run last."""
import signal

from playwright.sync_api import expect

RED = "rgb(193, 34, 44)"


def expect_nothing_current(console):
    expect(console.card("Findings")).to_contain_text("Not current")
    expect(console.tile("Nodes up")).to_have_text("–")
    expect(console.tile("Requests per second")).to_have_text("–")
    expect(console.tile("Health")).to_have_text("Unknown")


def the_figures_of_a_hanging_node_are_not_current(console, page):
    console.open("overview", host=console.cluster.address(2))
    expect(page.locator("main")).to_contain_text("Updated")
    console.cluster.nodes[2].send_signal(signal.SIGSTOP)
    try:
        console.statements.clear()
        expect_nothing_current(console)
        assert console.statements.count("SELECT * FROM system_views.metrics_history") <= 2, "polls overlap"
        expect(page.get_by_role("alert")).to_contain_text("did not respond")
        console.check_layout("overview-stale")
    finally:
        console.cluster.nodes[2].send_signal(signal.SIGCONT)
    expect(console.tile("Nodes up")).to_have_text("3 of 3")
    expect(page.locator(".stale")).to_have_count(0)
    console.cluster.wait_up()


def a_killed_node_turns_red_and_a_joining_one_shows_progress(console, page):
    cluster = console.cluster
    killed, joining = (page.locator(".node", has_text=f"{cluster.address(n)}:").locator(".badge") for n in (3, 4))
    console.open("nodes")
    expect(killed).to_have_text("Up")
    # The bootstrap waits for the killed node, so that a slow machine cannot miss it.
    cluster.kill(3)
    cluster.start(4)
    expect(killed).to_have_text("Down")
    expect(killed).to_have_css("color", RED)
    expect(page.locator(".ring .critical")).to_have_css("fill", RED)
    expect(page.locator(".banner", has_text=f"lack {cluster.address(3)}")).to_be_visible()
    expect(joining).to_have_text("Joining")
    expect(page.get_by_role("progressbar", name=cluster.address(4))).to_be_visible()
    expect(console.card("Streaming")).to_contain_text(f"{cluster.address(3)}:7000 cannot be reached")
    expect(page.locator(".ring .count + text")).to_have_text("64 tokens")
    console.check_layout("nodes-changing")
    console.follow("Overview")
    expect(console.tile("Health")).to_have_css("color", RED)
    expect(console.card("Findings")).to_contain_text(cluster.address(3))
    console.check_layout("overview-down")
    if console.options.long:
        cluster.start(3)
        console.follow("Nodes")
        expect(page.locator(".node .badge")).to_have_text(["Up"] * 4)
        expect(console.card("Streaming")).to_have_count(0)


QUICK = [a_killed_node_turns_red_and_a_joining_one_shows_progress]
LONG = [the_figures_of_a_hanging_node_are_not_current]
