"""The clients of together.sh: clients.py KIND ADDRESS PORT. Each exits with 1 if it fails.

hold       opens five connections, and uses them again after SIGUSR1
reuse      opens five connections from the ports of closed ones, and then one from a fresh port. Uses them from SIGUSR2 until SIGUSR1
idle       opens a connection, and waits until it is reset
datagrams  sends datagrams from one socket, which both of echo.py's UDP ports must answer
large      sends datagrams without DF that exceed the MTU, and again after SIGUSR1. The server must see the same sender
"""

import errno
import os
import signal
import socket
import sys
import time

LONGEST_SECONDS = 600
IP_MTU_DISCOVER, IP_PMTUDISC_DONT = 10, 0  # from <linux/in.h>


def exchange(connection):
    connection.sendall(b"x")
    if connection.recv(1) != b"x":
        sys.exit("the connection was closed")


def connect(service, count):
    connections = [socket.create_connection(service, timeout=10) for _ in range(count)]
    for connection in connections:
        exchange(connection)
    print("connected", flush=True)
    return connections


def reconnect(connection):
    """Lets the server close first, so that the client's port skips TIME-WAIT. Returns a new connection from that port."""
    local, service = connection.getsockname(), connection.getpeername()
    with connection:
        connection.sendall(b"close")
        if connection.recv(1):
            sys.exit("the server did not close the connection")
    while True:
        try:
            return socket.create_connection(service, timeout=10, source_address=local)
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
            time.sleep(0.001)  # the port is in use until the server acknowledges the client's FIN


def reuse(service):
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1, signal.SIGUSR2])
    connections = [reconnect(socket.create_connection(service, timeout=10)) for _ in range(5)]
    for connection in connections:
        exchange(connection)
    connections += connect(service, 1)
    signal.sigwait([signal.SIGUSR2])
    while True:
        for connection in connections:
            exchange(connection)
        if signal.sigtimedwait([signal.SIGUSR1], 0.1):
            break
    print(f"{len(connections)} connections still work")


def hold(service):
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    connections = connect(service, 5)
    signal.sigwait([signal.SIGUSR1])
    for connection in connections:
        exchange(connection)
    print(f"{len(connections)} connections still work")


def idle(service):
    (connection,) = connect(service, 1)
    connection.settimeout(None)
    try:
        sys.exit(f"got {connection.recv(1)} in place of a reset")
    except ConnectionResetError:
        print("the idle connection was reset")


def datagrams(service):
    servers = set()
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(10)
        client.connect(service)
        for _ in range(50):
            client.send(b"x")
            servers.add(client.recv(100).split()[0])
    print(f"50 datagrams of one socket were answered by {len(servers)} servers")
    sys.exit(len(servers) != 2)


def exchange_large(client):
    """Returns the first lines of the answers. 1,450 bytes fit the client's link, and the client itself fragments the others."""
    lines = set()
    for size in (1450, 4000, 20000):
        sent = os.urandom(size)
        client.send(sent)
        line, echoed = client.recv(65535).split(b"\n", 1)
        if echoed != sent:
            sys.exit(f"a datagram of {size} bytes came back changed")
        lines.add(line)
    return lines


def large(service):
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_DONT)
        client.settimeout(10)
        client.connect(service)
        lines = exchange_large(client)
        print("connected", flush=True)
        signal.sigwait([signal.SIGUSR1])
        lines |= exchange_large(client)
    if len(lines) != 1:
        sys.exit(f"the server saw several senders: {lines}")
    print("large datagrams still work")


signal.alarm(LONGEST_SECONDS)  # the script that waits for this client may have been killed
{"hold": hold, "reuse": reuse, "idle": idle, "datagrams": datagrams, "large": large}[sys.argv[1]]((sys.argv[2], int(sys.argv[3])))
