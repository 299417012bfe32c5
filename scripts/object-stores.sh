#!/usr/bin/env bash
# Installs the servers for the tests of backups in obj/servers: SeaweedFS for S3, and Azurite for Azure Blob Storage.
# Debian has neither, so this needs micromamba and npm.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 1

servers=$PWD/obj/servers
mkdir -p "$servers/azurite"
status=0

if [ ! -x "$servers/seaweedfs/bin/weed" ] &&
    ! micromamba create -y -q -p "$servers/seaweedfs" -c conda-forge seaweedfs >"$servers/seaweedfs.log" 2>&1; then
    echo "SeaweedFS could not be installed with micromamba. See $servers/seaweedfs.log."
    status=1
fi

if [ ! -x "$servers/azurite/node_modules/.bin/azurite-blob" ] &&
    ! (cd "$servers/azurite" && echo '{}' >package.json && npm install --no-audit --no-fund azurite) \
        >"$servers/azurite.log" 2>&1; then
    echo "Azurite could not be installed with npm. See $servers/azurite.log."
    status=1
fi
exit $status
