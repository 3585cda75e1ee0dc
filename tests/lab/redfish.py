"""A slow Redfish service in front of one of the lab's BMCs: PEM-FILE ADDRESS PORT BMC USER FILE-WITH-THE-PASSWORD."""

import base64
import json
import ssl
import subprocess
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

REQUEST_SECONDS: int = 3
POWER_OFF_SECONDS: int = 20
SYSTEM: str = "/redfish/v1/Systems/1"
ACCOUNTS: str = "/redfish/v1/AccountService/Accounts"
RESET: str = SYSTEM + "/Actions/ComputerSystem.Reset"

pem, address, port, bmc, user, password_file = sys.argv[1:]


def power(verb: str) -> str:
    login = ["-I", "lanplus", "-C", "3", "-H", bmc, "-U", user, "-f", password_file]
    return subprocess.check_output(["ipmitool", *login, "chassis", "power", verb], text=True)


def resource(path: str) -> dict[str, object] | None:
    if path == SYSTEM:
        state = "On" if "is on" in power("status") else "Off"
        return {"PowerState": state, "SerialNumber": port, "Actions": {"#ComputerSystem.Reset": {"target": RESET}}}
    if path == "/redfish/v1/Systems":
        return {"Members": [{"@odata.id": SYSTEM}]}
    if path == ACCOUNTS:
        return {"Members": [{"@odata.id": f"{ACCOUNTS}/2"}]}
    if path == f"{ACCOUNTS}/2":
        return {"UserName": user, "RoleId": "Operator"}
    if path == "/redfish/v1":
        return {"RedfishVersion": "1.6.0", "Systems": {"@odata.id": "/redfish/v1/Systems"}}
    return None


class Handler(BaseHTTPRequestHandler):
    def answer(self, status: int, body: object) -> None:
        text = json.dumps(body).encode()
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def is_let_in(self) -> bool:
        time.sleep(REQUEST_SECONDS)
        login = base64.b64encode(f"{user}:{Path(password_file).read_text()}".encode()).decode()
        is_known = self.headers["Authorization"] == f"Basic {login}"
        if not is_known:
            self.answer(401, {})
        return is_known

    def do_GET(self) -> None:
        if self.is_let_in():
            found = resource(self.path.rstrip("/"))
            self.answer(200 if found else 404, found or {})

    def do_POST(self) -> None:
        kind = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["ResetType"]
        if self.is_let_in():
            delay, verb = {"ForceOff": (POWER_OFF_SECONDS, "off"), "On": (0, "on")}[kind]
            threading.Timer(delay, power, [verb]).start()
            self.answer(202, {})


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(pem)
server = ThreadingHTTPServer((address, int(port)), Handler)
# In each request's own thread: a node may lose its power during a handshake.
server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
server.serve_forever()
