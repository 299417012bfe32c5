#!/usr/bin/env bash
# Runs Windows programs under Wine, on .NET's runtime for win-x64. The first call installs that runtime from NuGet.
#
#   scripts/wine.sh                           only installs
#   scripts/wine.sh APP.dll [ARGUMENT...]     runs a portable assembly, for which it writes APP.exe
#   scripts/wine.sh --exe APP.dll...          only writes the .exe files
#   scripts/wine.sh PROGRAM [ARGUMENT...]     runs a Windows program, such as cmd
#
# CASPAXOS_WINE names the folder of the installation. Drive C: is its folder drive_c, and drive Z: is this machine.
# CASPAXOS_WINE_10=1 chooses Wine 10, which can serve TLS. It needs root, and has a second folder that ends in "-10".
# Libraries that scripts/precompile.sh has replaced run only on Linux.
set -euo pipefail

export WINEPREFIX=${CASPAXOS_WINE:-$HOME/.local/share/caspaxos-wine} WINEDEBUG=${WINEDEBUG:--all} LC_ALL=C.UTF-8
wine=(/usr/lib/wine/wine64)
if [ -n "${CASPAXOS_WINE_10:-}" ]; then
    # It needs the libraries of Debian 13, so its processes see the /usr of that system.
    WINEPREFIX+=-10
    # shellcheck disable=SC2016 # The inner shell expands these.
    wine=(unshare --mount sh -c 'mount --bind "$0" /usr && exec "$@"' "$WINEPREFIX/debian/usr" "${wine[0]}")
fi
runtime=$WINEPREFIX/drive_c/dotnet

# Wine gets no display, devices, printers or menu entries, and starts no debugger.
unset DISPLAY WAYLAND_DISPLAY
export WINEDLLOVERRIDES=mshtml,winebus.sys,winedbg.exe,winemenubuilder.exe,wineusb.sys=
export DBUS_SYSTEM_BUS_ADDRESS=unix:path=$WINEPREFIX/none CUPS_SERVER=$WINEPREFIX/none

install_wine_10() {
    local log=$WINEPREFIX/debootstrap.log
    mkdir -p "$WINEPREFIX"
    rm -rf --one-file-system "$WINEPREFIX/debian" # debootstrap refuses what a killed installation has left.

    # In a namespace of its own, a killed installation leaves nothing mounted.
    unshare --mount debootstrap --variant=minbase --include=wine,wine64,libgnutls30t64 trixie "$WINEPREFIX/debian" \
        >"$log" 2>&1 || { echo "Wine 10 was not installed: $(tail -n 1 "$log") See $log." && exit 1; }
    touch "$WINEPREFIX/debian/installed"
}

install_runtime() {
    local work version name
    work=$(mktemp -d)
    cat >"$work/runtime.csproj" <<'END'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework>
    <NuGetAudit>false</NuGetAudit>
  </PropertyGroup>
  <ItemGroup>
    <PackageDownload
      Include="Microsoft.NETCore.App.Runtime.win-x64;Microsoft.AspNetCore.App.Runtime.win-x64;
               Microsoft.NETCore.App.Host.win-x64"
      Version="[$(BundledNETCoreAppPackageVersion)]" />
  </ItemGroup>
</Project>
END
    dotnet restore "$work" --packages "$work" -v quiet
    version=$(ls "$work/microsoft.netcore.app.host.win-x64")
    WINEDLLOVERRIDES=mscoree,$WINEDLLOVERRIDES "${wine[@]}" wineboot --init >/dev/null 2>&1 # Without Wine's own .NET.
    "${wine[@]}" winecfg -v win10 >/dev/null 2>&1
    for name in Microsoft.NETCore.App Microsoft.AspNetCore.App; do
        find "$work/${name,,}.runtime.win-x64/$version/runtimes" -type f \
            -exec install -D -t "$runtime/shared/$name/$version" {} +
    done
    install -D -t "$runtime/host/fxr/$version" "$runtime/shared/Microsoft.NETCore.App/$version/hostfxr.dll"
    cp "$work/microsoft.netcore.app.host.win-x64/$version/runtimes/win-x64/native/apphost.exe" "$runtime"
    rm -rf "$work"
}

# Like the SDK, writes the name of the assembly over the placeholder in a copy of the host.
write_exe() {
    local exe=${1%.dll}.exe placeholder=c3ab8ff13720e8ad9047dd39466b3c8974e592c2fa383d4a3960714caef0c4f2 offset
    offset=$(LC_ALL=C grep -obUa $placeholder "$runtime/apphost.exe")
    cp "$runtime/apphost.exe" "$exe.$$"
    printf '%s\0' "$(basename "$1")" | dd "of=$exe.$$" bs=1 "seek=${offset%%:*}" conv=notrunc status=none
    mv "$exe.$$" "$exe"
}

if [ -n "${CASPAXOS_WINE_10:-}" ]; then
    [ -e "$WINEPREFIX/debian/installed" ] || install_wine_10 </dev/null >&2
elif [ ! -x "${wine[0]}" ]; then
    echo "Wine is missing. On Debian, this installs it: apt-get install wine wine64" >&2
    exit 1
fi
if [ ! -e "$runtime/apphost.exe" ] || ! compgen -G "$runtime/shared/Microsoft.AspNetCore.App/11.*" >/dev/null; then
    mkdir -p "$WINEPREFIX"
    install_runtime </dev/null >&2
fi

case ${1:-} in
    '') exit ;;
    --exe)
        for assembly in "${@:2}"; do
            write_exe "$assembly"
        done
        exit
        ;;
    *.dll) write_exe "$1" && set -- "${1%.dll}.exe" "${@:2}" ;;
esac

# Under Wine 8, the runtime needs a limit for the addresses that it reserves, and is stable only with few collections.
export DOTNET_GCHeapHardLimit=200000000 DOTNET_GCgen0size=30000000 DOTNET_gcServer=0 DOTNET_gcConcurrent=0
export DOTNET_EnableWriteXorExecute=0 DOTNET_ROOT_X64='C:\dotnet'

# Linux puts the heap of a process at a random address. About one in 2,000 covers a page that Wine needs, and that
# process then ends without a word. Some containers forbid fixed addresses.
! setarch --addr-no-randomize true 2>/dev/null || wine=(setarch --addr-no-randomize "${wine[@]}")
exec "${wine[@]}" "$@"
