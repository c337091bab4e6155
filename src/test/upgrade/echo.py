"""Echoes what each connection sends: echo.py ADDRESS PORT. The message "close" closes the connection instead.

Also echoes datagrams on PORT and the next port, after a line that names that port and the sender.
"""

import contextlib
import socket
import sys
import threading


def echo(connection):
    with connection, contextlib.suppress(ConnectionResetError):
        while (data := connection.recv(4096)) not in (b"", b"close"):
            connection.sendall(data)


def answer(port):
    with socket.socket(type=socket.SOCK_DGRAM) as datagrams:
        datagrams.bind((sys.argv[1], port))
        while True:
            data, sender = datagrams.recvfrom(65535)
            datagrams.sendto(f"{port} {sender}\n".encode() + data, sender)


for offset in range(2):
    threading.Thread(target=answer, args=(int(sys.argv[2]) + offset,), daemon=True).start()
with socket.create_server((sys.argv[1], int(sys.argv[2])), backlog=128) as server:
    while True:
        threading.Thread(target=echo, args=(server.accept()[0],), daemon=True).start()
