#!/usr/bin/env bash
# Measures which lines of CasPaxos.Registers the simulation of the shipped library runs. Exits with 1 if a folder is
# below 80 %, or if a seed fails. A line counts if a statement begins on it.
#
#   scripts/coverage.sh [--seeds N] [--missed] [--no-build]
#
#   --seeds N     how many seeds to run; 300 by default
#   --missed      also lists the lines that did not run
#   --no-build    uses the simulator as it was last built
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")" # The tool's manifest is here.

folders="Proposers Acceptors Membership Cuts Copies Erasing Slots"
percent_min=80
seeds=300 missed=0 build=true
while (($#)); do
    case $1 in
        --seeds) seeds=${2:?--seeds needs a number} && shift ;;
        --missed) missed=1 ;;
        --no-build) build=false ;;
        *) sed -n '2,9s/^# \?//p' coverage.sh >&2 && exit 2 ;;
    esac
    shift
done

simulator=$PWD/../tests/tools/CasPaxos.Simulation
work=$PWD/../artifacts/coverage
rm -rf "$work"
mkdir -p "$work"

# Runs a command, and shows its output only if it fails.
quietly() { "$@" >"$work/log" 2>&1 || { cat "$work/log" >&2 && exit 1; }; }

! $build || quietly ./build.sh "$simulator/CasPaxos.Simulation.csproj"
quietly dotnet tool restore

# AltCover instruments a copy, so the build stays as it is.
quietly dotnet altcover --inputDirectory "$simulator/bin/Release/net11.0" --outputDirectory "$work/bin" \
    --report "$work/report.xml" --assemblyFilter '?^CasPaxos\.Registers$' --linecover --save
status=0
dotnet "$work/bin/CasPaxos.Simulation.dll" --client --seeds "$seeds" || status=1
quietly dotnet altcover runner --collect --recorderDirectory "$work/bin" --lcovReport "$work/lcov.info"

awk -F '[:,]' -v folders="$folders" -v least=$percent_min -v missed=$missed '
    $1 == "SF" { file = $0; sub(/.*CasPaxos\.Registers\//, "", file); folder = file; sub(/\/.*/, "", folder) }
    $1 == "DA" { lines[folder]++; if ($3 > 0) ran[folder]++; else left = left " " $2 }
    $1 == "end_of_record" {
        if (missed && left != "" && index(" " folders " ", " " folder " ")) print file ":" left
        left = ""
    }
    END {
        count = split(folders, names, " ")
        for (i = 1; i <= count; i++) {
            name = names[i]
            percent = lines[name] ? 100 * ran[name] / lines[name] : 0
            note = percent < least ? "  below " least " %" : ""
            printf "%-11s %5.1f %%  %4d of %4d lines%s\n", name, percent, ran[name], lines[name], note
            failed = failed || percent < least
        }
        exit failed
    }' "$work/lcov.info" || status=1
exit $status
