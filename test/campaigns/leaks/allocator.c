// A Node.js addon that exports one function. It gives the free pages of glibc's allocator back to the system, and
// returns the bytes that are in use. Node-API is declared here, so that the build needs no headers of Node.js.
#include <malloc.h>

int napi_create_double(void *env, double value, void **result);
int napi_create_function(void *env, const char *name, size_t length, void *(*call)(void *, void *), void *data,
                         void **result);

static void *allocated(void *env, void *call) {
  malloc_trim(0);
  struct mallinfo2 info = mallinfo2();
  void *result = NULL;
  napi_create_double(env, info.uordblks + info.hblkhd, &result);
  return result;
}

void *napi_register_module_v1(void *env, void *exports) {
  void *result = NULL;
  napi_create_function(env, "", 0, allocated, NULL, &result);
  return result;
}
