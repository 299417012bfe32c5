# shellcheck shell=bash
# The environment of the tests and the campaigns. Their scripts source this file.

# Many short-lived processes share the cores. They must not spend them on profiling, spinning and compiling twice.
export DOTNET_TieredPGO=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 DOTNET_TC_CallCountThreshold=400
export DOTNET_EnableWriteXorExecute=0 # It maps each page of compiled code twice, which costs a tenth of a start.
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1

# No test server has Kerberos. Npgsql would load its library all the same, which can print an error as a command ends.
export PGGSSENCMODE=disable

# The programs that tests build themselves get the precompiled libraries too.
export PRECOMPILE_APPLICATIONS=1
