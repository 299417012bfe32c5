#!/usr/bin/env bash
# Restores and builds a project or solution with a compiler server of its own, and ends this server afterwards.
#
#   scripts/build.sh PROJECT [OPTION...]      the options are those of dotnet build
#
# Some build machines switch the server off, so that no process outlives a build. Then each project starts the compiler
# and the analyzers again, and the build takes several times as long.
set -euo pipefail
folder=$(dirname "${BASH_SOURCE[0]}")

"$folder/restore.sh" "$1"

server=caspaxos-compiler-$$
compiler=$(dotnet msbuild "$folder/audit.proj" -getProperty:MSBuildToolsPath)/Roslyn/bincore/VBCSCompiler.dll
trap 'dotnet "$compiler" "-pipename:$server" -shutdown >/dev/null || true' EXIT

# With a young generation of 256 MiB, the compiler seldom collects garbage.
export DOTNET_gcServer=0 DOTNET_gcConcurrent=0 DOTNET_GCgen0size=10000000

# Nine tenths of the output are the same libraries again. MSBuild copies a file if it cannot link it.
dotnet build "$1" -c Release --no-restore -p:UseSharedCompilation=true "-p:SharedCompilationId=$server" \
    -p:CreateHardLinksForCopyLocalIfPossible=true "${@:2}"
