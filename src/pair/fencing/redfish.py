# One request over HTTPS: HOST PORT PATH verify|unchecked|FINGERPRINT [METHOD JSON], and perhaps USER:PASSWORD on standard input. Prints the
# status and the body, or why not.
# With `identity` as one more argument, it prints what identity.rs asks for.
import base64
import hashlib
import http.client
import json
import ssl
import sys
import urllib.parse
from typing import Any

login: bytes = sys.stdin.buffer.read()


def refuse_certificate(certificate: bytes) -> str:
    return "certificate\n" + json.dumps({"fingerprint": hashlib.sha256(certificate).hexdigest()})


def request(host: str, port: str, path: str, trust: str, method: str = "GET", body: str | None = None) -> str:
    context = ssl.create_default_context()
    if trust != "verify":
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    headers = {"Authorization": "Basic " + base64.b64encode(login).decode()} if login else {}
    if body:
        headers["Content-Type"] = "application/json"
    # Some BMCs refuse a change without a precondition.
    if method == "PATCH":
        headers["If-Match"] = "*"
    try:
        # Some BMCs redirect to the path with a trailing slash. The password follows only within the same origin.
        for _ in range(4):
            connection = http.client.HTTPSConnection(host, int(port), timeout=120 if body else 15, context=context)
            connection.connect()
            certificate = connection.sock.getpeercert(binary_form=True)
            if trust not in ("verify", "unchecked", hashlib.sha256(certificate).hexdigest()):
                return refuse_certificate(certificate)
            connection.request(method, path, body, headers={"Accept": "application/json", **headers})
            response = connection.getresponse()
            target = urllib.parse.urlsplit(urllib.parse.urljoin(path, response.getheader("Location", "")))
            origin = (target.scheme or "https", target.hostname, target.port or 443)
            if response.status // 100 != 3 or target.netloc and origin != ("https", host.lower(), int(port)):
                break
            # A small server answers one connection at a time.
            response.close()
            connection.close()
            path = target._replace(scheme="", netloc="").geturl()
        return f"{response.status}\n{response.read(1 << 16).decode('ascii', 'ignore')}"
    except ssl.SSLCertVerificationError:
        # No certificate has this fingerprint, so the real one is reported and nothing is sent.
        return request(host, port, path, "none")
    except (OSError, ValueError, http.client.HTTPException):
        return "silent"


def print_identity(host: str, port: str, path: str, trust: str) -> None:
    def load(place: str) -> Any:
        status, _, body = request(host, port, place, trust).partition("\n")
        return json.loads(body) if status == "200" else {}

    system = load(path)
    if len(system.get("Members", [])) == 1:
        system = load(system["Members"][0]["@odata.id"])
    if system.get("UUID") or system.get("SerialNumber"):
        print("id", system.get("UUID"), system.get("SerialNumber"), flush=True)
    for member in load("/redfish/v1/AccountService/Accounts").get("Members", []):
        account = load(member["@odata.id"])
        if account.get("UserName") == login.partition(b":")[0].decode():
            print("may-switch" if account.get("RoleId") in ("Operator", "Administrator") else "")
            break


if sys.argv[5:] == ["identity"]:
    print_identity(*sys.argv[1:5])
else:
    print(request(*sys.argv[1:]))
