"""sushy-tools as the Redfish BMC of a server of tests/bare/server: NUMBER, then the options of sushy-emulator."""

import os
import signal
import subprocess
import sys
from pathlib import Path

from sushy_tools.emulator import main
from sushy_tools.emulator.resources.systems import fakedriver

NUMBER: str = sys.argv.pop(1)
DRIVE: Path = Path(os.environ["WORK"], NUMBER, "cd")


def switch(verb: str) -> bool:
    return subprocess.call(["tests/bare/server", NUMBER, verb]) == 0


class Server(fakedriver.FakeDriver):
    """The emulator's own record of a server, with the power and the CD drive of the QEMU machine."""

    def get_power_state(self, identity: str) -> str:
        return "On" if switch("is-on") else "Off"

    def set_power_state(self, identity: str, state: str) -> None:
        switch({"On": "on", "ForceOff": "off"}[state])

    def set_boot_image(self, identity: str, device: str, boot_image: str | None = None, write_protected: bool = True) -> None:
        super().set_boot_image(identity, device, boot_image, write_protected)
        DRIVE.unlink(missing_ok=True)
        if boot_image:
            DRIVE.symlink_to(boot_image)


fakedriver.FakeDriver = Server
# The emulator would otherwise take the exit codes of this file's child processes.
main.cleanup_zombies = signal.SIG_DFL
main.main()
