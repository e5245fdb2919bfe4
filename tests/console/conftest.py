"""Chromium uses the console of three real nodes. All files of this directory share them, unless they define their own `shop`."""
import pytest
from console.fixture import Console, ShopCluster
from harness.browser import chromium


@pytest.fixture(scope="session")
def browser():
    with chromium() as browser:
        yield browser


@pytest.fixture(scope="session")
def shop(browser):
    with ShopCluster() as cluster:
        cluster.start(3)
        cluster.fill()
        yield Console(cluster, browser)


@pytest.fixture
def console(shop):
    with shop.window():
        yield shop


@pytest.fixture
def page(console):
    return console.page
