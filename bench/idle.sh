#!/usr/bin/env bash
# Measures what three nodes without users write to their disk. It reads the counter of the whole disk, because that of a
# process may include unchanged parts of the page cache. It needs an idle machine and a Release build.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source bench/nodes.sh

disk=/sys/dev/block/$(stat -c %Hd:%Ld "$work")/stat
[ -r "$disk" ] || { echo "$work is on no block device. Set TMPDIR to a folder on a disk." >&2 && exit 1; }
sectors() { sync && awk '{ print $7 }' "$disk"; }

rows 100000 ""
start_filled

sleep 15 # The last pages of the restore are still being written.
before=$(sectors)
sleep 60
echo "The disk gets $((($(sectors) - before) * 512 * 1440 / 3000000)) MB a day for each idle node."
