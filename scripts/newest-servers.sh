#!/usr/bin/env bash
# Runs a command with the newest database servers in place of the usual ones: PostgreSQL and MySQL from conda-forge, and
# MariaDB from Debian's stable release. Without a command, it runs the suites of the stores, slow tests included. It
# needs micromamba and apt-get, and installs the servers into a folder of their own. Delete that to get newer ones.
set -euo pipefail

# As root, the tests run PostgreSQL as another user, who cannot enter root's home.
folder=$([ "$(id -u)" = 0 ] && echo /opt || echo "$HOME/.local/share")/caspaxos-newest-servers

# The packages may need a newer C library than this system has, so the programs run with the one that comes with them.
install_mariadb() {
    local apt=$folder/apt root=$folder/mariadb libraries package program mirror
    # shellcheck disable=SC2016 # apt-get expands the field.
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
    [ -n "$mirror" ] || { echo "apt knows no mirror of Debian. Add one, and run apt-get update." >&2 && exit 1; }
    mkdir -p "$apt"/{lists,archives}/partial "$apt/none" "$root/bin"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror stable main" >"$apt/sources.list"
    local options=(
        -qq -o "Dir::Etc::SourceList=$apt/sources.list" -o "Dir::Etc::SourceParts=$apt/none"
        -o "Dir::State::Lists=$apt/lists" -o Dir::State::status=/dev/null -o "Dir::Cache=$apt"
        -o Debug::NoLocking=1)
    apt-get "${options[@]}" update
    apt-get "${options[@]}" install -y --download-only --no-install-recommends mariadb-server-core mariadb-client-core
    for package in "$apt"/archives/*.deb; do dpkg -x "$package" "$root"; done
    libraries=$(dirname "$root"/usr/lib/*/libc.so.6)
    for program in "$root"/usr/sbin/mariadbd "$root"/usr/bin/{my_print_defaults,resolveip}; do
        mv "$program" "$program.real"
        printf '#!/bin/sh\nexec "%s" --library-path "%s" "%s" "$@"\n' \
            "$(echo "$libraries"/ld-linux-*)" "$libraries" "$program.real" >"$program"
        chmod +x "$program"
    done
    for program in bin/mariadb-install-db sbin/mariadbd; do
        printf '#!/bin/sh\nexec "%s" "$@" --basedir="%s"\n' "$root/usr/$program" "$root/usr" >"$root/bin/${program#*/}"
        chmod +x "$root/bin/${program#*/}"
    done
    rm -r "$apt"
}

[ -x "$folder/postgres/bin/postgres" ] || micromamba create -y -q -p "$folder/postgres" -c conda-forge postgresql
[ -x "$folder/mysql/bin/mysqld" ] || micromamba create -y -q -p "$folder/mysql" -c conda-forge mysql-server mysql-client
[ -x "$folder/mariadb/bin/mariadbd" ] || install_mariadb

export PATH=$folder/mariadb/bin:$folder/postgres/bin:$PATH CASPAXOS_MYSQL=$folder/mysql/bin
postgres --version
mariadbd --version
"$CASPAXOS_MYSQL/mysqld" --version
[ $# = 0 ] || exec "$@"

cd "$(dirname "$0")/.."
# shellcheck source=scripts/test-environment.sh
source scripts/test-environment.sh
failed=0
for suite in AdoNet Postgres; do
    dotnet test "tests/integration/CasPaxos.$suite.Tests" -c Release --filter 'Category!=Campaign' || failed=1
done
exit $failed
