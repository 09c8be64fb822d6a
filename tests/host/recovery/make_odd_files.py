"""Makes the directory in its argument, with every kind of file that a backup could get wrong."""
import os, socket, stat, subprocess, sys

os.makedirs(sys.argv[1])
os.chdir(sys.argv[1])


def write(name, data=b"x"):
    with open(name, "wb") as file:
        file.write(data)


def write_sparse(name, size, offsets):
    with open(name, "wb") as file:
        for offset in offsets:
            file.seek(offset)
            file.write(os.urandom(5000))
        file.truncate(size)


def run(line):
    subprocess.run(line.split(), check=True)


for name in ["owner", "setuid", "capability", "acl", "attributes", "linked", "old", "future"]:
    write(name)
os.chown("owner", 1900000000, 100001)
os.chown("setuid", 5, 6)
os.chmod("setuid", 0o6755)
os.chown("capability", 7, 7)
run("setcap cap_net_raw+ep capability")
os.utime("old", ns=(0, -10**17 + 5))
os.utime("future", (0, 10**10))

run("setfacl -m u:33:rw,g:100000:r,m:r acl")
os.makedirs("shared/older")
write("shared/older/file")
run("setfacl -d -m u:33:rwx shared")
write("shared/newer")
os.chmod("shared", 0o3777)
for name in [b"user.bytes", b"user.caf\xe9", b"trusted.t", b"security.NTACL"]:
    os.setxattr("attributes", name, b"\0\xff")
os.setxattr("attributes", "user.empty", b"")

write(b'caf\xe9\n"\\')
os.symlink(b"caf\xe9", "latin1-link")
os.symlink("/etc/hostname", "absolute-link")
os.lchown("absolute-link", 9, 9)
os.setxattr("absolute-link", "trusted.link", b"l", follow_symlinks=False)

os.mkfifo("pipe")
os.mknod("null", 0o620 | stat.S_IFCHR, os.makedev(1, 3))
os.mknod("disk", 0o600 | stat.S_IFBLK, os.makedev(4000, 70000))
socket.socket(socket.AF_UNIX).bind("socket")
run("setfacl -m u:33:rw null")

write_sparse("small-holes", 2 << 20, range(0, 2 << 20, 65536))
write_sparse("sparse [*]", int(sys.argv[2]) << 20, [0, 50 << 20])
write("zeros", bytes(2 << 20))
for name in ["linked", "absolute-link", "pipe", "null", "sparse [*]"]:
    os.link(name, f"shared/older/{name}", follow_symlinks=False)
