#!/usr/bin/env bash
# Counts the flushes of a write on an ext4 with a journal, for a node's store and for PostgreSQL. The file system is on
# a loop device, so this needs root. Build the project in this folder in Release first.
# With arguments, it runs that command instead, with its temporary folder on this file system.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
folder=$(mktemp -d)
device=

clean_up() {
  if mountpoint -q "$folder/mount"; then umount "$folder/mount"; fi
  if [ -n "$device" ]; then losetup -d "$device"; fi
  rm -rf "$folder"
}
trap clean_up EXIT

chmod 755 "$folder" # PostgreSQL runs as another user.
mkdir "$folder/mount"
truncate -s 4G "$folder/disk"
mkfs.ext4 -q -b 4096 -O has_journal -E lazy_itable_init=0,lazy_journal_init=0 "$folder/disk"
device=$(losetup --find --show "$folder/disk")
mount "$device" "$folder/mount"
chmod 1777 "$folder/mount"

if [ $# = 0 ]; then
  set -- dotnet "$here/bin/Release/net11.0/CasPaxos.Bench.dll" flushes "${device#/dev/}"
fi
TMPDIR=$folder/mount "$@"
