"""The Query page: results, CSV files and traces."""
import csv
import io

import pytest
from console.fixture import ORDERS
from harness.browser import MARKUP
from playwright.sync_api import expect


def download(console):
    with console.page.expect_download() as started:
        console.press("Download CSV")
    text = started.value.path().read_bytes().decode()
    assert text.startswith("\ufeff"), "the byte order mark is missing"
    return list(csv.reader(io.StringIO(text[1:], newline="")))


def test_results_are_paged_and_exact(console, page):
    console.open("query")
    expect(console.run("USE shop")).to_contain_text("The keyspace is now shop")
    expect(page.get_by_label("Keyspace")).to_have_value("shop")
    expect(console.run("SELECT amount FROM salaries WHERE name = 'ada'").locator("td")).to_have_text(str(2**63 - 1))
    expect(console.run("SELECT * FROM salaries WHERE name = 'nobody'")).to_contain_text("No rows")
    expect(console.run("SELEC 1").locator(".banner")).to_contain_text("SELEC")
    cells = console.run("SELECT id FROM orders").locator("td")
    for button, first in (("Next", 100), ("Next", 200), ("Previous", 100)):
        console.press(button)
        expect(cells).to_have_text([str(n) for n in range(ORDERS)[first:first + 100]])
    assert download(console) == [["id"], *([str(n)] for n in range(ORDERS))]


def test_a_csv_file_has_no_formulas_and_repeats_no_write(console, page):
    formulas, plain = ["=1+1", "+1", "-1", "@A1", " =1", "\t1"], ['a,"b"\nc', "Καλημέρα"]
    for number, name in enumerate(formulas + plain):
        console.cluster.rows(f"INSERT INTO shop.salaries (name, amount) VALUES ('{name}', {number - 100})")
    console.open("query")
    console.run('SELECT name AS "=name", amount FROM shop.salaries WHERE amount < 0 ALLOW FILTERING')
    header, *rows = download(console)
    assert header == ["'=name", "amount"], header
    assert [name for name, _ in sorted(rows, key=lambda row: int(row[1]))] == ["'" + f for f in formulas] + plain, rows
    write = "INSERT INTO shop.salaries (name, amount) VALUES ('once', 1) IF NOT EXISTS"
    console.run(write)
    assert download(console) == [["[applied]"], ["true"]]
    assert console.statements.count(write) == 1


@pytest.mark.long
def test_a_csv_file_is_never_truncated(console, page):
    console.open("query")
    result = console.run("SELECT id FROM shop.orders")
    downloads = []
    page.on("download", lambda file: downloads.append(file))
    endless = {"warnings": [], "columns": [{"name": "id", "type": "int"}], "rows": [["1"]] * 5000, "paging_state": "x"}
    for respond, error in ((lambda route: route.abort(), "The node at"),
                           (lambda route: route.fulfill(json=endless), "The result exceeds 100,000 rows")):
        page.route("**/console/query", lambda route, sent, respond=respond:
                   respond(route) if "shop.orders" in sent.post_data else route.fallback())
        console.press("Download CSV")
        expect(result).to_contain_text(f"Nothing was downloaded. {error}")
    assert not downloads


def test_a_lost_write_has_an_unknown_outcome(console, page):
    console.open("query")
    page.route("**/console/query", lambda route: route.abort())
    write = "/* select */ DELETE FROM shop.salaries WHERE name = 'lost'"
    expect(console.run(write)).to_contain_text("The outcome is unknown")
    console.check_layout("query-failed")
    expect(console.run("-- a read\nSELECT * FROM shop.orders").locator(".banner")).to_contain_text("did not respond")
    assert console.statements.count(write) == 1


def test_a_trace_has_a_lane_for_each_node(console, page):
    console.open("query")
    page.get_by_label("Consistency").select_option("ALL")
    page.get_by_role("checkbox").check()
    console.run("SELECT * FROM shop.orders WHERE customer = 'ada' LIMIT 3")
    expect(page.locator(".lane")).to_have_count(3)
    expect(page.locator(".lane").first).to_contain_text(f"{console.cluster.nodes[0].address}:7000 coordinator")
    console.check_layout("query")


def test_markup_stays_text_and_a_url_runs_nothing(console, page):
    console.cluster.rows(f"""INSERT INTO shop."Notes" (key, "{MARKUP}") VALUES ('{MARKUP}', '{MARKUP}')""")
    images = page.locator("main img")
    console.open("tables?keyspace=shop&table=Notes")
    expect(console.card("Schema")).to_contain_text(f"comment = '{MARKUP}'")
    assert images.count() == 0
    console.follow("Query this table")
    expect(page.locator("textarea")).to_have_value('SELECT * FROM "shop"."Notes"')
    expect(page.get_by_label("Keyspace")).to_contain_text("shop")
    assert page.input_value("textarea") not in console.statements
    console.press("Run")
    expect(page.locator("td")).to_have_text([MARKUP, MARKUP])
    expect(page.locator("th").last).to_contain_text(MARKUP)
    assert images.count() == 0
    expect(console.run(f'SELECT "{MARKUP}" FROM shop.orders').get_by_role("alert")).to_contain_text(MARKUP)
    assert images.count() == 0
    console.follow("Statements")
    expect(page.locator("table")).to_contain_text(MARKUP)
    assert images.count() == 0
