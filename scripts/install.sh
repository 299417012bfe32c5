#!/usr/bin/env bash
# Succeeds if these programs are installed. Installs missing ones with apt-get, as root or if sudo needs no password.
#
#   scripts/install.sh PROGRAM=PACKAGE[,PACKAGE]...      PROGRAM is a name on PATH, or a pattern of a path
set -u

missing() {
    local pair
    for pair; do
        command -v "${pair%=*}" >/dev/null || compgen -G "${pair%=*}" | grep -q '^/' || tr , '\n' <<<"${pair##*=}"
    done | paste -sd ' '
}

packages=$(missing "$@")
[ -n "$packages" ] || exit 0

as_root=(env)
[ "$(id -u)" -eq 0 ] || as_root=(sudo -n env)
if command -v apt-get >/dev/null && "${as_root[@]}" true 2>/dev/null; then
    echo "Installing with apt-get: $packages"
    # shellcheck disable=SC2086 # The shell must split the list.
    printed=$({
        "${as_root[@]}" apt-get update
        "${as_root[@]}" DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends $packages
    } 2>&1 </dev/null) || tail -n 10 <<<"$printed"
    packages=$(missing "$@")
    [ -n "$packages" ] || exit 0
fi

echo "Programs are missing. On Debian and Ubuntu, this installs them: apt-get install $packages"
exit 1
