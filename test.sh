#!/usr/bin/env bash
# Builds the solution and tests it. Warnings are errors. The exit status is 0 only if nothing failed.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")" || exit 1

usage() {
    cat <<'END'
Usage: ./test.sh [--fast | --all | --slow | --release | --timing] [--quick | --no-build] [--shard K/N] [SUITE...]

  (no option)  all tests that are not marked as slow, and a sample of seeds and mutants
  --fast       of those, only the unit tests and the simulations, which start no server
  --all        also the slow tests, the packages, the model, more seeds, and the mutants of changed files
  --slow       only what --all adds
  --release    what only a release needs: Wine, Kubernetes, Aspire, the demos, the last release and all mutants
  --timing     checks the limits on elapsed time, one test after the other; needs an idle machine
  --quick      builds without analyzers; the next build with them compiles everything again
  --no-build   uses the last build
  --shard K/N  divides the suites of the run into N parts of about the same time, and runs part K
  SUITE        builds and runs only this suite, by the name that a run prints, such as CasPaxos.Sqlite.Tests or mutants

  SCALE        multiplies the seeds of all simulations (default 1, with --all 10)
  JOBS         how many suites run at the same time (default: the cores)
  TIME_LIMIT   the seconds after which a suite is ended and fails (default 900, with an option 10800; 0: no limit)

  CASPAXOS_CULTURE  the culture and time zone of all suites, such as "sv-SE Europe/Stockholm" or "invariant UTC"

The last line is: N passed, N failed, N skipped. The logs, results and times stay in artifacts/tests.
END
}

refuse() {
    echo "$1 See ./test.sh --help." >&2
    exit 2
}

mode=default
build=true
quick=false
shard=
chosen=()
while [ $# -gt 0 ]; do
    argument=$1
    shift
    case $argument in
        --fast | --all | --slow | --release | --timing)
            [[ $mode == default || $mode == "${argument#--}" ]] || refuse "Choose either --$mode or $argument."
            mode=${argument#--}
            ;;
        --shard | --shard=*)
            if [ "$argument" = --shard ]; then shard=${1:-} && shift; else shard=${argument#*=}; fi
            if [[ ! $shard =~ ^[1-9][0-9]{0,2}/[1-9][0-9]{0,2}$ ]] || [ "${shard%/*}" -gt "${shard#*/}" ]; then
                refuse "--shard is '$shard', but must be K/N with K from 1 to N, such as 2/4."
            fi
            ;;
        --quick) quick=true ;;
        --no-build) build=false ;;
        -h | --help) usage && exit ;;
        -*) refuse "There is no option $argument." ;;
        *) chosen+=("$(basename "$argument")") ;;
    esac
done
$build || ! $quick || refuse "Choose either --quick or --no-build."
if [ -n "${CI:-}" ] && $quick; then
    refuse "CI is set, and such a run must check everything. Leave out --quick, or unset CI."
fi

fast=false
[ "$mode" != fast ] || fast=true mode=default
scale=10 limit=10800 jobs=$(nproc) filter='Category!=Campaign&Category!=Release'
unset CASPAXOS_TIMING
case $mode in
    default) filter='Category!=Slow' scale=1 limit=900 ;;
    slow) filter+='&Category=Slow' ;;
    release) filter='Category=Release&Category!=Campaign' ;;
    timing) filter='Category!=Slow|Category=Timing' && export CASPAXOS_TIMING=1 ;;
esac
[[ ${SCALE:=$scale} =~ ^[1-9][0-9]{0,5}$ ]] || refuse "SCALE is '$SCALE', but must be a whole number from 1 to 999999."
[[ ${JOBS:=$jobs} =~ ^[1-9][0-9]{0,9}$ ]] || refuse "JOBS is '$JOBS', but must be a whole number above 0."
limit=${TIME_LIMIT:-$((limit + (SCALE - 1) * 60))}
[[ $limit =~ ^[0-9]{1,9}$ ]] || refuse "TIME_LIMIT is '$limit', but must be a whole number of seconds."
[ "$mode" != timing ] || JOBS=1

solution=CasPaxos.Orleans.sln
built=bin/Release/net11.0
results=$PWD/artifacts/tests/$mode
mkdir -p "$results"
rm -f "$results/passed"
scratch=$(mktemp -d)
source scripts/test-jobs.sh
trap 'end_jobs; rm -rf "$scratch"' EXIT

# The suites of the solution.
projects=$(tr "\\\\" / <"$solution" | grep -oE '[^"]*\.Tests\.csproj' | LC_ALL=C sort)
declare -A folders # The project of each suite and program.
suites=()
! $fast || projects=$(grep ^tests/unit/ <<<"$projects")
for project in $projects; do
    name=$(basename "$project" .csproj)
    suites+=("$name")
    folders[$name]=$(dirname "$project")
done

# Programs that count as one test each.
simulator=tests/tools/CasPaxos.Simulation
chaos=tests/tools/CasPaxos.Orleans.Chaos
folders+=([seeds]=$simulator [mutants]=$simulator [model]=$simulator [locks]=$chaos [events]=$chaos)
folders+=([bank]=samples/Bank.Check [audit]=)
simulator="dotnet $simulator/$built/CasPaxos.Simulation.dll"
chaos="dotnet $chaos/$built/CasPaxos.Orleans.Chaos.dll"
declare -A commands=(
    [audit]="scripts/audit.sh"
    [bank]="dotnet samples/Bank.Check/$built/CasPaxos.Samples.Bank.Check.dll 12"
    [locks]="$chaos locks --hand-overs 200"
    [events]="$chaos events --control --pairs outage+undo"
    [seeds]="$simulator --all --scale $SCALE"
    [mutants]="$simulator --mutants"
    [model]="$simulator --model"
)
case $mode in
    default)
        programs=(seeds mutants)
        $fast || programs+=(audit)
        commands[mutants]="$simulator --mutant no-fence"
        ;;
    all | slow)
        programs=(seeds mutants model locks events bank)
        [ "$mode" = slow ] || programs+=(audit)
        commands[mutants]+=" --changed $(ls compatibility/released)"
        ;;
    release) programs=(mutants) ;;
    timing) programs=() ;;
esac

known="${suites[*]} ${programs[*]}"
for name in "${chosen[@]}"; do
    [[ " $known " == *" $name "* ]] || refuse "This run has no suite $name. It has: $known."
done

if $fast || [ -n "$shard" ]; then
    [ ${#chosen[@]} -gt 0 ] || read -ra chosen <<<"$known" # Then only what they need is built.
fi
if [ -n "$shard" ]; then
    [ "${shard#*/}" -le ${#chosen[@]} ] || refuse "--shard is $shard, but this run has only ${#chosen[@]} suites."
    part=$(scripts/test-shard.sh "$mode" "${shard%/*}" "${shard#*/}" "${chosen[@]}") || exit
    mapfile -t chosen <<<"$part"
fi

# scripts/release.sh asks which commit a whole run has passed.
commit=
if [[ $build == true && $quick == false && ${#chosen[@]} -eq 0 && -z $(git status --porcelain 2>&1) ]]; then
    commit=$(git rev-parse HEAD)
fi

# Prints those of these names that the run includes.
included() {
    local name
    for name; do
        [[ ${#chosen[@]} -gt 0 && " ${chosen[*]} " != *" $name "* ]] || echo "$name"
    done
}

# Runs a step that the tests depend on.
prepare() {
    local began=$SECONDS
    echo "== $1"
    "${@:2}" </dev/null || { fail "$1" && finish; }
    printf '%5d s  %s\n' $((SECONDS - began)) "$1" | tee -a "$scratch/times"
}

# shellcheck disable=SC2317 # Called by prepare, like the next one.
install_programs() {
    local missing=false
    if ! command -v dotnet >/dev/null; then
        echo "The .NET SDK 11 is missing: https://dotnet.microsoft.com/download"
        return 1
    fi
    if ! $fast; then
        scripts/postgres-available.sh || missing=true
        scripts/install.sh /usr/bin/gcc=gcc /usr/include/dlfcn.h=libc6-dev /usr/sbin/mariadbd=mariadb-server ||
            missing=true
    fi
    if scripts/install.sh '/usr/lib/*/libicuuc.so.*=libicu-dev' /usr/share/zoneinfo/Asia/Kathmandu=tzdata; then
        unset DOTNET_SYSTEM_GLOBALIZATION_INVARIANT # The suites run in the cultures of tests/cultures.txt.
    else
        missing=true
    fi
    if [[ $mode == all || $mode == slow || $mode == release ]]; then
        scripts/install.sh /usr/sbin/pgbouncer=pgbouncer /usr/sbin/nginx=nginx \
            /usr/sbin/iptables=iptables /usr/sbin/nft=nftables /usr/bin/vde_switch=vde-switch \
            /usr/bin/wirefilter=vde-wirefilter jq=jq curl=curl \
            promtool=prometheus "${CASPAXOS_CHROMIUM:-chromium}=chromium,fonts-liberation" || missing=true
        scripts/object-stores.sh || echo "The tests that need these servers will be skipped."
        scripts/mysql.sh || echo "The tests of MySQL will be skipped."
    fi
    if [ "$mode" = release ]; then
        scripts/install.sh patroni=patroni,python3-etcd etcd=etcd-server || missing=true
        scripts/kubernetes.sh || echo "The tests of Kubernetes will be skipped."
        { scripts/install.sh /usr/lib/wine/wine64=wine,wine64 /usr/bin/script=bsdutils && scripts/wine.sh; } ||
            missing=true
        { scripts/install.sh /usr/sbin/debootstrap=debootstrap && CASPAXOS_WINE_10=1 scripts/wine.sh; } ||
            echo "The test of silos that serve TLS under Wine will be skipped."
    fi
    if [ "$mode" != default ]; then
        scripts/install.sh ip=iproute2 /sbin/mkfs.ext4=e2fsprogs || missing=true
    fi
    $missing || return 0
    [ -z "${CI:-}" ] && echo "The tests that need these programs will be skipped."
}

# Prints the projects that the chosen suites run: their own, and those that they start or pack from the checkout.
# shellcheck disable=SC2317
chosen_projects() {
    local name
    for name in "${chosen[@]}"; do
        echo "${folders[$name]}"
        case $name in
            *.Docs.Tests | *.Fault.Tests) printf '%s\n' src/* client silo templates ;;
            *.Packages.Tests) printf '%s\n' src/* ;;
        esac
    done | grep . | sort -u
}

# shellcheck disable=SC2317
build_projects() {
    local options=() target=$solution files
    ! $quick || options+=(-p:RunAnalyzers=false)
    if [ ${#chosen[@]} -gt 0 ]; then
        files=$(chosen_projects | xargs -r -I{} find {} -maxdepth 1 -name '*.csproj' -printf '"%p"\n' | paste -sd ,)
        [ -n "$files" ] || return 0
        target=$scratch/chosen.slnf
        echo "{\"solution\": {\"path\": \"$PWD/$solution\", \"projects\": [$files]}}" >"$target"
        # The projects that these refer to are not in the filter, and would be built in Debug.
        options+=(-p:ShouldUnsetParentConfigurationAndPlatform=false)
    fi
    scripts/build.sh "$target" "${options[@]}"
}

# shellcheck disable=SC2317
precompile() {
    local projects
    mapfile -t projects < <(chosen_projects | grep -v ^src/)
    [[ ${#chosen[@]} -gt 0 && ${#projects[@]} -eq 0 ]] ||
        scripts/precompile.sh "${projects[@]}" ||
        echo "Some libraries were not precompiled. The suites only take longer."
}

run_suite() {
    local settings=(-noLogo -noColor -printMaxStringLength 300 -longRunning 300) # The last names a test that hangs.
    [ "$mode" != timing ] || settings+=(-parallelMode none)

    # These suites mostly start silos, which end before optimized code repays its compilation. So .NET waits with
    # that until no new method has run for 5 s. The number is hexadecimal.
    if [[ $mode != timing && $1 =~ \.(Backups|Console|Docs|Fault|Packages|Silo)\. ]]; then
        export DOTNET_TC_CallCountingDelayMs=1388
    fi
    run "$1" dotnet "${folders[$1]}/$built/$1.dll" -result-trx "$results/$1.trx" \
        -filterVSTest "$filter" "${settings[@]}"
}

run_program() {
    # shellcheck disable=SC2086 # The shell must split the command into words.
    run "$1" ${commands[$1]}
}

source scripts/test-environment.sh
prepare "install" install_programs
if $build; then
    prepare "restore and build" build_projects
    prepare "precompile" precompile
fi

order=$(included "${suites[@]}" "${programs[@]}" | xargs -r scripts/test-shard.sh --order "$mode") ||
    { fail "the order of the suites" && finish; }

echo "== suites"

# Each suite runs its tests side by side, so one suite for each core keeps the machine busy.
for name in $order; do
    if [[ $name == *.Tests ]]; then start run_suite "$name"; else start run_program "$name"; fi
done
wait

for name in $(included "${suites[@]}"); do
    count_suite "$name"
done
for name in $(included "${programs[@]}"); do
    count_program "$name"
done
if $fast; then
    left_out="The suites that start servers were left out. ./test.sh runs them."
elif [ "$mode" = default ]; then
    left_out="The tests that are marked as slow were left out, and so were the packages, the model, and most"
    left_out+=" seeds and mutants. ./test.sh --all runs them."
fi
finish
