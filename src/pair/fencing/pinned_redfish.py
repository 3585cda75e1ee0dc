#!/usr/bin/python3 -I
# Written by hapair. fence_redfish with one more parameter, ssl_fingerprint: the only certificate that the BMC may have.
#
# fence_redfish either accepts any certificate, or wants a trusted one that names the BMC's address and has not expired. The certificate
# that a BMC makes for itself rarely names its address, and fencing must not end on the day on which it expires.
import contextlib
import hashlib
import os
import runpy
import shutil
import sys
from pathlib import Path

AGENT = shutil.which("fence_redfish", path=os.environ.get("PATH", "") + ":/usr/sbin") or sys.exit(127)
NOTES = Path("/run/hapair")

sys.path.append("/usr/share/fence")
import fencing
import urllib3


def pin(expected):
    # For `hapair status`, which would be slow if it asked the BMC itself. The cluster's monitor runs this agent every minute.
    note = NOTES / f"bmc-certificate-{expected}"

    class PinnedConnection(urllib3.connection.HTTPSConnection):
        def connect(self):
            super().connect()
            found = hashlib.sha256(self.sock.getpeercert(binary_form=True)).hexdigest()
            with contextlib.suppress(OSError):
                if found == expected:
                    note.unlink(missing_ok=True)
                else:
                    NOTES.mkdir(exist_ok=True)
                    note.write_text(f"{found}\n")
            if found != expected:
                self.close()
                raise OSError(f"the BMC has another certificate, with the fingerprint {found}; the password was not sent")

    urllib3.HTTPSConnectionPool.ConnectionCls = PinnedConnection


def process_input(names, process=fencing.process_input):
    names.append("ssl_fingerprint")
    options = process(names)
    if "--ssl-fingerprint" in options:
        pin(options["--ssl-fingerprint"].replace(":", "").lower())
        # The fingerprint takes the place of the usual checks.
        options["--ssl-insecure"] = ""
    return options


fencing.all_opt["ssl_fingerprint"] = {
    "getopt": ":",
    "longopt": "ssl-fingerprint",
    "help": "--ssl-fingerprint=[hex]        SHA-256 fingerprint of the BMC's certificate",
    "required": "0",
    "shortdesc": "SHA-256 fingerprint of the BMC's certificate",
    "order": 1,
}
fencing.process_input = process_input
runpy.run_path(AGENT, run_name="__main__")
