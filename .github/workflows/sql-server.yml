name: SQL Server

on:
  schedule:
    - cron: "47 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

# The server lives only in this job, and listens only on the runner's loopback interface.
jobs:
  replica:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    services:
      sql-server:
        image: mcr.microsoft.com/mssql/server:2022-latest
        env:
          ACCEPT_EULA: "Y"
          MSSQL_SA_PASSWORD: Only-for-this-job-1
        ports:
          - 127.0.0.1:1433:1433
        options: >-
          --health-cmd "/opt/mssql-tools18/bin/sqlcmd -C -U sa -P Only-for-this-job-1 -Q 'SELECT 1'"
          --health-interval 5s --health-retries 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 11.0.x
      - run: dotnet test tests/integration/CasPaxos.AdoNet.Tests -c Release --filter "FullyQualifiedName~SqlServer"
        env:
          CASPAXOS_SQL_SERVER: Server=127.0.0.1;User ID=sa;Password=Only-for-this-job-1;TrustServerCertificate=true
