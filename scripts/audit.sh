#!/usr/bin/env bash
# Fails if a package has a known vulnerability, and names these packages. Transitive packages are included. If there are
# no advisories, the script prints this in one line.
#
#   scripts/audit.sh [PROJECT]      default: every project of this checkout
#
# Exit status: 0 no vulnerability; 1 a vulnerable package, or a failed restore; 3 no advisories, so nothing was audited.
set -uo pipefail
folder=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

# The restore uses a folder of its own. Otherwise every later build of the project would repeat its warnings.
settings=(-p:NuGetAudit=true -p:NuGetAuditMode=all -p:NuGetAuditLevel=low -p:RestoreForce=true
    -p:TreatWarningsAsErrors=false -p:MSBuildProjectExtensionsPath=obj/audit/)
if [ $# -gt 0 ]; then
    settings+=("-p:Projects=$(realpath "$1")")
else
    # One project shows in seconds that there are no advisories. All projects would take a minute to show the same.
    first=$("$folder/audit.sh" "$folder/../src/CasPaxos/CasPaxos.csproj")
    [ $? -ne 3 ] || { echo "$first" && exit 3; }
fi

log=$(mktemp)
trap 'rm -f "$log"' EXIT

# The output must be in English, because this script parses it.
DOTNET_CLI_UI_LANGUAGE=en dotnet msbuild "$folder/audit.proj" -nologo -v:minimal "${settings[@]}" >"$log" 2>&1
status=$?

# Prints each warning once. NuGet repeats it for every project that has the package.
notes() { grep -oE "NU($1): [^[]*[^[ ]" "$log" | sort -u; }

vulnerable=$(notes '190[1-4]')
if [ -n "$vulnerable" ]; then
    echo "VULNERABLE PACKAGES:"
    echo "$vulnerable"
    exit 1
fi

unreachable=$(notes '1900|1905' | paste -sd ' ')
if [ -n "$unreachable" ]; then
    echo "Packages were not audited, because the advisories could not be read: $unreachable"
    exit 3
fi

if [ "$status" -ne 0 ]; then
    cat "$log"
    exit 1
fi

# A project without packages counts as audited even if there are no advisories. So this requires that all were audited.
audited=$(grep -o 'Audited projects: .*' "$log")
if ! grep -qE ': ([0-9]+) of \1\.' <<<"$audited"; then
    echo "Packages were not audited: no package source offers advisories."
    exit 3
fi

echo "$audited No known vulnerability."
