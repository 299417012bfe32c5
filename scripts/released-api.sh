#!/usr/bin/env bash
# Writes the API of a released commit to compatibility/released/COMMIT: for each library a small package that has only
# its reference assembly. Package validation compares today's libraries with these.
#
#   scripts/released-api.sh COMMIT [CHECKOUT]
#
# CHECKOUT is a checkout of that commit that is already built in Release. Without it, the script builds the commit.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
commit=$(git -C "$root" rev-parse --short=7 "${1:?Usage: scripts/released-api.sh COMMIT [CHECKOUT]}^{commit}")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

checkout=${2:-$work/checkout}
if [ $# -lt 2 ]; then
    mkdir "$checkout"
    git -C "$root" archive "$commit" | tar -x -C "$checkout" --exclude=global.json
    for project in "$checkout"/src/*/; do
        dotnet build "$project" -c Release -p:RunAnalyzers=false -p:TreatWarningsAsErrors=false -v quiet
    done
fi

# Package validation compares only libraries for the same .NET. So the folder has the name of today's.
target=$root/compatibility/released/$commit
mkdir -p "$target"
for project in "$checkout"/src/*/; do
    name=$(basename "$project")
    mkdir -p "$work/$name/lib/net11.0"
    cp "$project"/obj/Release/net*/ref/"$name.dll" "$work/$name/lib/net11.0"
done

dotnet run --file "$root/scripts/hide-generated-types.cs" -- "$work"/*/lib/net11.0/*.dll

for project in "$checkout"/src/*/; do
    name=$(basename "$project")
    cat >"$work/$name/$name.nuspec" <<END
<package xmlns="http://schemas.microsoft.com/packaging/2013/05/nuspec.xsd">
  <metadata>
    <id>$name</id>
    <version>0.1.0</version>
    <authors>The CasPaxos.Orleans authors</authors>
    <description>The API of $name at commit $commit, without code.</description>
  </metadata>
</package>
END
    rm -f "$target/$name.nupkg"
    (cd "$work/$name" && zip -q -9 -X -D -r "$target/$name.nupkg" .)
done
