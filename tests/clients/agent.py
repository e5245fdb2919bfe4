"""Runs the commands of agent.cc with the Python client: agent.py blocking|asyncio CONTACT_POINT..."""
import asyncio
import inspect
import os
import sys
from pathlib import Path

import tholos


async def result_of(value):
    return await value if inspect.isawaitable(value) else value


class Agent:
    def __init__(self, client):
        self.client, self.rows, self.watchers = client, None, []

    async def iterate(self, source):
        source = await result_of(source)
        if isinstance(self.client, tholos.AsyncClient):
            async for each in source:
                yield each
        else:
            for each in source:
                yield each

    async def execute(self, text, *integers):
        return (await result_of(self.client.execute(text, list(map(int, integers))))).page

    async def open(self, page_size, text):
        self.rows = self.iterate(self.client.execute(text, page_size=int(page_size)))

    async def next(self, count):
        return [row for _ in range(int(count)) if (row := await anext(self.rows, None))]

    async def copy(self, select, insert):
        async for row in self.iterate(self.client.execute(select)):
            await result_of(self.client.execute(insert, row))

    async def watch(self, select):
        self.watchers.append(self.iterate(await result_of(self.client.watch(select, snapshot=True))))

    async def changes(self, number="0"):
        return [change.row for change in (await anext(self.watchers[int(number)])).changes]


async def main(style, *hosts):
    settings = {"consistency": os.environ.get("AGENT_LEVEL", "QUORUM")}
    if "AGENT_CA" in os.environ:
        settings.update(ca=os.environ["AGENT_CA"], user="web", password=Path(os.environ["AGENT_PASSWORD_FILE"]).read_text)
    agent = Agent(tholos.connect(*hosts, **settings) if style == "blocking" else await tholos.connect_async(*hosts, **settings))
    for line in sys.stdin:
        command, *words = line.rstrip("\n").split("\t")
        try:
            rows = await getattr(agent, command)(*words) or []
            print("ok", *(",".join("null" if value is None else str(value).lower() for value in row) for row in rows), sep="\t", flush=True)
        except tholos.AppliedError:
            print("error\tapplied", flush=True)
        except tholos.Error as error:
            print(f"error\t{str(error)!r}", flush=True)


asyncio.run(main(*sys.argv[1:]))
