// A preloaded library that gives the main program the view of a kernel with pages of PAGE_KIB KiB:
// mappings are aligned to them, and lengths are rounded up to them. Where such a kernel would
// refuse an address with EINVAL, the process aborts, because callers may ignore the error.
//
// Shared libraries still see the real pages: jemalloc is compiled for one page size, and refuses to
// start with a larger one.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <link.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

static const size_t kPage = (size_t)PAGE_KIB << 10;

static uintptr_t program_begin;
static uintptr_t program_end;

static int note_program(struct dl_phdr_info* object, size_t size, void* unused) {
  (void)size;
  (void)unused;
  for (int i = 0; i < object->dlpi_phnum; ++i) {
    const ElfW(Phdr)* segment = &object->dlpi_phdr[i];
    if (segment->p_type != PT_LOAD || (segment->p_flags & PF_X) == 0) continue;
    program_begin = object->dlpi_addr + segment->p_vaddr;
    program_end = program_begin + segment->p_memsz;
  }
  return 1;  // the first object is the main program
}

__attribute__((constructor)) static void find_program(void) {
  dl_iterate_phdr(note_program, NULL);
}

static bool is_in_program(const void* code) {
  return program_begin <= (uintptr_t)code && (uintptr_t)code < program_end;
}
#define CALLED_BY_PROGRAM() is_in_program(__builtin_return_address(0))

static size_t round_up(size_t bytes) {
  return (bytes + kPage - 1) / kPage * kPage;
}

// The length that the kernel would act on.
static size_t whole_pages(const char* call, const void* at, size_t bytes) {
  if ((uintptr_t)at % kPage != 0) {
    fprintf(stderr, "page_size: %s(%p, %zu) is not aligned to %d KiB\n", call, at, bytes, PAGE_KIB);
    abort();
  }
  return round_up(bytes);
}

void* mmap(void* at, size_t bytes, int protection, int flags, int file, off_t offset) {
  if (!CALLED_BY_PROGRAM()) {
    return (void*)syscall(SYS_mmap, at, bytes, protection, flags, file, offset);
  }
  if (at != NULL || (flags & MAP_ANONYMOUS) == 0) {
    fprintf(stderr, "page_size: only anonymous mappings at any address are simulated\n");
    abort();
  }
  static atomic_flag announced = ATOMIC_FLAG_INIT;
  if (!atomic_flag_test_and_set(&announced)) {
    fprintf(stderr, "page_size: simulating pages of %d KiB\n", PAGE_KIB);
  }
  bytes = round_up(bytes);
  char* const wide = (char*)syscall(SYS_mmap, NULL, bytes + kPage, protection, flags, file, offset);
  if (wide == MAP_FAILED) return MAP_FAILED;
  const size_t before = round_up((uintptr_t)wide) - (uintptr_t)wide;
  if (before > 0) syscall(SYS_munmap, wide, before);
  syscall(SYS_munmap, wide + before + bytes, kPage - before);
  return wide + before;
}

void* mmap64(void* at, size_t bytes, int protection, int flags, int file, off64_t offset)
    __attribute__((alias("mmap")));

int munmap(void* at, size_t bytes) {
  if (CALLED_BY_PROGRAM()) bytes = whole_pages("munmap", at, bytes);
  return (int)syscall(SYS_munmap, at, bytes);
}

int madvise(void* at, size_t bytes, int advice) {
  if (CALLED_BY_PROGRAM()) bytes = whole_pages("madvise", at, bytes);
  return (int)syscall(SYS_madvise, at, bytes, advice);
}

int mprotect(void* at, size_t bytes, int protection) {
  if (CALLED_BY_PROGRAM()) bytes = whole_pages("mprotect", at, bytes);
  return (int)syscall(SYS_mprotect, at, bytes, protection);
}

int mincore(void* at, size_t bytes, unsigned char* resident) {
  if (!CALLED_BY_PROGRAM()) return (int)syscall(SYS_mincore, at, bytes, resident);
  const size_t pages = whole_pages("mincore", at, bytes) / kPage;
  for (size_t page = 0; page < pages; ++page) {
    // A large page is resident if any real page in it is.
    unsigned char parts[PAGE_KIB / 4] = {0};
    if (syscall(SYS_mincore, (char*)at + page * kPage, kPage, parts) != 0) return -1;
    resident[page] = 0;
    for (size_t part = 0; part < sizeof parts; ++part) resident[page] |= parts[part] & 1;
  }
  return 0;
}

// glibc aligns a stack to the real page size. With larger pages it would align it to those, so this
// rounds the bottom up.
int pthread_attr_getstack(const pthread_attr_t* attributes, void** bottom, size_t* bytes) {
  __typeof__(&pthread_attr_getstack) const real = dlsym(RTLD_NEXT, "pthread_attr_getstack");
  const int error = real(attributes, bottom, bytes);
  if (error != 0 || !CALLED_BY_PROGRAM()) return error;
  const size_t skipped = round_up((uintptr_t)*bottom) - (uintptr_t)*bottom;
  if (*bytes < skipped) return 0;
  *bottom = (char*)*bottom + skipped;
  *bytes -= skipped;
  return 0;
}

// glibc's other name for it: dlsym would allocate, and the allocator calls sysconf as it starts.
extern long __sysconf(int name);

long sysconf(int name) {
  return name == _SC_PAGESIZE && CALLED_BY_PROGRAM() ? (long)kPage : __sysconf(name);
}

int getpagesize(void) {
  return (int)(CALLED_BY_PROGRAM() ? kPage : getauxval(AT_PAGESZ));
}
