#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A mock of the EC2 and Hetzner Cloud APIs for cloud.sh. It runs in the router's network namespace, and routes each address to the host
to which the API has assigned it.

    cloud_api.py DIRECTORY NAME,NUMBER,MAC…

A host has the addresses 192.0.2.NUMBER, 2001:db8::NUMBER and 10.0.0.NUMBER. MAC is the host's MAC address in the private network.
Each request is logged in DIRECTORY/requests. While DIRECTORY/refuse exists, all requests are refused. While DIRECTORY/stall-NAME exists,
the requests of host NAME hang. They fail when that file is removed.
"""
import json
import subprocess
import sys
import threading
import time
from collections import namedtuple
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from ipaddress import ip_address, ip_network
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

Host = namedtuple("Host", "name number mac")
DIRECTORY = Path(sys.argv[1])
HOSTS = {int(number): Host(name, int(number), mac) for name, number, mac in (word.split(",") for word in sys.argv[2:])}
SUBNETS = [ip_network("192.0.2.0/24"), ip_network("2001:db8::/64")]
FLOATING_IPS = {1: "203.0.113.80", 2: "2001:db8:80::/64"}
NETWORK = 7

owners = {}
lock = threading.Lock()


class Refusal(Exception):
    """The arguments are the error's code and message."""


def assign(address, host):
    gateway = "2001:db8::" if ":" in address else "10.0.0." if address.startswith("10.") else "192.0.2."
    subprocess.run(["ip", "route", "replace", address, "via", f"{gateway}{host.number}"], check=True)
    owners[address] = host


def unassign(address):
    subprocess.run(["ip", "route", "replace", "blackhole", address], check=True)
    del owners[address]


def addresses_of(host):
    return [address for address, owner in owners.items() if owner == host]


def network_interface(host):
    own = [f"192.0.2.{host.number}"] + addresses_of(host)
    ipv4 = "".join(f"<item><privateIpAddress>{address}</privateIpAddress></item>" for address in own if ":" not in address)
    ipv6 = "".join(f"<item><ipv6Address>{address}</ipv6Address></item>" for address in own if ":" in address)
    return (f"<item><networkInterfaceId>eni-{host.number}</networkInterfaceId><privateIpAddressesSet>{ipv4}</privateIpAddressesSet>"
            f"<ipv6AddressesSet>{ipv6}</ipv6AddressesSet></item>")


def ec2(form):
    action = form["Action"]
    if action == "DescribeNetworkInterfaces":
        values = {"mac-address": lambda host: [host.mac], "ipv6-addresses.ipv6-address": addresses_of}[form["Filter.1.Name"]]
        found = [network_interface(host) for host in HOSTS.values() if form["Filter.1.Value.1"] in values(host)]
        return f"<networkInterfaceSet>{''.join(found)}</networkInterfaceSet>"
    host = HOSTS[int(form["NetworkInterfaceId"].removeprefix("eni-"))]
    addresses = [value for key, value in form.items() if key.startswith(("PrivateIpAddress.", "Ipv6Addresses."))]
    for address in addresses:
        if not any(ip_address(address) in subnet for subnet in SUBNETS):
            raise Refusal("InvalidParameterValue", f"{address} is not in the subnet")
        if action == "UnassignIpv6Addresses":
            if owners.get(address) != host:
                raise Refusal("InvalidParameterValue", f"{address} is not assigned to this interface")
        elif address in owners and form.get("AllowReassignment") != "true":
            raise Refusal("InvalidIPAddress.InUse", f"{address} is in use")
    for address in addresses:
        if action == "UnassignIpv6Addresses":
            unassign(address)
        else:
            assign(address, host)
    return ""


def aliases_of(host):
    return [address for address in addresses_of(host) if address not in FLOATING_IPS.values()]


def server(host):
    return {"id": host.number, "name": host.name,
            "public_net": {"ipv4": {"ip": f"192.0.2.{host.number}"}, "ipv6": {"ip": f"2001:db8:{host.number}::/64"}},
            "private_net": [{"network": NETWORK, "ip": f"10.0.0.{host.number}", "mac_address": host.mac, "alias_ips": aliases_of(host)}]}


def floating_ip(number):
    address = FLOATING_IPS[number]
    return {"id": number, "ip": address, "type": "ipv6" if ":" in address else "ipv4",
            "server": owners[address].number if address in owners else None}


def change_aliases(host, wanted):
    if any(owners.get(address, host) != host or not address.startswith("10.0.0.") for address in wanted):
        raise Refusal("ip_not_available", "the address is not available")
    for address in set(aliases_of(host)) - set(wanted):
        unassign(address)
    for address in wanted:
        assign(address, host)


def hetzner(path, body):
    action = {"id": 1, "status": "success", "progress": 100}
    match path.split("/")[2:]:
        case ["servers"]:
            return {"servers": [server(host) for host in HOSTS.values()]}
        case ["servers", number]:
            return {"server": server(HOSTS[int(number)])}
        case ["floating_ips"]:
            return {"floating_ips": [floating_ip(number) for number in FLOATING_IPS]}
        case ["floating_ips", number]:
            return {"floating_ip": floating_ip(int(number))}
        case ["networks", _]:
            return {"network": {"id": NETWORK, "ip_range": "10.0.0.0/16"}}
        case ["floating_ips", number, "actions", "assign"]:
            assign(FLOATING_IPS[int(number)], HOSTS[json.loads(body)["server"]])
        case ["servers", number, "actions", "change_alias_ips"]:
            change_aliases(HOSTS[int(number)], json.loads(body)["alias_ips"])
        case ["actions", *_]:
            pass
        case _:
            raise Refusal("not_found", f"the mock does not know {path}")
    return {"action": action, "actions": [action]}


class Api(BaseHTTPRequestHandler):
    def do_GET(self):
        caller = HOSTS[int(self.client_address[0].split(".")[-1])].name
        path = urlsplit(self.path).path
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        is_ec2 = not path.startswith("/v1/")
        form = dict(parse_qsl(body))
        is_read = form["Action"].startswith("Describe") if is_ec2 else self.command == "GET"
        with open(DIRECTORY / "requests", "a") as log:
            print(caller, "read" if is_read else "write", path, body.strip(), file=log)
        try:
            self.inject_failure(caller)
            with lock:
                self.reply(200, is_ec2, f"<Response>{ec2(form)}</Response>" if is_ec2 else json.dumps(hetzner(path, body)))
        except Refusal as refusal:
            code, message = refusal.args
            xml = f"<Response><Errors><Error><Code>{code}</Code><Message>{message}</Message></Error></Errors></Response>"
            self.reply(400, is_ec2, xml if is_ec2 else json.dumps({"error": {"code": code, "message": message}}))

    do_POST = do_GET

    def inject_failure(self, caller):
        stall = DIRECTORY / f"stall-{caller}"
        if stall.exists():
            while stall.exists():
                time.sleep(0.1)
            raise Refusal("timeout", "the request has timed out")
        if (DIRECTORY / "refuse").exists():
            raise Refusal("unauthorized", "the credentials have expired")

    def reply(self, status, is_xml, text):
        self.send_response(status)
        self.send_header("Content-Type", "text/xml" if is_xml else "application/json")
        self.end_headers()
        self.wfile.write(text.encode())


ThreadingHTTPServer(("192.0.2.1", 8000), Api).serve_forever()
