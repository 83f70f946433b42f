"""A relay between workers and the server that can drop notifications, as a half-dead connection or a pooler does."""

import socket
import threading
from contextlib import suppress
from pathlib import Path

PORT = "6433"
NOTIFICATION = b"A"


class Earplug:
    def __init__(self, sockets: Path, server_port: str) -> None:
        self.is_in = False
        self.server = str(sockets / f".s.PGSQL.{server_port}")
        self.listener = socket.socket(socket.AF_UNIX)
        self.listener.bind(str(sockets / f".s.PGSQL.{PORT}"))
        self.listener.listen()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            client, _ = self.listener.accept()
            server = socket.socket(socket.AF_UNIX)
            with suppress(OSError):
                server.connect(self.server)
            for relay in (self.relay_requests, self.relay_answers):
                threading.Thread(target=relay, args=(client, server), daemon=True).start()

    def relay_requests(self, client: socket.socket, server: socket.socket) -> None:
        with suppress(OSError):
            while data := client.recv(65536):
                server.sendall(data)
            server.shutdown(socket.SHUT_RDWR)

    def relay_answers(self, client: socket.socket, server: socket.socket) -> None:
        """Each message has a letter and its length. No client asks for TLS on a socket, which would come before them."""
        with suppress(OSError), server.makefile("rb") as answers:
            while head := answers.read(5):
                body = answers.read(int.from_bytes(head[1:]) - 4)
                if not (self.is_in and head.startswith(NOTIFICATION)):
                    client.sendall(head + body)
            client.shutdown(socket.SHUT_RDWR)
