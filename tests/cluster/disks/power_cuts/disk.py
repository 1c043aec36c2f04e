"""Records what members write and flush, and builds the directories that a power cut would leave.

A disk maps inode numbers to a Content for a file, and to a Listing for a directory.
"""
import collections
import contextlib
import dataclasses
import os
import re
import signal
import socket
import stat
import struct
import threading
import time

SECTOR = 512
BLOCK = 16384
ZEROS = bytes(BLOCK)
DISKS = ("flushed", "names", "torn")

Content = collections.namedtuple("Content", "size blocks")  # blocks: bytes by offset; zeros are left out
Listing = collections.namedtuple("Listing", "time names")  # names: inode by name


@dataclasses.dataclass(frozen=True)
class Demand:
    """What must hold after a cut. A story changes it as it goes."""
    phase: str
    start: tuple  # the members that get their power back; the last one is under test
    damaged: bool = False  # the story has damaged files, so the member may repair them or rejoin
    recover: bool = False  # `conclavectl recover` had not returned, so it is run again
    backed_up: int = 0  # the member has reported this revision as in its backup, which is in the folder "share"


@dataclasses.dataclass
class Moment:
    number: int
    path: str  # what is being flushed
    written: dict
    flushed: dict
    allowed: dict  # for each key the acknowledged value (None: no value), and those of later unanswered writes
    demand: Demand


class Recorder:
    """Answers the preloaded library, and keeps what is written and what is flushed below `root`."""

    def __init__(self, root, address, ignore):
        self.root, self.ignore, self.ignored = root, ignore, 0
        self.root_inode = root.stat().st_ino
        self.written, self.flushed, self.allowed = {}, {}, {}
        self.moments, self.demand = [], None
        self.members = {}  # names by process id
        self.lock = threading.Lock()
        self.descriptors = {}  # by inode; they stay open, so that no number is used twice
        self.read_at, self.blocks = {}, {}
        self.listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.listener.bind(str(address))
        self.listener.listen()
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            link, _ = self.listener.accept()
            # These errors mean that the story has killed the member.
            with link, self.lock, contextlib.suppress(ProcessLookupError, ChildProcessError, ConnectionError, struct.error):
                pid, descriptor = struct.unpack("ii", link.recv(8))
                os.kill(pid, signal.SIGSTOP)  # its other threads must not change files meanwhile
                if os.waitid(os.P_PID, pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT).si_code == os.CLD_STOPPED:
                    self.flush(self.members[pid], f"/proc/{pid}/fd/{descriptor}")
                    os.kill(pid, signal.SIGCONT)
                    link.send(b"!")

    def flush(self, member, file):
        path, inode = os.path.relpath(os.readlink(file), self.root), os.stat(file).st_ino
        if path.startswith(".."):
            return
        self.scan_member(member)
        if (self.root / "share").exists():
            self.scan_member("share")
        if self.demand and member == self.demand.start[-1]:
            self.mark(path)
        if self.ignore and re.search(self.ignore, path):
            self.ignored += 1
        elif inode in self.written:
            self.flushed[inode] = self.written[inode]

    def mark(self, path):
        self.moments.append(Moment(len(self.moments), path, dict(self.written), dict(self.flushed), dict(self.allowed), self.demand))

    def scan_member(self, member):
        others = self.written.get(self.root_inode, Listing(0, {})).names
        self.written[self.root_inode] = Listing(time.monotonic(), others | {member: self.scan(self.root / member)})

    def scan(self, path):
        status = os.lstat(path)
        inode = status.st_ino
        if inode not in self.descriptors:
            self.descriptors[inode] = os.open(path, os.O_RDONLY)
        if stat.S_ISDIR(status.st_mode):
            names = {entry.name: self.scan(entry.path) for entry in os.scandir(path) if not entry.is_symlink()}
            self.written[inode] = Listing(time.monotonic(), names)
        elif status.st_ctime > self.read_at.get(inode, 0) - 0.02:  # the times of files are coarse
            self.read_at[inode] = time.time()
            self.written[inode] = self.read(self.descriptors[inode], status.st_size)
        return inode

    def read(self, descriptor, size):
        blocks, offset = {}, 0
        while offset < size:
            try:
                offset = os.lseek(descriptor, offset, os.SEEK_DATA) // BLOCK * BLOCK
            except OSError:  # only a hole is left
                break
            block = os.pread(descriptor, BLOCK, offset).ljust(BLOCK, b"\0")
            if block != ZEROS:
                blocks[offset] = self.blocks.setdefault(block, block)
            offset += BLOCK
        return Content(size, blocks)

    def damage(self, path, offsets):
        """Changes bytes in the file and on the disk, without flushing any others."""
        with self.lock, open(path, "r+b", buffering=0) as file:
            inode = path.stat().st_ino
            size, blocks = self.flushed.get(inode, Content(0, {}))
            for offset in offsets:
                byte = bytes([os.pread(file.fileno(), 1, offset)[0] ^ 0xFF])
                os.pwrite(file.fileno(), byte, offset)
                at = offset % BLOCK
                block = blocks.get(offset - at, ZEROS)
                blocks = blocks | {offset - at: block[:at] + byte + block[at + 1:]}
            self.flushed[inode] = Content(size, blocks)


def tear(old, new, chance):
    blocks = {}
    for offset in sorted(old.blocks.keys() | new.blocks.keys()):
        both = old.blocks.get(offset, ZEROS), new.blocks.get(offset, ZEROS)
        blocks[offset] = both[0] if both[0] is both[1] else b"".join(
            chance.choice(both)[at:at + SECTOR] for at in range(0, BLOCK, SECTOR))
    return Content(chance.choice((old.size, new.size)), blocks)


def build(moment, disk, root_inode, root, chance):
    """Makes the directories that `disk` has after a cut at `moment`."""
    source = moment.flushed if disk == "flushed" else moment.written
    listings = {inode: listing for inode, listing in source.items() if isinstance(listing, Listing)}
    # A rename is atomic: what two directories name is in the one that was flushed later.
    parent = {child: inode for inode in sorted(listings, key=lambda i: listings[i].time) for child in listings[inode].names.values()}

    def make(inode, path):
        new = moment.written[inode]
        if isinstance(new, Listing):
            path.mkdir(0o700)
            for name, child in listings.get(inode, Listing(0, {})).names.items():
                if parent[child] == inode:
                    make(child, path / name)
            return
        old = moment.flushed.get(inode, Content(0, {}))
        size, blocks = tear(old, new, chance) if disk == "torn" else old
        with open(path, "wb") as file:
            for offset, block in blocks.items():
                os.pwrite(file.fileno(), block, offset)
            file.truncate(size)

    make(root_inode, root)
