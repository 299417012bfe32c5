using System.Diagnostics;
using System.Text;
using CasPaxos.Registers;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;

namespace CasPaxos.Orleans.Tests;

/// <summary>Silos with three slots in Orleans' own ADO.NET grain storages, on three PostgreSQL servers.</summary>
[Trait("Category", "Slow")]
public sealed class StorageSlotClusterTests() : StorageSlotServers(0, 1, 2)
{
    private static readonly Guid[] Incarnations = [.. Enumerable.Range(0, 3).Select(_ => Guid.NewGuid())];

    private IRegisterClient Registers => Cluster.Client.GetRegisterClient();

    [Fact]
    [Trait("Category", "Timing")]
    public async Task Registers_work_and_go_on_when_a_server_is_killed_and_a_silo_even_starts_without_it()
    {
        StorageServer.Need();
        await UseAsync("before");
        await Registers.PutAsync(new RegisterKey("kept"), Bytes("1"));

        await Servers[0].KillAsync();
        await using var stalls = new MachineStalls();
        var slowest = TimeSpan.Zero;
        for (var i = 0; i < 10; i++)
        {
            var watch = Stopwatch.StartNew();
            await UseAsync($"without/{i}");
            slowest = watch.Elapsed > slowest ? watch.Elapsed : slowest;
        }

        var kept = await AppliedAsync(Registers.IncrementAsync(new RegisterKey("kept"), 1));
        await Cluster.StartAdditionalSiloAsync();
        await UseAsync("with another silo");
        await Servers[0].RestartAsync();
        await Eventually.HoldsAsync(async () =>
            (await ((GrainRegisterClient)Registers).StatusAsync()).Slots.All(slot => slot.Serves));
        await Servers[1].KillAsync();
        var later = await AppliedAsync(Registers.IncrementAsync(new RegisterKey("kept"), 1));

        Assert.Equal("2", Text(kept));
        Assert.Equal("3", Text(later));
        Timing.RequireBelow(slowest, TimeSpan.FromSeconds(5) + stalls.Excess, "The slowest round of operations");
    }

    protected override void Configure(ISiloBuilder silo, int number)
    {
        foreach (var (server, slot) in Servers.Select((server, slot) => (server, slot)))
        {
            silo.AddCasPaxosAdoNetSlot($"slot{slot}", options =>
            {
                options.Invariant = "Npgsql";
                options.ConnectionString = server.ConnectionString();
            });
        }

        silo.AddCasPaxos(options =>
        {
            for (var slot = 0; slot < Incarnations.Length; slot++)
            {
                options.Slots.Add(new CasPaxosSlotOptions
                {
                    GrainStorage = $"slot{slot}",
                    Incarnation = Incarnations[slot],
                });
            }

            options.Slot = number < Incarnations.Length ? number : null;
        });
    }

    /// <summary>Creates, reads, swaps, counts and deletes.</summary>
    private async Task UseAsync(string name)
    {
        var key = new RegisterKey(name);
        var created = await AppliedAsync(Registers.CreateAsync(key, Bytes("41")));
        var swapped = await AppliedAsync(Registers.CompareAndSwapAsync(key, created.ETag, Bytes("5")));
        var stale = await Registers.CompareAndSwapAsync(key, created.ETag, Bytes("x"));
        var counted = await AppliedAsync(Registers.IncrementAsync(key, 2));
        var read = await AppliedAsync(Registers.GetAsync(key));
        var deleted = await AppliedAsync(Registers.DeleteAsync(key));

        Assert.IsType<Outcome.Refused>(stale);
        Assert.Equal("5", Text(swapped));
        Assert.Equal("7", Text(counted));
        Assert.Equal(counted.ETag, read.ETag);
        Assert.False(deleted.Exists);
    }

    private static async Task<Snapshot> AppliedAsync(Task<Outcome> operation) =>
        Assert.IsType<Outcome.Applied>(await operation).Current;

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static string Text(Snapshot snapshot) => Encoding.UTF8.GetString(snapshot.Payload.Span);
}
