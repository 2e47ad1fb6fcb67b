// A preload that makes chosen reads of the files below FAILING_FOLDER return EIO. The file FAILING_PLAN holds three 32-bit numbers:
// the count of reads so far, and the first and the last read that fail.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

static int *plan;
static const char *folder;

__attribute__((constructor)) static void begin(void) {
  folder = getenv("FAILING_FOLDER");
  plan = mmap(NULL, 12, PROT_READ | PROT_WRITE, MAP_SHARED, open(getenv("FAILING_PLAN"), O_RDWR), 0);
}

static int fails(int fd) {
  char link[32], path[1024] = "";
  if (plan == NULL) return 0;
  sprintf(link, "/proc/self/fd/%d", fd);
  if (readlink(link, path, sizeof path - 1) < 0 || strstr(path, folder) != path) return 0;
  int count = __sync_add_and_fetch(plan, 1);
  if (count < plan[1] || count > plan[2]) return 0;
  errno = EIO;
  return 1;
}

ssize_t read(int fd, void *to, size_t n) { return fails(fd) ? -1 : syscall(SYS_read, fd, to, n); }

ssize_t pread(int fd, void *to, size_t n, off_t at) { return fails(fd) ? -1 : syscall(SYS_pread64, fd, to, n, at); }

#ifdef __GLIBC__
ssize_t pread64(int fd, void *to, size_t n, off64_t at) { return pread(fd, to, n, at); }

// LevelDB and RocksDB read their logs and manifests through stdio, whose own calls of read() no preload sees.
size_t(fread_unlocked)(void *to, size_t size, size_t n, FILE *file) {
  if (!fails(fileno(file))) return fread(to, size, n, file);
  file->_flags |= _IO_ERR_SEEN;
  return 0;
}
#endif
