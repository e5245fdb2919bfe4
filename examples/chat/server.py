"""A chat room on Tholos. Browsers post forms, and receive messages as server-sent events."""

import argparse
import base64
import json
import logging
import re
import sys
import time
import unicodedata
from contextlib import aclosing, suppress
from pathlib import Path

import tholos
from aiohttp import web
from aiohttp.typedefs import Handler
from store import SnapshotNeeded, Store

PAGE = Path(__file__).parent / "page"
STORE = web.AppKey("store", Store)
OPTIONS = web.AppKey("options", argparse.Namespace)
HEADERS = {
    "Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
                               "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
                               "require-trusted-types-for 'script'",
    "X-Content-Type-Options": "nosniff",
    "Cache-Control": "no-store",
}
# Each field of a form has a pattern, and an error for values that do not match it.
FIELDS = {
    "name": (r"[^\x00-\x1f\x7f]{1,32}", "A name needs 1 to 32 characters on one line."),
    "body": (r"[^\x00-\x08\x0a-\x1f\x7f]{1,1000}", "A message needs 1 to 1,000 characters on one line."),
    "secret": (r"[0-9a-f-]{36}", "The field 'secret' must be a UUID."),
    "sent": (r"[0-9]{16}", "The field 'sent' must be a timestamp from /clock."),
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


async def join(request: web.Request) -> web.Response:
    name = await field(request, "name")
    if not await request.app[STORE].claim(name, await field(request, "secret")):
        raise web.HTTPConflict(text=f"The name “{name}” is taken. Choose another.")
    return web.Response(text=name)


async def clock(_: web.Request) -> web.Response:
    """The page fetches a message's timestamp before posting it, so that all its attempts have the same primary key."""
    return web.Response(text=str(time.time_ns() // 1000))


async def post(request: web.Request) -> web.Response:
    name, secret, sent, body = [await field(request, each) for each in ("name", "secret", "sent", "body")]
    store, ttl = request.app[STORE], request.app[OPTIONS].ttl
    if not await store.owns(name, secret):
        raise web.HTTPForbidden(text="This name is not reserved for you. Join again.")
    age = int(time.time() - int(sent) / 1e6)
    if not 0 <= age < ttl:
        raise web.HTTPBadRequest(text="The message has expired, or its timestamp is in the future. Send it again.")
    await store.post(sent=int(sent), author=name, body=body, ttl=ttl - age)
    return web.Response(status=204)


async def events(request: web.Request) -> web.StreamResponse:
    """Relays one watch. When the response ends, the browser reconnects with the last event id, which is the cursor."""
    try:
        cursor = base64.b64decode(request.headers.get("Last-Event-ID", ""), validate=True)
    except ValueError:
        raise web.HTTPBadRequest(text="Last-Event-ID must be the id of an event.") from None
    response = web.StreamResponse(headers={"Content-Type": "text/event-stream"})
    # After tholos.Error the browser tries again. After ConnectionError the browser is gone.
    with suppress(tholos.Error, ConnectionError):
        await response.prepare(request)
        await response.write(b"retry: 500\n\n")
        try:
            async with aclosing(request.app[STORE].watch(cursor)) as updates:
                async for update in updates:
                    event_id = f"id: {base64.b64encode(update.cursor).decode()}\n" if update.cursor else ""
                    data = json.dumps({"changes": update.changes, "caught_up": update.caught_up})
                    await response.write(f"{event_id}data: {data}\n\n".encode())
        except SnapshotNeeded:
            await response.write(b"event: restart\nid:\ndata:\n\n")  # An empty id makes the browser forget its cursor.
    return response


async def guard(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Checks Host against DNS rebinding, and Origin against requests from other sites."""
    if not re.fullmatch(r"(127\.\d+\.\d+\.\d+|localhost)(:\d+)?", request.host):
        raise web.HTTPForbidden(text="Host must be localhost or a loopback address.")
    origin = request.headers.get("Origin")
    if (origin or request.method == "POST") and origin != f"http://{request.host}":
        raise web.HTTPForbidden(text="Origin must be the chat's own page.")
    try:
        return await handler(request)
    except tholos.Error as error:
        raise web.HTTPServiceUnavailable(text=f"The database is unavailable: {error}.") from error


async def add_headers(_: web.Request, response: web.StreamResponse) -> None:
    response.headers.update(HEADERS)


async def application(options: argparse.Namespace) -> web.Application:
    # The longest message has 1,000 characters of 4 bytes, and a form encodes each byte as 3.
    app = web.Application(middlewares=[web.middleware(guard)], client_max_size=16 * 1024)
    app[OPTIONS], app[STORE] = options, Store(await tholos.connect_async(*options.nodes))
    await app[STORE].create_schema()
    app.on_response_prepare.append(add_headers)
    app.add_routes([web.get("/", index), web.static("/page", PAGE), web.get("/events", events, allow_head=False),
                    web.post("/join", join), web.post("/clock", clock), web.post("/messages", post)])
    return app


def main() -> None:
    parser = argparse.ArgumentParser(prog="examples/chat/run", description=__doc__,
                                     formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--nodes", nargs="+", default=[f"127.0.0.{n}:9043" for n in (1, 2, 3)], metavar="HOST:PORT",
                        help="the gRPC addresses of the cluster")
    parser.add_argument("--listen", default="127.0.0.1", metavar="ADDRESS", help="the loopback address of the page")
    parser.add_argument("--port", type=int, default=8080, help="the port of the page")
    parser.add_argument("--ttl", type=int, default=3600, metavar="SECONDS", help="how long a message is kept")
    options = parser.parse_args()
    if not re.fullmatch(r"127\.\d+\.\d+\.\d+", options.listen):
        parser.error("--listen must be a loopback address, such as 127.0.0.1")
    if not 1 <= options.ttl <= 86400:
        parser.error("--ttl must be between 1 and 86400")
    logging.basicConfig(format="%(asctime)s %(message)s")
    try:
        # Cancelling the handler ends a watch as soon as its browser has left.
        web.run_app(application(options), host=options.listen, port=options.port, handler_cancellation=True,
                    shutdown_timeout=0.5)
    except tholos.Error as error:
        sys.exit(f"chat: cannot create the tables: {error}. Start a cluster with deploy/quickstart, or pass --nodes.")
    except (OSError, OverflowError) as error:
        sys.exit(f"chat: cannot listen: {error}. Choose another --port.")


if __name__ == "__main__":
    main()
