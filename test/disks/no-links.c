/* Makes every hard link fail with the errno in LINK_ERRNO, as on a file system without them. */
#include <errno.h>
#include <stdlib.h>

int link(const char *from, const char *to) {
  errno = atoi(getenv("LINK_ERRNO"));
  return -1;
}
