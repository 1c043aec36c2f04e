/* slow_flushes FOLDER MOUNT CONTROL: shows FOLDER at MOUNT, with flushes that take as many milliseconds as the file CONTROL has
 * bytes. It is a file system because a preloaded library would not see the system calls of etcd, which Go makes without libc. */
#define _GNU_SOURCE
#define FUSE_USE_VERSION 31
#include <dirent.h>
#include <errno.h>
#include <fuse.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

typedef struct fuse_file_info File;

static const char* control_path;

static double now_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1e3 + now.tv_nsec / 1e6;
}

/* Looks at the control file repeatedly, so that a shorter delay also releases the flushes under way. */
static int on_fsync(const char* path, int data_only, File* file) {
  const double look_every_ms = 50;
  const double start_ms = now_ms();
  struct stat control;
  while (stat(control_path, &control) == 0) {
    const double left_ms = start_ms + control.st_size - now_ms();
    if (left_ms <= 0) break;
    usleep(1e3 * (left_ms < look_every_ms ? left_ms : look_every_ms));
  }
  return 0;
}

/* All other operations are passed on to FOLDER, which is the working directory. */
static const char* relative(const char* path) { return path[1] == '\0' ? "." : path + 1; }
static int reply(long result) { return result < 0 ? -errno : result; }

static int on_create(const char* path, mode_t mode, File* file) {
  const int fd = open(relative(path), file->flags & ~O_DIRECT, mode);
  if (fd < 0) return -errno;
  file->fh = fd;
  return 0;
}

static int on_readdir(const char* path, void* list, fuse_fill_dir_t add, off_t offset, File* file, enum fuse_readdir_flags flags) {
  DIR* directory = opendir(relative(path));
  if (directory == NULL) return -errno;
  for (struct dirent* entry; (entry = readdir(directory)) != NULL;) add(list, entry->d_name, NULL, 0, 0);
  return reply(closedir(directory));
}

static int on_open(const char* path, File* file) { return on_create(path, 0, file); }
static int on_release(const char* path, File* file) { return reply(close(file->fh)); }
static int on_mkdir(const char* path, mode_t mode) { return reply(mkdir(relative(path), mode)); }
static int on_rmdir(const char* path) { return reply(rmdir(relative(path))); }
static int on_link(const char* from, const char* to) { return reply(link(relative(from), relative(to))); }
static int on_unlink(const char* path) { return reply(unlink(relative(path))); }
static int on_chmod(const char* path, mode_t mode, File* file) { return reply(chmod(relative(path), mode)); }
static int on_statfs(const char* path, struct statvfs* status) { return reply(statvfs(".", status)); }

static int on_getattr(const char* path, struct stat* status, File* file) {
  return reply(file != NULL ? fstat(file->fh, status) : lstat(relative(path), status));
}

static int on_rename(const char* from, const char* to, unsigned flags) {
  return reply(renameat2(AT_FDCWD, relative(from), AT_FDCWD, relative(to), flags));
}

static int on_truncate(const char* path, off_t size, File* file) {
  return reply(file != NULL ? ftruncate(file->fh, size) : truncate(relative(path), size));
}

static int on_read(const char* path, char* bytes, size_t size, off_t offset, File* file) {
  return reply(pread(file->fh, bytes, size, offset));
}

static int on_write(const char* path, const char* bytes, size_t size, off_t offset, File* file) {
  return reply(pwrite(file->fh, bytes, size, offset));
}

static int on_fallocate(const char* path, int mode, off_t offset, off_t size, File* file) {
  return reply(fallocate(file->fh, mode, offset, size));
}

static const struct fuse_operations operations = {
    .fsync = on_fsync,
    .fsyncdir = on_fsync,
    .create = on_create,
    .readdir = on_readdir,
    .open = on_open,
    .release = on_release,
    .mkdir = on_mkdir,
    .rmdir = on_rmdir,
    .link = on_link,
    .unlink = on_unlink,
    .chmod = on_chmod,
    .statfs = on_statfs,
    .getattr = on_getattr,
    .rename = on_rename,
    .truncate = on_truncate,
    .read = on_read,
    .write = on_write,
    .fallocate = on_fallocate,
};

int main(int argc, char** argv) {
  if (argc != 4) {
    fputs("usage: slow_flushes FOLDER MOUNT CONTROL\n", stderr);
    return 2;
  }
  control_path = argv[3];
  struct fuse_args arguments = FUSE_ARGS_INIT(1, argv);
  struct fuse* fuse = fuse_new(&arguments, &operations, sizeof operations, NULL);
  if (fuse == NULL || chdir(argv[1]) != 0 || fuse_mount(fuse, argv[2]) != 0) {
    perror("slow_flushes: cannot mount");
    return 1;
  }
  return fuse_loop_mt(fuse, 0);
}
