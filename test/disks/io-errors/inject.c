/*
 * Fails one write, truncation, allocation or sync of the files in a folder named "faulty". It is loaded with LD_PRELOAD.
 *
 * Writing "KIND COUNT ERRNO LATE PART" to the file "fault" arms it: the COUNT-th call of the kind w or s on a path with
 * PART fails, and its name replaces the text.
 *
 * A failed write stores half of its bytes. A failed sync loses a part of what it should have stored:
 * at once, or with LATE at the file's next sync unless that part was written again, as when Linux evicts such pages.
 * Writing "evict" causes a late loss without a sync.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define FILES 4096
#define PATH 512

/* The last unsynced write of a file. */
static struct { ino_t inode; off_t at; size_t length; int isLost; } files[FILES];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int known, control, countdown, code, isLate;
static char armed, part[64];
/* The file whose sync has failed, and the sector that the file "checkpoint" had before its last write. */
static int lostFile = -1, lostIndex;
static char sector[256];

static int isNamed(int fd, const char *part, char *path) {
  char link[32];
  sprintf(link, "/proc/self/fd/%d", fd);
  ssize_t length = readlink(link, path, PATH - 1);
  path[length < 0 ? 0 : length] = 0;
  return strstr(path, part) != NULL;
}

static int indexOf(int fd) {
  struct stat status;
  fstat(fd, &status);
  for (int i = 0; i < known; i++) if (files[i].inode == status.st_ino) return i;
  files[known].inode = status.st_ino;
  return known++;
}

static int fails(char kind, const char *call, const char *path) {
  if (kind != armed || !strstr(path, part) || --countdown != 0) return 0;
  dprintf(control, "%s %s", call, strstr(path, "/faulty"));
  return 1;
}

static long finish(int hasFailed, long result) {
  pthread_mutex_unlock(&lock);
  if (hasFailed) errno = code;
  return hasFailed ? -1 : result;
}

/* The descriptor may append, or be unable to read. */
static int reopen(int fd) {
  char link[32];
  sprintf(link, "/proc/self/fd/%d", fd);
  return open(link, O_RDWR);
}

/* A sector that is overwritten in place keeps its old bytes. Anything else becomes zeros. */
static void lose(void) {
  static const char zeros[8192];
  char path[PATH];
  const char *bytes = isNamed(lostFile, "/checkpoint", path) ? sector : zeros;
  syscall(SYS_pwrite64, lostFile, bytes, files[lostIndex].length, files[lostIndex].at);
  files[lostIndex].length = files[lostIndex].isLost = 0;
}

ssize_t pwrite64(int fd, const void *bytes, size_t length, off64_t at) {
  char path[PATH], text[128] = {0};
  if (!isNamed(fd, "/fault", path)) return syscall(SYS_pwrite64, fd, bytes, length, at);
  pthread_mutex_lock(&lock);
  if (strcmp(strrchr(path, '/'), "/fault") == 0) {
    if (strcmp(memcpy(text, bytes, length), "evict") == 0) {
      if (files[lostIndex].isLost) lose();
      return finish(0, length);
    }
    sscanf(text, "%c %d %d %d %63s", &armed, &countdown, &code, &isLate, part);
    close(lostFile);
    lostFile = -1;
    memset(files, known = 0, sizeof files);
    control = fd;
    return finish(0, length);
  }
  int hasFailed = fails('w', "write", path), i = indexOf(fd);
  if (strcmp(strrchr(path, '/'), "/checkpoint") == 0 && !files[i].isLost) pread(fd, sector, sizeof sector, 0);
  if (at <= files[i].at && at + length >= files[i].at + files[i].length) files[i].isLost = 0;
  if (!files[i].isLost && !(fcntl(fd, F_GETFL) & O_DSYNC)) files[i].at = at, files[i].length = length;
  /* Rewriting a file with its own bytes cannot lose those that are on the disk. SQLite writes at most a page. */
  if (files[i].length > 8192) files[i].length = 0;
  /* The log writes without O_DSYNC only to rewrite its last group, which can be shorter than a page. */
  if (strstr(strrchr(path, '/'), ".log")) files[i].length = 0;
  return finish(hasFailed, syscall(SYS_pwrite64, fd, bytes, hasFailed ? length / 2 : length, at));
}

ssize_t pwrite(int fd, const void *bytes, size_t length, off_t at) { return pwrite64(fd, bytes, length, at); }

/* RocksDB's files and received copies are written without positions. */
ssize_t write(int fd, const void *bytes, size_t length) {
  char path[PATH];
  if (!isNamed(fd, "/faulty/", path)) return syscall(SYS_write, fd, bytes, length);
  pthread_mutex_lock(&lock);
  int hasFailed = fails('w', "write", path), i = indexOf(fd);
  long written = syscall(SYS_write, fd, bytes, hasFailed ? length / 2 : length);
  if (strcmp(strrchr(path, '/'), "/checkpoint") == 0) memset(sector, 0, sizeof sector);
  if (!files[i].isLost && written > 0) {
    files[i].at = lseek(fd, 0, SEEK_CUR) - written;
    files[i].length = written > 8192 ? 8192 : written;
  }
  return finish(hasFailed, written);
}

int ftruncate64(int fd, off64_t length) {
  char path[PATH];
  if (!isNamed(fd, "/faulty", path)) return syscall(SYS_ftruncate, fd, length);
  pthread_mutex_lock(&lock);
  if (fails('w', "truncate", path)) return finish(1, 0);
  int i = indexOf(fd);
  if (files[i].at >= length) files[i].length = files[i].isLost = 0;
  return finish(0, syscall(SYS_ftruncate, fd, length));
}

int ftruncate(int fd, off_t length) { return ftruncate64(fd, length); }

int fallocate(int fd, int mode, off_t at, off_t length) {
  char path[PATH];
  if (!isNamed(fd, "/faulty", path)) return syscall(SYS_fallocate, fd, mode, at, length);
  pthread_mutex_lock(&lock);
  if (fails('w', "allocate", path)) return finish(1, 0);
  return finish(0, syscall(SYS_fallocate, fd, mode, at, length));
}

/* This notes that a database could not be closed, and was released by force. */
int rename(const char *from, const char *to) {
  if (strstr(to, ".releasing")) dprintf(control, " and release");
  return renameat(AT_FDCWD, from, AT_FDCWD, to);
}

int fsync(int fd) {
  char path[PATH];
  if (!isNamed(fd, "/faulty", path)) return syscall(SYS_fsync, fd);
  pthread_mutex_lock(&lock);
  int hasFailed = fails('s', "sync", path), i = indexOf(fd);
  if (hasFailed) lostFile = reopen(fd), lostIndex = i;
  if (hasFailed ? !isLate : files[i].isLost) lose();
  files[i].isLost = hasFailed && isLate && files[i].length > 0;
  if (!files[i].isLost) files[i].length = 0;
  return finish(hasFailed, 0);
}

int fdatasync(int fd) { return fsync(fd); }
