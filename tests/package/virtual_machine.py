"""A machine with its own kernel, under QEMU's software emulation. Commands reach it through SSH."""
import os
import shlex
import subprocess
import time

from machine import Machine, check

NETWORK = "[Match]\nName=eth0\n[Network]\nAddress={address}/24\n"
# Under emulation curl takes about a second to start, which is the limit of keepalived's check of HAProxy. This sends the same request.
CURL = r"""#!/bin/bash
[[ ${!#} == http://127.0.0.1:9181/alive ]] || exec /usr/bin/curl.distrib "$@"
exec 3<>/dev/tcp/127.0.0.1/9181 && printf 'GET /alive HTTP/1.0\r\n\r\n' >&3 && read -r -u 3 _ status _ && [[ $status == 200 ]]
"""


class VirtualMachine(Machine):
    """Its disk is made of `root` at the first boot. It reboots by itself."""

    def disk_make(self):
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "key"], cwd=self.folder, check=True)
        with open(f"{self.root}/etc/systemd/network/lan.network", "w") as f:
            f.write(NETWORK.format(address=self.address))
        subprocess.run(["sh", "-ec", f"""install -D -m 600 key.pub root/root/.ssh/authorized_keys
            systemctl --quiet --root root enable systemd-networkd
            mkfs.ext4 -q -d root disk 4G
            ip tuntap add vb-{self.name} mode tap; ip link set vb-{self.name} master lan up"""], cwd=self.folder, check=True)

    def boot(self):
        if not os.path.exists(f"{self.folder}/disk"):
            self.disk_make()
        command = f"""qemu-system-x86_64 -accel tcg -cpu Nehalem -smp 2 -m 4096 -nodefaults -display none -serial stdio
            -kernel root/vmlinuz -initrd root/initrd.img -append 'root=/dev/vda rw console=ttyS0 quiet net.ifnames=0'
            -drive file=disk,format=raw,if=virtio -device virtio-rng-pci
            -netdev tap,id=lan,ifname=vb-{self.name},script=no,downscript=no
            -device virtio-net-pci,netdev=lan,mac=02:00:00:00:00:{self.address[-2:]}"""
        with open(os.path.join(self.folder, "console"), "wb") as log:
            self.process = subprocess.Popen(shlex.split(command), cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        deadline = time.monotonic() + 600
        while not self.is_up():
            check(self.is_running() and time.monotonic() < deadline, f"{self.name} does not boot:\n{self.console()}")
            time.sleep(2)

    def curl_wrap(self):
        self.feed("dpkg-divert --rename --local /usr/bin/curl && install /dev/stdin /usr/bin/curl", CURL)

    def is_up(self):
        return self.output("systemctl is-system-running")[0] in ("running", "degraded")

    def inside(self, command):
        options = {"LogLevel": "QUIET", "StrictHostKeyChecking": "no", "UserKnownHostsFile": os.devnull, "BatchMode": "yes",
                   "ConnectTimeout": 20, "ServerAliveInterval": 10, "ControlMaster": "auto", "ControlPersist": 600,
                   "ControlPath": f"{self.folder}/ssh", "IdentityFile": f"{self.folder}/key"}
        remote = ["env", "TERM=dumb", "LC_ALL=C.UTF-8", "bash", "-c", f"cd {self.files}; {command}"]
        return ["ssh", "-t", "-F", os.devnull, *(f"-o{name}={value}" for name, value in options.items()), f"root@{self.address}",
                shlex.join(remote)]

    def end(self):
        self.process.kill()
        self.process.wait()
