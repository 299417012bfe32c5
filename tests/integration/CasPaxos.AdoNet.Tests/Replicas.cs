using CasPaxos.Orleans.Direct;
using CasPaxos.Postgres;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;

namespace CasPaxos.AdoNet.Tests;

/// <summary>Initialises and opens clusters in databases. Each opening stands for another process.</summary>
internal static class Replicas
{
    /// <summary>A busy machine must not look like a server that is down.</summary>
    public static PostgresAcceptorOptions Limits { get; } = new()
    {
        ConnectTimeout = TimeSpan.FromSeconds(60),
        StatementTimeout = TimeSpan.FromSeconds(60),
    };

    public static ISlotStore[] StoresOf(params string[] databases) => StoresOf(Limits, databases);

    public static ISlotStore[] StoresOf(PostgresAcceptorOptions limits, params string[] databases) =>
        [.. databases.Select((text, slot) => OldestDrivers.Use(text, own => DatabaseStores.Of(own, slot, limits)))];

    public static async Task<Configuration> InitializeAsync(params string[] databases) =>
        (await ClusterSlots.InitializeAsync(
            StoresOf(databases), new(null, null, Resume: false, AllowSharedServer: true), default)).Configuration;

    public static async Task<OpenedCluster> OpenAsync(this TestScope scope, params ISlotStore[] stores) =>
        scope.AddClient(await ClusterSlots.OpenAsync(stores, DatabaseStores.Find, allowSharedServer: true, default));

    public static Task<OpenedCluster> OpenAsync(this TestScope scope, params string[] databases) =>
        scope.OpenAsync(StoresOf(databases));

    public static AdoNetAcceptor AcceptorOf(this OpenedCluster cluster, int slot = 0) =>
        (AdoNetAcceptor)cluster.Slots[slot].Acceptor;

    /// <summary>Returns why a call fails.</summary>
    public static async Task<string> RefusalOfAsync(Task call) =>
        (await Assert.ThrowsAsync<AcceptorUnavailableException>(() => call)).Message;
}
