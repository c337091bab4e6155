"""Servers and clients that measure outages.

    traffic.py server NAME PORT       greets each connection with NAME and the source address, then echoes
    traffic.py clients ADDRESS…       runs the clients; each ADDRESS is a balancer's own address

If the server sees an ADDRESS as a connection's source, the connection went through HAProxy. Otherwise it went through Weir.

The clients open a connection to each service every 50 ms, and exchange lines over ten long-lived connections. They read commands from stdin:

    start IP:PORT, stop IP:PORT       start or stop the traffic to a service
    verify FILE                       wait until every connection has worked again, then print the new outages and create FILE
    allow-loss                        from now on, Weir may lose connections
    end                               print a summary; exit with 1 if an outage was too long or Weir lost a connection
"""

import asyncio
import collections
import contextlib
import itertools
import os
import pathlib
import sys
import time

INTERVAL_SECONDS = 0.05
SHORTEST_OUTAGE_SECONDS = 0.25
LONGEST_OUTAGE_SECONDS = 3
TIMEOUT_SECONDS = 10
LONG_LIVED_CONNECTIONS = 10


async def serve(name, port):
    async def echo(reader, writer):
        with contextlib.suppress(OSError), contextlib.closing(writer):
            source = writer.get_extra_info("peername")
            if source:  # a health check may have reset its connection already
                writer.write(f"{name} {source[0]}\n".encode())
            while data := await reader.read(4096):
                writer.write(data)

    server = await asyncio.start_server(echo, port=int(port), backlog=1024)
    await server.serve_forever()


class Clients:
    def __init__(self, haproxy_sources):
        self.haproxy_sources = haproxy_sources
        self.allows_loss = False
        self.tasks = {}
        self.last_success = {}
        self.longest_outage = 0
        self.unreported_outages = {}
        self.unreported_losses = collections.Counter()
        self.lost = {"HAProxy": 0, "Weir": 0, "Weir, while going back": 0}
        self.new_connections = 0
        self.exchanges = 0

    def succeeded(self, service, client):
        now = time.monotonic()
        began = self.last_success[service, client]
        self.last_success[service, client] = now
        self.longest_outage = max(self.longest_outage, now - began)
        if now - began >= SHORTEST_OUTAGE_SECONDS:
            self.unreported_outages.setdefault(service, []).append((began, now))

    def report(self):
        """Prints overlapping outages as one line, with the longest pause of any client."""
        for service, pauses in self.unreported_outages.items():
            outages = []
            for began, ended in sorted(pauses):
                if not outages or began > max(end for _, end in outages[-1]):
                    outages.append([])
                outages[-1].append((began, ended))
            for outage in outages:
                clock = time.strftime("%T", time.localtime(time.time() - time.monotonic() + outage[0][0]))
                print(f"        {clock}  {service}: outage of {max(end - began for began, end in outage):.2f} s")
        for (clock, service, failure), count in self.unreported_losses.items():
            print(f"        {clock}  {service}: Weir LOST {count} connections: {failure}")
        self.unreported_outages.clear()
        self.unreported_losses.clear()
        sys.stdout.flush()

    async def connect(self, service):
        address, port = service.split(":")
        reader, writer = await asyncio.open_connection(address, int(port))
        try:
            source = (await reader.readuntil()).decode().split()[1]
        except BaseException:
            writer.close()
            raise
        return reader, writer, "HAProxy" if source in self.haproxy_sources else "Weir"

    async def open_new_connections(self, service):
        async def attempt():
            with contextlib.suppress(OSError, EOFError):
                _, writer, _ = await asyncio.wait_for(self.connect(service), TIMEOUT_SECONDS)
                writer.close()
                self.new_connections += 1
                self.succeeded(service, "new connections")

        async with asyncio.TaskGroup() as attempts:
            while True:
                attempts.create_task(attempt())
                await asyncio.sleep(INTERVAL_SECONDS)

    async def keep_connection(self, service, client):
        while True:
            balancer = None
            try:
                reader, writer, balancer = await asyncio.wait_for(self.connect(service), TIMEOUT_SECONDS)
                with contextlib.closing(writer):
                    await self.exchange(reader, writer, service, client)
            except (OSError, EOFError) as failure:
                if balancer:
                    self.lost["Weir, while going back" if balancer == "Weir" and self.allows_loss else balancer] += 1
                if balancer == "Weir" and not self.allows_loss:
                    self.unreported_losses[time.strftime("%T"), service, repr(failure)] += 1
                await asyncio.sleep(INTERVAL_SECONDS)

    async def exchange(self, reader, writer, service, client):
        for number in itertools.count():
            line = f"{number}\n".encode()
            writer.write(line)
            if await asyncio.wait_for(reader.readuntil(), TIMEOUT_SECONDS) != line:
                raise OSError("the server echoed other bytes")
            self.exchanges += 1
            self.succeeded(service, client)
            await asyncio.sleep(INTERVAL_SECONDS)

    def start(self, service):
        clients = [f"connection {number}" for number in range(LONG_LIVED_CONNECTIONS)]
        self.last_success.update({(service, client): time.monotonic() for client in ["new connections", *clients]})
        work = [self.open_new_connections(service), *(self.keep_connection(service, client) for client in clients)]
        self.tasks[service] = [asyncio.create_task(each) for each in work]

    async def verify(self):
        began = time.monotonic()
        while any(last < began for (service, _), last in self.last_success.items() if service in self.tasks):
            await asyncio.sleep(INTERVAL_SECONDS)

    async def run(self):
        while line := await asyncio.to_thread(sys.stdin.readline):
            match line.strip().split(" ", 1):
                case ["start", service]:
                    self.start(service)
                case ["stop", service]:
                    for task in self.tasks.pop(service):
                        task.cancel()
                case ["verify", file]:
                    await self.verify()
                    self.report()
                    pathlib.Path(file).touch()
                case ["allow-loss"]:
                    self.allows_loss = True
                case ["end"]:
                    # Exit at once. Before Python 3.12, wait_for() can swallow a cancellation, and asyncio.run() then never returns.
                    status = self.summary()
                    sys.stdout.flush()
                    os._exit(status)
                case _:
                    raise ValueError(f"unknown command: {line}")
        return 1

    def summary(self):
        self.report()
        longest = self.longest_outage
        print(f"{self.new_connections} new connections, {self.exchanges} exchanges; the longest outage took {longest:.2f} s")
        print("connections lost by " + "; by ".join(f"{balancer}: {count}" for balancer, count in self.lost.items()))
        return 1 if longest > LONGEST_OUTAGE_SECONDS or self.lost["Weir"] else 0


sys.exit(asyncio.run(serve(*sys.argv[2:]) if sys.argv[1] == "server" else Clients(sys.argv[2:]).run()))
