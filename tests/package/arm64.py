"""tests/package/run --arm64: cross-builds the package, and runs the unit tests and one node of a mixed cluster under qemu-user."""
import os
import subprocess
import sys
from pathlib import Path

from machine import check
from releases import network_leave
from systems import TOP, Builder, own_release

# Each ends by comparing the replicas' digests.
SCENARIOS = ["undelete", "sieve-delivery"]
SHIM = "aarch64-linux-gnu-gcc -D_GNU_SOURCE -Wall -Werror -shared -fPIC -o build/qemu_shim.so tests/package/qemu_shim.c"
# qemu is slow with mappings as large as the disk, or fails them. The store adapts to a smaller address space.
# Every function authenticates its return address, which with the architected cipher takes five sixths of qemu's time.
QEMU = "export QEMU_RESERVED_VA=24G QEMU_CPU=max,pauth-impdef=on QEMU_SET_ENV=LD_PRELOAD={source}/build/qemu_shim.so\n"
# Tests start programs of their own. A new user namespace has its own binfmt_misc (Linux 6.7), so the machine's stays as it is.
# It has only one user, so the tests run as an ordinary one: as root they would try to switch users.
UNIT = r"""cmake --build build/arm64 --target $(ls tests/unit/*/test_*.c | xargs basename -s .c)
echo 127.0.0.1 localhost >/etc/hosts
unshare --map-root-user --mount --net sh -ec '
    ip link set lo up
    mount -t binfmt_misc none /mnt
    grep ^: /usr/lib/binfmt.d/qemu-aarch64.conf >/mnt/register
    unshare --map-user=1000 --map-group=1000 tests/suite/unit build/arm64 $(nproc) -L "base|protocol|store|io|replication|node|ctl"' """
# The node starts its parser process with an empty environment, so its binfmt_misc names a script that sets QEMU's.
INTERPRETER = "#!/bin/sh\n" + QEMU + """usr={layer}/upper/usr
exec /usr/bin/qemu-aarch64 -L $usr -E GCONV_PATH=$usr/lib/aarch64-linux-gnu/gconv "$@"
"""
LAUNCHER = """case $3 in
*/node3/maild.conf)
    shift
    touch "$0.used"
    rule=$(grep ^: {layer}/upper/usr/lib/binfmt.d/qemu-aarch64.conf | cut -d: -f-6):{interpreter}:
    exec unshare --map-root-user --mount sh -ec 'mount -t binfmt_misc none /mnt; printf %s "$0" >/mnt/register; exec "$@"' \\
        "$rule" {source}/build/arm64/maild "$@" ;;
*) exec "$@" ;;
esac
"""


def mixed_cluster(folder, builder):
    interpreter, launcher, used = (Path(folder, name) for name in ("interpreter", "launcher", "launcher.used"))
    for path, text in (interpreter, INTERPRETER), (launcher, LAUNCHER):
        path.write_text(text.format(layer=builder.layer, source=builder.source, interpreter=interpreter))
        path.chmod(0o755)
    for name in SCENARIOS:
        subprocess.run([TOP / "tests/cluster/run", "--release", "--quick", name], check=True,
                       env=os.environ | {"MERLION_LAUNCHER": f"sh {launcher}"})
        check(used.exists(), f"{name} has no third node")
        used.unlink()


def main(folder):
    builder = Builder(own_release(), "arm64")
    print(*(path.name for path in builder.packages()), flush=True)
    builder.run(f"apt-get install -y --no-install-recommends qemu-user-static lz4 zstd; {SHIM}")
    network_leave()
    mixed_cluster(folder, builder)
    print(builder.run(QEMU.format(source="/merlion") + UNIT))
    print("package: arm64 ... PASS")


if __name__ == "__main__":
    main(sys.argv[1])
