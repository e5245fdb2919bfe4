"""A shop on Tholos. Each checkout is one transaction, and every request is safe to repeat."""

import argparse
import logging
import re
import sys
import unicodedata
import uuid
from pathlib import Path

import tholos
from aiohttp import web
from aiohttp.typedefs import Handler
from store import Refused, Store

PAGE = Path(__file__).parent / "page"
STORE = web.AppKey("store", Store)
HEADERS = {
    "Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
                               "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
                               "require-trusted-types-for 'script'",
    "X-Content-Type-Options": "nosniff",
    "Cache-Control": "no-store",
}
# Each field of a form has a pattern, and an error for values that do not match it.
FIELDS = {
    "buyer": (r"[^\x00-\x1f\x7f]{1,32}", "A name needs 1 to 32 characters on one line."),
    "item": (r"[^\x00-\x1f\x7f]{1,64}", "An item needs 1 to 64 characters on one line."),
    "order": (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "The field 'order' must be a UUID."),
}


async def field(request: web.Request, name: str) -> str:
    pattern, error = FIELDS[name]
    try:
        value = (await request.post()).get(name)
    except (ValueError, LookupError):
        raise web.HTTPBadRequest(text="The request must be a form in UTF-8.") from None
    if not isinstance(value, str) or not re.fullmatch(pattern, value.strip()):
        raise web.HTTPBadRequest(text=error)
    return unicodedata.normalize("NFC", value.strip())


async def index(_: web.Request) -> web.FileResponse:
    return web.FileResponse(PAGE / "index.html")


async def account(request: web.Request) -> web.Response:
    buyer = await field(request, "buyer")
    await request.app[STORE].open_account(buyer)
    return web.Response(text=buyer)


async def view(request: web.Request) -> web.Response:
    return web.json_response(await request.app[STORE].view(await field(request, "buyer")))


async def checkout(request: web.Request) -> web.Response:
    """204: the order exists. 409: it was refused. 503: the outcome is unknown, so send the same form again."""
    order, buyer, item = [await field(request, each) for each in ("order", "buyer", "item")]
    try:
        await request.app[STORE].checkout(order=uuid.UUID(order), buyer=buyer, item=item)
    except Refused as refusal:
        raise web.HTTPConflict(text=str(refusal)) from None
    return web.Response(status=204)


async def guard(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Checks Host against DNS rebinding, and Origin against requests from other sites."""
    if not re.fullmatch(r"(127\.\d+\.\d+\.\d+|localhost)(:\d+)?", request.host):
        raise web.HTTPForbidden(text="Host must be localhost or a loopback address.")
    origin = request.headers.get("Origin")
    if (origin or request.method == "POST") and origin != f"http://{request.host}":
        raise web.HTTPForbidden(text="Origin must be the shop's own page.")
    try:
        return await handler(request)
    except tholos.Error as error:
        raise web.HTTPServiceUnavailable(text=f"The database is unavailable: {error}.") from error


async def add_headers(_: web.Request, response: web.StreamResponse) -> None:
    response.headers.update(HEADERS)


async def application(nodes: list[str]) -> web.Application:
    app = web.Application(middlewares=[web.middleware(guard)], client_max_size=4096)
    app[STORE] = Store(await tholos.connect_async(*nodes))
    await app[STORE].create()
    app.on_response_prepare.append(add_headers)
    app.add_routes([web.get("/", index), web.static("/page", PAGE), web.post("/account", account),
                    web.post("/view", view), web.post("/checkout", checkout)])
    return app


def main() -> None:
    parser = argparse.ArgumentParser(prog="examples/shop/run", description=__doc__,
                                     formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--nodes", nargs="+", default=[f"127.0.0.{n}:9043" for n in (1, 2, 3)], metavar="HOST:PORT",
                        help="the gRPC addresses of the cluster")
    parser.add_argument("--listen", default="127.0.0.1", metavar="ADDRESS", help="the loopback address of the page")
    parser.add_argument("--port", type=int, default=8081, help="the port of the page")
    options = parser.parse_args()
    if not re.fullmatch(r"127\.\d+\.\d+\.\d+", options.listen):
        parser.error("--listen must be a loopback address, such as 127.0.0.1")
    logging.basicConfig(format="%(asctime)s %(message)s")
    try:
        web.run_app(application(options.nodes), host=options.listen, port=options.port, shutdown_timeout=0.5)
    except tholos.Error as error:
        sys.exit(f"shop: cannot create the tables: {error}. Start a cluster with deploy/quickstart, or pass --nodes.")
    except (OSError, OverflowError) as error:
        sys.exit(f"shop: cannot listen: {error}. Choose another --port.")


if __name__ == "__main__":
    main()
