"""stream.py receive|send HOST MB [PEM]: one TCP or TLS stream. The sender prints the seconds to the first response, the
seconds of the transfer, and the CPU-seconds of both ends for it."""

import socket
import ssl
import struct
import sys
import time

PORT, MB = 5001, 1_000_000


def receive(host: str, megabytes: int, pem: str) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    if pem:
        context.load_cert_chain(pem)
    listener = socket.create_server((host, PORT))
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    print("listening", flush=True)
    stream = listener.accept()[0]
    stream = context.wrap_socket(stream, server_side=True) if pem else stream
    stream.sendall(b"!")
    start, buffer, reader = time.process_time(), bytearray(MB), stream.makefile("rb")
    for _ in range(megabytes):
        assert reader.readinto(buffer) == MB
    stream.sendall(struct.pack("d", time.process_time() - start))


def send(host: str, megabytes: int, pem: str) -> None:
    context, stream = pem and ssl.create_default_context(cafile=pem), socket.socket()
    host.encode("idna")  # The codec is loaded before the clock starts.
    start = time.perf_counter()
    stream.connect((host, PORT))
    stream = context.wrap_socket(stream, server_hostname=host) if pem else stream
    stream.recv(1)
    connected, cpu, block = time.perf_counter(), time.process_time(), bytes(MB)
    for _ in range(megabytes):
        stream.sendall(block)
    (remote_cpu,) = struct.unpack("d", stream.recv(8))
    print(connected - start, time.perf_counter() - connected, time.process_time() - cpu + remote_cpu)


if __name__ == "__main__":
    {"receive": receive, "send": send}[sys.argv[1]](sys.argv[2], int(sys.argv[3]), "".join(sys.argv[4:]))
