"""Prints one line for each file below its argument, with everything that a restore must keep."""
import hashlib, os, stat, sys

os.chdir(sys.argv[1])
first_names = {}


def describe_contents(path, status):
    """Returns where the file has data, and a hash of that data."""
    digest, ranges, end = hashlib.sha256(), [], 0
    with open(path, "rb", buffering=0) as file:
        # A file that has all its room may still report the parts that nobody has written as holes.
        if status.st_blocks * 512 >= status.st_size:
            return status.st_size, hashlib.sha256(file.readall()).hexdigest()
        while end < status.st_size:
            try:
                start = os.lseek(file.fileno(), end, os.SEEK_DATA)
            except OSError:
                break
            end = os.lseek(file.fileno(), start, os.SEEK_HOLE)
            digest.update(os.pread(file.fileno(), end - start, start))
            ranges.append((start, end))
    return status.st_size, ranges, digest.hexdigest()


def describe(path):
    status = os.lstat(path)
    names = sorted(os.listxattr(path, follow_symlinks=False))
    attributes = [(name, os.getxattr(path, name, follow_symlinks=False).hex()) for name in names]
    facts = [path, oct(status.st_mode), status.st_uid, status.st_gid, status.st_mtime_ns, attributes]
    facts += [first_names.setdefault(status.st_ino, path), status.st_rdev]
    if stat.S_ISLNK(status.st_mode):
        facts.append(os.readlink(path))
    if stat.S_ISREG(status.st_mode):
        facts.append(describe_contents(path, status))
    return ascii(facts)


paths = [os.path.join(top, name) for top, folders, files in os.walk(b".") for name in folders + files]
for path in [b".", *sorted(paths)]:
    print(describe(path))
