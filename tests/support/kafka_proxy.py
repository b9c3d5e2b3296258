"""A proxy in front of one node, for tests that need responses which the node would not send."""

import contextlib
import socket
import socketserver
import struct
import threading
from collections.abc import Callable

from messages import Codec, apis

# The Connection, the decoded request, and a function that forwards a request and returns the decoded response.
Handler = Callable[["Connection", dict, Callable[[dict], dict]], dict]


def read_frame(stream) -> bytes:
    size = stream.read(4)
    if len(size) < 4:
        raise ConnectionError("the peer closed the connection")
    return stream.read(struct.unpack(">i", size)[0])


def framed(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


class Connection(socketserver.StreamRequestHandler):
    """Serves one request at a time, as Kafka does. It does not support acks=0, which has no response."""

    disable_nagle_algorithm = True

    def handle(self) -> None:
        with contextlib.suppress(OSError), socket.create_connection(self.server.target) as self.node:
            with self.node.makefile("rb") as self.responses:
                while True:
                    self.wfile.write(framed(self.respond(read_frame(self.rfile))))

    def exchange(self, request: bytes) -> bytes:
        self.node.sendall(framed(request))
        return read_frame(self.responses)

    def respond(self, frame: bytes) -> bytes:
        key, version, _, client_id_size = struct.unpack_from(">hhih", frame)
        if key not in self.server.handlers:
            return self.exchange(frame)
        api, handler = self.server.handlers[key]
        request, response = Codec(f"{api}Request", version), Codec(f"{api}Response", version)
        body_at = 10 + max(client_id_size, 0) + request.is_flexible
        header = frame[4:8] + b"\0" * response.is_flexible

        def forward(values: dict) -> dict:
            return response.read(self.exchange(frame[:body_at] + request.write(values))[len(header) :])

        return header + response.write(handler(self, request.read(frame[body_at:]), forward))


class Proxy(socketserver.ThreadingTCPServer):
    """Names itself as the broker, and passes the APIs that have no handler unchanged. Handlers drop tagged fields."""

    daemon_threads = True

    def __init__(self, port: int, **handlers: Handler):
        super().__init__(("127.0.0.1", 0), Connection)
        self.target, self.bootstrap = ("127.0.0.1", port), f"127.0.0.1:{self.server_address[1]}"
        keys = {api.request.name.removesuffix("Request"): api.key for api in apis()}
        handlers |= {"Metadata": self.advertise, "FindCoordinator": self.advertise}
        self.handlers = {keys[api]: (api, handler) for api, handler in handlers.items()}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def advertise(self, _connection: Connection, request: dict, forward) -> dict:
        response = forward(request)
        for broker in response.get("Brokers", response.get("Coordinators", [response])):
            broker["Port"] = self.server_address[1]
        return response

    def __exit__(self, *_) -> None:
        self.shutdown()
        self.server_close()
