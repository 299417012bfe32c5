#!/usr/bin/env bash
# Builds and runs one of the campaigns that docs/internals/testing.md describes. The exit status is 1 if it finds a
# problem.
#
#   scripts/campaigns.sh NAME [--defaults]
#   scripts/campaigns.sh --list
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

simulator=tests/tools/CasPaxos.Simulation
chaos=tests/tools/CasPaxos.Orleans.Chaos
faults=tests/fault/CasPaxos.Orleans.Fault.Tests
declare -A campaigns=(
    [seeds]="$simulator --minutes 60"
    [chains]="$simulator --first 700000000 --seeds 2000"
    [model]="$simulator --model --deep"
    [model-mutants]="$simulator --model --mutants"
    [coordination]="$simulator --coordination --seeds 50000"
    [cuts]="$simulator --first 2900000000 --seeds 5000"
    [catch-up]="$simulator --first 3000000000 --seeds 5000"
    [teams]="$simulator --first 2800000000 --seeds 5000"
    [growth]="$simulator --growth --seeds 200"
    [parts]="$simulator --parts --seeds 20000"
    [logs]="$simulator --logs --seeds 20000"
    [streams]="$simulator --streams --seeds 10000"
    [faults]="$chaos faults"
    [faults-adonet]="$chaos faults --store adonet"
    [members]="$chaos members --store embedded"
    [members-adonet]="$chaos members --store adonet"
    [operators]="$chaos operators"
    [locks]="$chaos locks"
    [events]="$chaos events"
    [events-cold]="$chaos events --cold 30000 --pairs upgrade outage+undo cut+replace kill+restore"
    [events-adonet]="$chaos events --store adonet"
    [events-cold-adonet]="$chaos events --cold 30000 --pairs outage+undo cut+replace kill+restore --store adonet"
    [events-teams]="$chaos events --teams 2"
    [weather]="$chaos weather"
    [weather-patient]="$chaos weather --pause-limit 60 --seed 2"
    [expiry]="$chaos events --workloads baskets --clock-hours 8760 --pairs kill+undo clock+kill undo+clock"
    [soak]="$chaos soak"
    [soak-cold]="$chaos soak --minutes 60 --rate 20 --cold 1000000"
    [upgrade-teams]="$chaos events --teams 2 --pairs upgrade"
    [upgrade]="$chaos upgrade"
    [upgrade-postgres]="$chaos upgrade --store postgres"
    [move-in]="$chaos move-in --source AdoNet"
    [machines-grow]="$faults --filter Category=Campaign&FullyQualifiedName!~regions"
    [regions]="$faults --filter Category=Campaign&FullyQualifiedName~regions"
    [rejoin-speed]="tests/integration/CasPaxos.Client.Tests --filter RejoinSpeedCampaign"
    [deployments]="$chaos deployments"
    [strain]="$chaos strain"
    [strain-adonet]="$chaos strain --store adonet"
    [queries]="tests/tools/CasPaxos.Shop queries"
    [transactions]="$chaos transfers"
    [transactions-unguarded]="$chaos transfers --variant Unguarded"
    [transactions-adonet]="$chaos transfers --variant AdoNet --count 5000"
    [transactions-upgrade]="$chaos transfers --variant Upgrade --count 20000"
    [recoveries]="$chaos transfers --faults CutAndKill --hurried --gap 1 --count 100000"
    [backups]="$chaos backups"
    [store-kills]="tests/integration/CasPaxos.Sqlite.Tests kills 1000"
    [store-flips]="tests/integration/CasPaxos.Sqlite.Tests flips 10000"
)
names=$(printf '%s\n' "${!campaigns[@]}" | sort)

if [ "${2:-}" = --defaults ]; then
    export CAMPAIGN_DEFAULTS=1
    set -- "$1" "${@:3}"
fi

if [ "${1:-}" = --list ]; then
    echo "$names"
    exit
elif [ $# -ne 1 ] || [ -z "$1" ] || [ -z "${campaigns[$1]:-}" ]; then
    echo "There is no campaign '$*'. Name one of: $(paste -sd ' ' <<<"$names")." >&2
    exit 2
fi

read -r -a words <<<"${campaigns[$1]}"
if [ "${words[0]}" != $simulator ]; then
    source scripts/test-environment.sh
    scripts/postgres-available.sh
    scripts/install.sh ip=iproute2 '/usr/lib/*/faketime/libfaketimeMT.so.1=libfaketime' /usr/sbin/nft=nftables \
        /usr/bin/vde_switch=vde-switch /usr/bin/wirefilter=vde-wirefilter
fi

if [ "${words[-1]}" = adonet ]; then
    scripts/install.sh /usr/sbin/mariadbd=mariadb-server
    scripts/mysql.sh || echo "A second MariaDB server takes its place."
fi

if [ "${words[1]:-}" = --filter ]; then
    scripts/build.sh CasPaxos.Orleans.sln # These tests pack the libraries and the tools.
    exec dotnet test -c Release --no-build --logger 'console;verbosity=detailed' "${words[@]}"
fi

scripts/build.sh "${words[0]}"
scripts/precompile.sh "${words[0]}" || echo "Some libraries were not precompiled. The campaign only takes longer."
dotnet run -c Release --no-build --project "${words[0]}" -- "${words[@]:1}"
