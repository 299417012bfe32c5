#!/usr/bin/env bash
# Shows three silos without a database. They run grains with states, a stream and reminders, and a mixed load on
# registers. One silo is killed with kill -9 and started again. Then another silo is killed, its file is deleted, and a
# new silo takes its place. At the end, a checker examines the whole history. The exit status is 0 only if the history
# is linearizable, no operation on a register failed, and no order, event or reminder was lost.
#
#   ./demo.sh --seconds 60 --registers 500      ./demo.sh --help lists all options
#   ./demo.sh --store postgres                  stores the registers in three local PostgreSQL servers
#   ./demo.sh --store adonet                    in MariaDB and PostgreSQL, with a promotion, a replacement and a restore
#   ./demo.sh --machines                        as root: an application from the packages, on three machines and a spare
#   ./demo.sh --grow                            as root: it grows from 3 to 9 machines and back, with load and kills
#   ./demo.sh --regions                         as root: it runs in three distant regions, and loses one under load
#
# Without Bash: dotnet run -c Release --project demo -- [OPTION...]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

if ! command -v dotnet >/dev/null; then
    echo "The .NET SDK 11 is missing: https://dotnet.microsoft.com/download"
    exit 1
fi
if [[ " $* " == *[\ =:]postgres\ * ]]; then
    scripts/postgres-available.sh
elif [[ " $* " == *[\ =:]adonet\ * ]]; then
    scripts/postgres-available.sh
    command -v mariadbd >/dev/null || scripts/install.sh /usr/sbin/mariadbd=mariadb-server
fi

# Analyzers would take much of the time. The compiler notes that it has skipped them, so ./test.sh still runs them.
echo "Building ..."
built=$(scripts/build.sh demo -p:RunAnalyzers=false -v quiet --nologo 2>&1) || {
    printf 'FAILED: the build has ended with status %d.\n%s\n' $? "$built"
    exit 1
}
echo "  built after $SECONDS s"
exec dotnet demo/bin/Release/net11.0/CasPaxos.Demo.dll "$@"
