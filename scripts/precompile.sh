#!/usr/bin/env bash
# Replaces the libraries of the built suites and programs with ReadyToRun copies. The suites start hundreds of silos and
# clients, and each would otherwise compile the same code again. The next build restores the original files.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The compiler is a package. The SDK knows which version fits its runtime.
cat >"$work/compiler.csproj" <<'END'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <TargetFramework>net10.0</TargetFramework>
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
properties=$(dotnet msbuild "$work" \
    -getProperty:BundledNETCoreAppPackageVersion,NuGetPackageRoot,NETCoreSdkPortableRuntimeIdentifier,NetCoreRoot)
property() { sed -n "s/^ *\"$1\": \"\(.*\)\",\?$/\1/p" <<<"$properties"; }
version=$(property BundledNETCoreAppPackageVersion)
package=$(property NuGetPackageRoot)/microsoft.netcore.app.crossgen2.$(property NETCoreSdkPortableRuntimeIdentifier)
shared=$(property NetCoreRoot)/shared

# Most libraries are the same in the next run. Copies that no run has used for two days are removed.
cache=obj/precompiled/$version
mkdir -p "$cache"
find obj/precompiled -type f -mtime +1 -delete
export version package shared cache

# Takes a list of files with the same content. A file that cannot be compiled stays as it is.
compile() {
    local file compiled
    read -r file <"$1"
    compiled=$cache/$(basename "$1" .list)
    if [ ! -e "$compiled" ]; then
        "$package/$version/tools/crossgen2" "$file" -O -o "$1.dll" -r "$(dirname "$file")/*.dll" \
            -r "$shared/Microsoft.NETCore.App/$version/*.dll" \
            -r "$shared/Microsoft.AspNetCore.App/$version/*.dll" >/dev/null 2>&1 || return 1
        cp "$1.dll" "$compiled.part" && mv "$compiled.part" "$compiled" || return 1
    fi
    touch "$compiled"
    while read -r file; do
        cp --remove-destination "$compiled" "$file"
    done <"$1"
}
export -f compile

# Libraries that only one or two processes load gain less than it costs to compile them.
find {silo,client,samples/*,tests/{fault,integration}/*,tests/tools/*.Chaos}/bin/Release/net10.0 -maxdepth 1 |
    grep -iE '/(CasPaxos|Orleans|Npgsql|Grpc|Google|Microsoft\.(Data|Extensions)|System\.CommandLine)[^/]*\.dll$' |
    grep -vE '(Tests|Redis|\.AI\.\w+|Orleans\.(DurableJobs|Journaling|Streaming|Transactions))\.dll$' | xargs cksum |
    while read -r sum size file; do
        echo "$file" >>"$work/$sum-$size-${file##*/}.list"
    done
# shellcheck disable=SC2016 # The inner shell expands the argument.
printf '%s\0' "$work"/*.list | xargs -0 -n 1 -P "$(nproc)" bash -c 'compile "$1"' compile
