<?xml version="1.0" encoding="utf-8"?>
<!-- https://learn.microsoft.com/dotnet/fundamentals/package-validation/diagnostic-ids -->
<Suppressions xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xmlns:xsd="http://www.w3.org/2001/XMLSchema">
  <Suppression>
    <DiagnosticId>CP0001</DiagnosticId>
    <Target>T:CasPaxos.Postgres.SlotIdentity</Target>
    <Left>lib/net11.0/CasPaxos.Postgres.dll</Left>
    <Right>lib/net11.0/CasPaxos.Postgres.dll</Right>
    <IsBaselineSuppression>true</IsBaselineSuppression>
  </Suppression>
  <Suppression>
    <DiagnosticId>CP0002</DiagnosticId>
    <Target>M:CasPaxos.Postgres.PostgresAcceptor.#ctor(System.String,CasPaxos.Postgres.SlotIdentity,CasPaxos.Postgres.PostgresAcceptorOptions)</Target>
    <Left>lib/net11.0/CasPaxos.Postgres.dll</Left>
    <Right>lib/net11.0/CasPaxos.Postgres.dll</Right>
    <IsBaselineSuppression>true</IsBaselineSuppression>
  </Suppression>
  <Suppression>
    <DiagnosticId>CP0002</DiagnosticId>
    <Target>M:CasPaxos.Postgres.PostgresAcceptor.get_Identity</Target>
    <Left>lib/net11.0/CasPaxos.Postgres.dll</Left>
    <Right>lib/net11.0/CasPaxos.Postgres.dll</Right>
    <IsBaselineSuppression>true</IsBaselineSuppression>
  </Suppression>
</Suppressions>