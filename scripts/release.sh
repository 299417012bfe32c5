#!/usr/bin/env bash
# Records a commit as the latest release, so that the build and the tests keep its promises from now on.
#
#   scripts/release.sh COMMIT
#
# It ships the commit's API, saves its samples of stored data, and makes it the baseline of package validation and of
# the upgrade campaigns. Its reference assemblies, manual and chart replace those of the release before. It needs the
# repository's history, PostgreSQL, MariaDB and zip, and ./test.sh must have passed on the commit with --all, --release
# and --timing.
#   WORK   a folder that keeps the build between runs; default: a temporary one
#   BUILD  the command that builds a project in Release
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

whole=$(git rev-parse --verify "${1:?Usage: scripts/release.sh COMMIT}^{commit}")
commit=${whole:0:7}
previous=$(sed -nE 's#.*compatibility/released/([0-9a-f]{7})/.*#\1#p' Directory.Build.targets)
samples=tests/integration/CasPaxos.Migration.Tests/Samples
consumers=tests/integration/CasPaxos.Packages.Tests/Consumers
baseline=tests/tools/CasPaxos.Orleans.Chaos/Upgrades/baseline.txt
if [ "$commit" = "$previous" ] || [ -d "$samples/$commit" ]; then
    echo "$commit is already released, and its samples must never be replaced." >&2
    exit 2
fi

for mode in all release timing; do
    if [ "$(cat "artifacts/tests/$mode/passed" 2>/dev/null)" != "$whole" ]; then
        echo "./test.sh --$mode has not passed on $commit here. Check that commit out, and run it." >&2
        exit 2
    fi
done

run=$(mktemp -d)
trap 'rm -rf "$run"' EXIT
work=$(realpath -m "${WORK:-$run}/$commit")
mkdir -p "$work"
build=${BUILD:-dotnet build -c Release -v quiet -p:RunAnalyzers=false}

# Replaces a list of members with the lines of the standard input.
write_list() {
    (echo '#nullable enable' && sed '/^#/d; /^$/d' | LC_ALL=C sort -u) >"$work/list"
    mv "$work/list" "$1"
}

echo "== build $commit"
git archive "$commit" | tar -x -C "$work"
dotnet new sln --force --name Released --format sln --output "$work" >/dev/null
dotnet sln "$work/Released.sln" add --include-references false "$work"/{src/*,client,compatibility/*}/*.csproj \
    >/dev/null
$build "$work/Released.sln"

echo "== samples"
[ -d "$consumers/$commit" ] || mv "$consumers/$previous" "$consumers/$commit" # It reads the earlier samples too.
cp -rT "$consumers/$commit" "$work/consumer"
sed -i -E -e 's#<PackageReference Include="(CasPaxos[^"]*)"[^>]*>#<ProjectReference Include="../src/\1/\1.csproj" />#' \
    -e 's# Version="[^"]*"##' "$work/consumer/Consumer.csproj"
$build "$work/consumer"
port=$((20000 + RANDOM % 10000)) # If a port is taken, run again.
consumer() { dotnet "$work/consumer/bin/Release/net11.0/Consumer.dll" "$@" $port $((port + 1)) $((port + 2)); }
consumer write "$run/data"
cp -r "$run/data" "$run/copy"
consumer read "$run/copy" | diff "$consumers/$commit/output.txt" - # The release itself must pass the later test.
WORK=$work BUILD=$build "$samples/make.sh" "$commit"
tar czf "$samples/$commit/application.tar.gz" -C "$run/data" .

echo "== API"
charts=tests/integration/CasPaxos.Console.Tests/Samples
rm -rf compatibility/{manuals,released}/* compatibility/removed/*.xml "$charts"/chart-*.tgz
scripts/released-manual.sh "$commit"
git archive --format=tar.gz "$commit:deploy/helm" caspaxos >"$charts/chart-$commit.tgz"
scripts/released-api.sh "$commit" "$work"
for list in "$work"/src/*/PublicAPI.Unshipped.txt; do
    folder=src/$(basename "$(dirname "$list")")
    cat "$folder/PublicAPI.Shipped.txt" "$list" | write_list "$folder/PublicAPI.Shipped.txt"
    { grep -vxFf "$list" "$folder/PublicAPI.Unshipped.txt" || true; } | write_list "$folder/PublicAPI.Unshipped.txt"
done

sed -i "s#released/$previous/#released/$commit/#" Directory.Build.targets
protocol=$(sed -nE 's/.*const int Protocol = ([0-9]+);/\1/p' "$work/src/CasPaxos.Registers/Versions.cs")
echo "release $whole $protocol" >>"$baseline"

cat <<END
$commit is recorded. Before you commit:
- Add it to the table in docs/upgrade.md and to CHANGELOG.md, and raise CasPaxosRelease in Directory.Build.props.
- Run CasPaxos.Docs.Tests, which names each program of its manual whose result is not written down yet.
- Its application is $consumers/$commit. If the release has new features, write that folder before you run this script.
END
