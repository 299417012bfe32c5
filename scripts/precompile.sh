#!/usr/bin/env bash
# Replaces the libraries of the built suites and programs with ReadyToRun copies. The suites start hundreds of silos and
# clients, and each would otherwise compile the same code again. The next build restores the original files.
#
#   scripts/precompile.sh [PROJECT...]         the folders of these projects; default: all that tests run
#   scripts/precompile.sh --output FOLDER...   the output folders of programs that a test has built
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
shopt -s nullglob

[ $# -gt 0 ] || set -- silo client samples/* tests/{unit,fault,integration}/* tests/tools/*.{Chaos,Simulation}
folders=()
[ "$1" != --output ] || { folders=("${@:2}") && set --; }
for project; do
    [ ! -d "$project/bin/Release/net11.0" ] || folders+=("$project/bin/Release/net11.0")
done
[ ${#folders[@]} -gt 0 ] || exit 0

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The compiler is a package. The SDK knows which version fits its runtime, but takes seconds to say so.
properties=obj/precompiled/sdk-$(dotnet --version).json
property() { sed -n "s/^ *\"$1\": \"\(.*\)\",\?$/\1/p" "$properties"; }
crossgen() {
    local package
    package=microsoft.netcore.app.crossgen2.$(property NETCoreSdkPortableRuntimeIdentifier)
    echo "$(property NuGetPackageRoot)/$package/$(property BundledNETCoreAppPackageVersion)/tools/crossgen2"
}

# Most libraries are the same in the next run. Copies that no run has used for two days are removed.
mkdir -p obj/precompiled
find obj/precompiled -type f -mtime +1 -delete
if [ ! -s "$properties" ] || [ ! -x "$(crossgen)" ]; then
    cat >"$work/compiler.csproj" <<'END'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework>
    <NuGetAudit>false</NuGetAudit>
  </PropertyGroup>
  <ItemGroup>
    <PackageDownload
      Include="microsoft.netcore.app.crossgen2.$(NETCoreSdkPortableRuntimeIdentifier)"
      Version="[$(BundledNETCoreAppPackageVersion)]" />
  </ItemGroup>
</Project>
END
    dotnet restore "$work" >/dev/null
    dotnet msbuild "$work" -getProperty:BundledNETCoreAppPackageVersion,NETCoreSdkPortableRuntimeIdentifier \
        -getProperty:NuGetPackageRoot,NetCoreRoot,MSBuildToolsPath >"$properties"
fi
version=$(property BundledNETCoreAppPackageVersion)
crossgen=$(crossgen)
shared=$(property NetCoreRoot)/shared
cache=obj/precompiled/$version
mkdir -p "$cache"
export version crossgen shared cache

# Never writes into the file that it replaces, which can be a hard link into NuGet's cache.
replace() { ln -fL "$1" "$2" 2>/dev/null || cp --remove-destination "$1" "$2"; }

# Takes a list of files with the same content. A file that cannot be compiled stays as it is.
compile() {
    local file compiled
    read -r file <"$1"
    compiled=$cache/$(basename "$1" .list)
    if [ ! -e "$compiled" ]; then
        "$crossgen" "$file" -O -o "$1.dll" -r "$(dirname "$file")/*.dll" \
            -r "$shared/Microsoft.NETCore.App/$version/*.dll" \
            -r "$shared/Microsoft.AspNetCore.App/$version/*.dll" >/dev/null 2>&1 || return 1
        cp "$1.dll" "$compiled.part" && mv "$compiled.part" "$compiled" || return 1
    fi
    touch "$compiled"
    while read -r file; do
        replace "$compiled" "$file"
    done <"$1"
}
export -f compile replace

# Mutants and examples need the C# compiler, and the SDK has a precompiled one. The tests of the dependency check
# keep theirs, which is the oldest that it accepts.
roslyn=$(property MSBuildToolsPath)/Roslyn/bincore
for folder in "${folders[@]}"; do
    if [[ $folder == tests/* && $folder != *.DependencyCheck.Tests/* && -e $folder/Microsoft.CodeAnalysis.CSharp.dll ]]
    then
        replace "$roslyn/Microsoft.CodeAnalysis.dll" "$folder/Microsoft.CodeAnalysis.dll"
        replace "$roslyn/Microsoft.CodeAnalysis.CSharp.dll" "$folder/Microsoft.CodeAnalysis.CSharp.dll"
    fi
done

# Libraries that only one or two processes load gain less than it costs to compile them.
find "${folders[@]}" -maxdepth 1 |
    grep -iE '/(CasPaxos|Orleans|Npgsql|Grpc|Google|Microsoft\.Extensions|System\.CommandLine)[^/]*\.dll$' |
    grep -vE '(Tests|Simulation|Redis|\.AI\.\w+|Orleans\.(DurableJobs|Journaling|Streaming|Transactions))\.dll$' |
    xargs -r cksum |
    while read -r sum size file; do
        echo "$file" >>"$work/$sum-$size-${file##*/}.list"
    done || true
for list in "$work"/*.list; do
    printf '%s\0' "$list"
done | xargs -0 -r -n 1 -P "$(nproc)" bash -c 'compile "$1"' compile
