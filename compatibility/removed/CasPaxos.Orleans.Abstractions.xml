<?xml version="1.0" encoding="utf-8"?>
<!-- https://learn.microsoft.com/dotnet/fundamentals/package-validation/diagnostic-ids -->
<Suppressions xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xmlns:xsd="http://www.w3.org/2001/XMLSchema">
  <Suppression>
    <DiagnosticId>CP0001</DiagnosticId>
    <Target>T:CasPaxos.Orleans.Storage.GrainStateJsonExtensions</Target>
    <Left>lib/net11.0/CasPaxos.Orleans.Abstractions.dll</Left>
    <Right>lib/net11.0/CasPaxos.Orleans.Abstractions.dll</Right>
    <IsBaselineSuppression>true</IsBaselineSuppression>
  </Suppression>
  <Suppression>
    <DiagnosticId>CP0002</DiagnosticId>
    <Target>M:CasPaxos.Orleans.SlotStatusInfo.#ctor(System.Int32,System.String,System.Nullable{System.Int64},System.String,System.Nullable{System.Int64},System.Collections.Generic.IReadOnlyList{CasPaxos.Orleans.AcceptorStatusInfo})</Target>
    <Left>lib/net11.0/CasPaxos.Orleans.Abstractions.dll</Left>
    <Right>lib/net11.0/CasPaxos.Orleans.Abstractions.dll</Right>
    <IsBaselineSuppression>true</IsBaselineSuppression>
  </Suppression>
  <Suppression>
    <DiagnosticId>CP0002</DiagnosticId>
    <Target>M:CasPaxos.Orleans.SlotStatusInfo.Deconstruct(System.Int32@,System.String@,System.Nullable{System.Int64}@,System.String@,System.Nullable{System.Int64}@,System.Collections.Generic.IReadOnlyList{CasPaxos.Orleans.AcceptorStatusInfo}@)</Target>
    <Left>lib/net11.0/CasPaxos.Orleans.Abstractions.dll</Left>
    <Right>lib/net11.0/CasPaxos.Orleans.Abstractions.dll</Right>
    <IsBaselineSuppression>true</IsBaselineSuppression>
  </Suppression>
</Suppressions>