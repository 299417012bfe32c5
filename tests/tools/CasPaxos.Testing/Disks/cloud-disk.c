// A model of a cloud's network disk and of the page cache above it, for LD_PRELOAD. CloudDisk.cs controls it.
//
// All processes with the same $CLOUD_DISK share one disk, which holds the files below $CLOUD_DISK_ROOT. The disk serves
// requests in their order: 3,000 or 125 MB a second, of at most 256 KiB each, and none in less than 1 ms. The model only
// adds waits. The data stays in the real page cache and is not synced, so the machine's own disk does not count.
// It does not see mmap, io_uring or posix_fadvise. For several disks, both variables are lists with colons.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { PAGE = 4096, REQUEST_PAGES = 64, WAYS = 8, SETS_MAX = 1 << 18, DIRTY_MAX = 8192, FILES_MAX = 8192 };
enum { DISKS_MAX = 9 };
enum { OPERATION_NS = 333333, PAGE_NS = 32768, LATENCY_NS = 1000000 };

// A write-ahead log does not grow with the data, so it is always cached.
enum kind { ELSEWHERE, DATA, LOG };

struct cached { uint64_t page; int64_t used; }; // A page that is still being read is used in the future.

static struct disk {
    volatile int64_t slowness, cache_pages, reads, read_bytes, writes, written_bytes; // Known to CloudDisk.cs.
    int64_t has_lock, busy_until, dirty_count;
    pthread_mutex_t lock;
    uint64_t dirty[DIRTY_MAX], flushed[DIRTY_MAX];
    struct cached cache[SETS_MAX][WAYS];
} *disks[DISKS_MAX];

static __thread __attribute__((tls_model("initial-exec"))) struct disk *disk; // That of the file that was found last.

static struct file { ino_t inode; enum kind kind; int disk; int64_t size, ahead_end, window; } files[FILES_MAX];
static char *roots[DISKS_MAX];
static int disk_count;

static void add_disk(char *state, char *root) {
    int fd = state && root && disk_count < DISKS_MAX ? open(state, O_RDWR) : -1;
    if (fd < 0 || flock(fd, LOCK_EX) || ftruncate(fd, sizeof *disk)) {
        perror("CLOUD_DISK");
        _exit(2);
    }
    disk = mmap(0, sizeof *disk, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (!disk->has_lock++) {
        pthread_mutexattr_t shared;
        pthread_mutexattr_init(&shared);
        pthread_mutexattr_setpshared(&shared, PTHREAD_PROCESS_SHARED);
        pthread_mutexattr_setrobust(&shared, PTHREAD_MUTEX_ROBUST);
        pthread_mutex_init(&disk->lock, &shared);
    }
    flock(fd, LOCK_UN);
    close(fd);
    roots[disk_count] = root;
    disks[disk_count++] = disk;
}

__attribute__((constructor)) static void start(void) {
    // These are copies, because PostgreSQL overwrites its environment.
    char *states = strdup(getenv("CLOUD_DISK") ?: ""), *folders = strdup(getenv("CLOUD_DISK_ROOT") ?: "");
    do add_disk(strsep(&states, ":"), strsep(&folders, ":")); while (states);
}

static int64_t max(int64_t a, int64_t b) { return a > b ? a : b; }
static int64_t min(int64_t a, int64_t b) { return a < b ? a : b; }
static uint64_t name(struct file *file, int64_t page) { return (uint64_t)file->inode << 32 | page; }

// Returns null while the model of the first disk is off, and for files that are on no disk.
static struct file *find(int fd) {
    struct stat status;
    if (!disk_count || !disks[0]->slowness || fd >= FILES_MAX || fstat(fd, &status) || !S_ISREG(status.st_mode)) return 0;
    struct file *file = &files[fd];
    if (file->inode != status.st_ino) {
        char link[32], path[4096] = {0};
        snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
        int on = readlink(link, path, sizeof path - 1) > 0 ? disk_count - 1 : -1;
        while (on >= 0 && strncmp(path, roots[on], strlen(roots[on]))) on--;
        int is_log = strstr(path, ".db-") || strstr(path, ".db.lock") || strstr(path, "/pg_wal/");
        *file = (struct file){status.st_ino, on < 0 ? ELSEWHERE : is_log ? LOG : DATA, on < 0 ? 0 : on};
    }
    file->size = status.st_size;
    disk = disks[file->disk];
    return file->kind == ELSEWHERE ? 0 : file;
}

static int64_t lock(void) {
    if (pthread_mutex_lock(&disk->lock) == EOWNERDEAD) pthread_mutex_consistent(&disk->lock);
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000000L + now.tv_nsec;
}

static void unlock_and_wait(int64_t now, int64_t end) {
    pthread_mutex_unlock(&disk->lock);
    struct timespec until = {end / 1000000000, end % 1000000000};
    while (end > now && clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, 0) == EINTR) {}
}

// Queues a request, and returns when it ends.
static int64_t request(int64_t now, int64_t pages) {
    int64_t begin = max(now, disk->busy_until);
    disk->busy_until = begin + disk->slowness * max(OPERATION_NS, pages * PAGE_NS);
    return max(disk->busy_until, begin + disk->slowness * LATENCY_NS);
}

// Returns the place of a page in the cache, or else the place that it would take.
static struct cached *place(uint64_t page) {
    int64_t sets = min(SETS_MAX, max(1, disk->cache_pages / WAYS));
    struct cached *set = disk->cache[(page * 0x9E3779B97F4A7C15 >> 32) % sets], *oldest = set;
    for (int way = 0; way < WAYS; way++) {
        if (set[way].page == page) return &set[way];
        if (set[way].used < oldest->used) oldest = &set[way];
    }
    return oldest;
}

// As in Linux, a miss close behind the last one doubles the read-ahead, and any other miss ends it.
static int64_t fetch(struct file *file, int64_t now, int64_t first, int64_t wanted) {
    int follows = first >= file->ahead_end && first <= file->ahead_end + file->window / 4;
    file->window = min(REQUEST_PAGES, max(wanted, follows ? max(4, 2 * file->window) : 0));
    int64_t pages = max(1, min(file->window, (file->size + PAGE - 1) / PAGE - first)), end = request(now, pages);
    for (file->ahead_end = first; file->ahead_end < first + pages; file->ahead_end++) {
        uint64_t page = name(file, file->ahead_end);
        if (place(page)->page != page) *place(page) = (struct cached){page, end};
    }
    disk->reads++;
    disk->read_bytes += pages * PAGE;
    return end;
}

static int by_number(const void *a, const void *b) {
    return (*(uint64_t *)a > *(uint64_t *)b) - (*(uint64_t *)a < *(uint64_t *)b);
}

// Writes the oldest dirty pages of a file, or for null of any file. Neighbours share a request.
static int64_t flush(struct file *file, int64_t now, int most) {
    uint64_t *pages = disk->flushed;
    int count = 0, kept = 0;
    for (int i = 0; i < disk->dirty_count; i++) {
        uint64_t page = disk->dirty[i];
        if (count < most && (!file || page >> 32 == (uint32_t)file->inode)) pages[count++] = page;
        else disk->dirty[kept++] = page;
    }
    disk->dirty_count = kept;
    qsort(pages, count, sizeof *pages, by_number);
    int64_t end = now;
    for (int first = 0, last = 0; first < count; first = ++last) {
        while (last + 1 < count && pages[last + 1] - pages[last] <= 1 && pages[last + 1] - pages[first] < REQUEST_PAGES)
            last++;
        end = request(now, pages[last] - pages[first] + 1);
        disk->writes++;
        disk->written_bytes += (pages[last] - pages[first] + 1) * PAGE;
    }
    return end;
}

// An offset of -1 stands for the position of the file.
static ssize_t charge(int fd, off_t at, ssize_t bytes, int writes) {
    struct file *file = bytes > 0 ? find(fd) : 0;
    int is_cached = file && (file->kind == LOG || disk->cache_pages < 0);
    if (!file || (is_cached && !writes)) return bytes;
    at = at < 0 ? lseek(fd, 0, SEEK_CUR) - bytes : at;
    int64_t now = lock(), end = now;
    for (int64_t number = at / PAGE, last = (at + bytes - 1) / PAGE; number <= last; number++) {
        uint64_t page = name(file, number);
        struct cached *found = place(page);
        if (writes) {
            if (!is_cached) *found = (struct cached){page, now};
            if (disk->dirty_count == DIRTY_MAX) end = flush(0, now, REQUEST_PAGES / 2);
            if (!disk->dirty_count || disk->dirty[disk->dirty_count - 1] != page) disk->dirty[disk->dirty_count++] = page;
        } else if (found->page == page) {
            end = max(end, found->used = max(now, found->used));
        } else {
            end = max(end, fetch(file, now, number, last - number + 1));
        }
    }
    unlock_and_wait(now, end);
    return bytes;
}

// Returns false for a file that the model does not hold.
static int synced(int fd, int waits) {
    struct file *file = find(fd);
    if (file) {
        int64_t now = lock(), end = flush(file, now, DIRTY_MAX);
        unlock_and_wait(now, waits ? end : now);
    }
    return file != 0;
}

ssize_t read(int fd, void *to, size_t n) { return charge(fd, -1, syscall(SYS_read, fd, to, n), 0); }
ssize_t write(int fd, const void *from, size_t n) { return charge(fd, -1, syscall(SYS_write, fd, from, n), 1); }
ssize_t pread(int fd, void *to, size_t n, off_t at) { return charge(fd, at, syscall(SYS_pread64, fd, to, n, at), 0); }
ssize_t pread64(int fd, void *to, size_t n, off_t at) { return pread(fd, to, n, at); }
ssize_t pwrite(int fd, const void *from, size_t n, off_t at) {
    return charge(fd, at, syscall(SYS_pwrite64, fd, from, n, at), 1);
}
ssize_t pwrite64(int fd, const void *from, size_t n, off_t at) { return pwrite(fd, from, n, at); }
ssize_t preadv(int fd, const struct iovec *to, int n, off_t at) {
    return charge(fd, at, syscall(SYS_preadv, fd, to, n, at, 0), 0);
}
ssize_t pwritev(int fd, const struct iovec *from, int n, off_t at) {
    return charge(fd, at, syscall(SYS_pwritev, fd, from, n, at, 0), 1);
}
int fsync(int fd) { return synced(fd, 1) ? 0 : syscall(SYS_fsync, fd); }
int fdatasync(int fd) { return synced(fd, 1) ? 0 : syscall(SYS_fdatasync, fd); }
int sync_file_range(int fd, off_t at, off_t n, unsigned flags) {
    return synced(fd, flags & SYNC_FILE_RANGE_WAIT_AFTER) ? 0 : syscall(SYS_sync_file_range, fd, at, n, flags);
}
