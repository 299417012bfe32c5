#!/usr/bin/env bash
# Restores and builds the solution, audits the packages, and runs all suites, the simulator, its mutants and the model.
# Warnings are errors. The last line is: N passed, N failed, N skipped. The exit status is 0 only if nothing failed.
#
#   SEEDS=1000000 ./test.sh      runs more seeds in the simulator (default 10000)
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")" || exit 1

seeds=${SEEDS:-10000}
solution=CasPaxos.Orleans.sln
results=$(mktemp -d)
simulator=
trap '[ -z "$simulator" ] || kill "$simulator" 2>/dev/null; rm -rf "$results"' EXIT

passed=0
failed=0
skipped=0
failures=$results/failures

fail() {
    failed=$((failed + 1))
    echo "$1" >>"$failures"
}

# Repeats the failures at the end, because readers of a long log look there first.
finish() {
    if [ -s "$failures" ]; then
        echo "== failures"
        cat "$failures"
    fi
    echo "$passed passed, $failed failed, $skipped skipped"
    [ "$failed" -eq 0 ]
    exit $?
}

if ! command -v dotnet >/dev/null; then
    echo "The .NET SDK 10 is missing: https://dotnet.microsoft.com/download"
    failed=1
    finish
fi

# The suites start real PostgreSQL servers. If the server programs are installed, the suites find them.
if ! scripts/postgres-available.sh; then
    if [ -n "${CI:-}" ]; then
        failed=1
        finish
    fi
    echo "The suites that need PostgreSQL will be skipped."
fi

# Some tests start MariaDB. Another one connects through PgBouncer, to see that it is refused. Without the programs,
# these tests are skipped. The tests of the console need Chromium.
if [ -n "${CI:-}" ] && [ "$(id -u)" -eq 0 ] && command -v apt-get >/dev/null &&
    ! { [ -x /usr/sbin/pgbouncer ] && [ -x /usr/sbin/mariadbd ] && [ -x /usr/bin/chromium ]; }; then
    { apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        pgbouncer mariadb-server chromium fonts-liberation; } >/dev/null 2>&1 || true
fi

echo "== restore and build"
if ! scripts/restore.sh "$solution" || ! dotnet build "$solution" -c Release --no-restore; then
    failed=1
    finish
fi

echo "== audit"
scripts/audit.sh
case $? in
    0) passed=$((passed + 1)) ;;
    3) ;; # No package source offers advisories. The script has printed this.
    *) fail "audit" ;;
esac

echo "== precompile"
scripts/precompile.sh || echo "Some libraries were not precompiled. The suites only take longer."

# Profiling costs the simulator a third of its time. The programs run too briefly to gain from it.
export DOTNET_TieredPGO=0

# Many short-lived processes share the cores. They must not spend them on waiting and on compiling twice.
export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 DOTNET_TC_CallCountThreshold=400

# The simulator runs at the same time as the suites, with the lowest priority. It has a virtual clock, so it does not
# matter how slowly it runs.
simulations=("--seeds $seeds" "--mutants" "--model" "--coordination --seeds $((seeds / 20 + 1))")
for i in "${!simulations[@]}"; do
    # shellcheck disable=SC2086 # The shell must split the options from their values.
    nice -n 19 dotnet run -c Release --no-build --project tests/tools/CasPaxos.Simulation -- ${simulations[i]} \
        >"$results/simulation-$i" 2>&1 </dev/null || touch "$results/simulation-$i-failed"
done &
simulator=$!

echo "== suites"
# Two suites run at the same time, because each waits often: for servers to start, and for timeouts.
# In the order of their folders, the longest suite starts first, and the short ones fill the end.
dotnet sln "$solution" list | grep '\.Tests\.csproj$' | LC_ALL=C sort | xargs -P 2 -I PROJECT \
    dotnet test PROJECT -c Release --no-build "-p:TestResults=$results" -- RunConfiguration.MaxCpuCount=1
suites=$?

# Each suite has written a result file with the numbers of its tests.
for file in "$results"/*.trx; do
    [ -e "$file" ] || continue
    counters=$(grep -o '<Counters [^>]*' "$file")
    count() { grep -o " $1=\"[0-9]*\"" <<<"$counters" | grep -o '[0-9]*'; }
    passed=$((passed + $(count passed)))
    failed=$((failed + $(count failed) + $(count error) + $(count timeout) + $(count aborted)))
    skipped=$((skipped + $(count total) - $(count executed)))
    scripts/failed-tests.sh "$file" >>"$failures"
done
if [ "$suites" -ne 0 ] && [ "$failed" -eq 0 ]; then
    echo "A suite ended before all its tests had run."
    failed=1
fi

wait "$simulator"
for i in "${!simulations[@]}"; do
    echo "== simulation ${simulations[i]}"
    cat "$results/simulation-$i"
    if [ -e "$results/simulation-$i-failed" ]; then
        fail "simulation ${simulations[i]}"
    else
        passed=$((passed + 1))
    fi
done

run() {
    echo "== $1"
    if dotnet run -c Release --no-build --project "$2" -- "${@:3}"; then
        passed=$((passed + 1))
    else
        fail "$1"
    fi
}

run sample samples/Bank.Check 12
run locks tests/tools/CasPaxos.Orleans.Chaos locks --hand-overs 200

finish
