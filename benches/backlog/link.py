"""A slow link to a server, which counts round trips."""

import asyncio
import threading
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

SOCKET = ".s.PGSQL.5432"


@dataclass
class Connection:
    was_answered: bool = True


class Link:
    """A socket in `folder` that delays both directions. It stays until this program ends."""

    def __init__(self, server_folder: Path, folder: Path, round_trip_s: float) -> None:
        self.server_folder = server_folder
        self.folder = folder
        self.one_way_s = round_trip_s / 2
        #: How often a client has spoken again after an answer, on all connections together.
        self.round_trips = 0
        self.loop = asyncio.new_event_loop()
        self.door = self.loop.run_until_complete(asyncio.start_unix_server(self.relay, folder / SOCKET))
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    async def relay(self, from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        from_server, to_server = await asyncio.open_unix_connection(self.server_folder / SOCKET)
        connection = Connection()
        await asyncio.gather(
            self.forward(from_client, to_server, connection, is_answer=False),
            self.forward(from_server, to_client, connection, is_answer=True),
        )

    async def forward(self, source: asyncio.StreamReader, target: asyncio.StreamWriter, connection: Connection, is_answer: bool) -> None:
        def deliver(data: bytes) -> None:
            connection.was_answered |= is_answer
            if not target.is_closing():
                target.write(data)

        with suppress(ConnectionError):
            while data := await source.read(1 << 20):
                if not is_answer and connection.was_answered:
                    self.round_trips += 1
                    connection.was_answered = False
                self.loop.call_later(self.one_way_s, deliver, data)
        self.loop.call_later(self.one_way_s, target.close)
