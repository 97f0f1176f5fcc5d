"""Mounts the folder SOURCE at TARGET, and refuses all that the kernel's SMB client may refuse."""
import errno
import os
import re
import sys

from fusepy import FUSE, FuseOSError, Operations

SOURCE, TARGET = sys.argv[1:]
FORBIDDEN_NAME = re.compile(r'[<>:"\\|?*]|[. ](/|$)|/(con|prn|aux|nul|com\d|lpt\d)([./]|$)', re.I)


def real(path):
    if FORBIDDEN_NAME.search(path):
        raise FuseOSError(errno.EINVAL)
    return SOURCE + path


def refusing(code):
    def refuse(*_):
        raise FuseOSError(code)

    return refuse


def fields(result, prefix, names):
    return {prefix + name: getattr(result, prefix + name) for name in names.split()}


class Share(Operations):
    symlink = link = refusing(errno.EOPNOTSUPP)
    chmod = chown = refusing(errno.EPERM)
    fsyncdir = refusing(errno.EINVAL)
    mkdir, rmdir, unlink, open = map(staticmethod, (os.mkdir, os.rmdir, os.unlink, os.open))

    def __call__(self, operation, path, *rest):
        return super().__call__(operation, real(path), *rest)

    def getattr(self, path, _=None):
        return fields(os.stat(path), 'st_', 'mode nlink size mtime')

    def statfs(self, path):
        return fields(os.statvfs(path), 'f_', 'bsize frsize blocks bfree bavail')

    def readdir(self, path, _):
        return ['.', '..', *os.listdir(path)]

    def rename(self, path, new):
        os.rename(path, real(new))

    def create(self, path, _):
        return os.open(path, os.O_RDWR | os.O_CREAT)

    def truncate(self, path, length, _=None):
        os.truncate(path, length)

    def read(self, _, size, offset, file):
        return os.pread(file, size, offset)

    def write(self, _, data, offset, file):
        return os.pwrite(file, data, offset)

    def release(self, _, file):
        os.close(file)


FUSE(Share(), TARGET, foreground=True, allow_other=True, big_writes=True)
