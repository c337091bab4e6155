"""Exchanges messages over long-lived connections, and opens new connections: talk.py ADDRESS PORT SECONDS.

Runs until SECONDS after SIGUSR1, so the traffic covers every step before the signal. Exits with 1 if a connection was lost or refused.
"""

import math
import signal
import socket
import sys
import time

HELD = 20
LONGEST_SECONDS = 600


def exchange(connection, message):
    connection.sendall(message)
    answer = b""
    while len(answer) < len(message):
        part = connection.recv(len(message) - len(answer))
        if not part:
            raise OSError("the connection was closed")
        answer += part
    if answer != message:
        raise OSError("another answer came")


def main(address, port, seconds):
    end = math.inf

    def request_stop(*_):
        nonlocal end
        end = time.monotonic() + float(seconds)

    signal.signal(signal.SIGUSR1, request_stop)
    signal.alarm(LONGEST_SECONDS)  # the process that should send SIGUSR1 may have been killed
    service = (address, int(port))
    held = [socket.create_connection(service, timeout=10) for _ in range(HELD)]
    print("connected", flush=True)
    exchanges, fresh, slowest, lost = 0, 0, 0.0, []
    while time.monotonic() < end:
        for connection in list(held):
            start = time.monotonic()
            try:
                exchange(connection, b"%08d" % (exchanges % 10**8))
                slowest = max(slowest, time.monotonic() - start)
                exchanges += 1
            except OSError as failed:
                held.remove(connection)
                lost.append(f"a held connection: {failed}")
        if exchanges % (HELD * 10) == 0:
            try:
                with socket.create_connection(service, timeout=5) as connection:
                    exchange(connection, b"new")
                    fresh += 1
            except OSError as failed:
                lost.append(f"a new connection: {failed}")
        time.sleep(0.02)
    print(f"{HELD} held connections, {exchanges} exchanges, the slowest {slowest * 1000:.0f} ms; {fresh} new connections")
    print(f"lost: {len(lost)}", *lost, sep="\n  ")
    return 1 if lost else 0


sys.exit(main(*sys.argv[1:]))
