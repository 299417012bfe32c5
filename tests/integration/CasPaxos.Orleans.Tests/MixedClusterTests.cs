using System.Text;
using CasPaxos.Checker;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Service;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Hosting;
using Orleans.Storage;

namespace CasPaxos.Orleans.Tests;

/// <summary>
/// Silos with two kinds of slots: 0 and 2 are PostgreSQL databases, and 1 is Orleans' ADO.NET grain storage on its own
/// server. The checker checks all operations of the clients.
/// </summary>
[Trait("Category", "Slow")]
public sealed class MixedClusterTests() : StorageSlotServers(1)
{
    private readonly Guid _incarnation = Guid.NewGuid();
    private readonly RecordedHistory _history = new();

    private GrainRegisterClient Client => (GrainRegisterClient)Cluster.Client.GetRegisterClient();

    [Fact]
    public async Task Registers_are_erased_and_outlive_the_loss_of_a_database_and_then_of_the_storage()
    {
        StorageServer.Need();
        await Eventually.HoldsAsync(async () => (await ServingAsync()).SequenceEqual([true, true, true]));
        await UseAsync("whole");

        // The two databases list the deleted registers, and all three slots erase them. Only the counter remains.
        await Eventually.HoldsAsync(async () => await RowsAsync(0) == 1 && await RowsAsync(2) == 1);
        var erased = new RegisterKey("whole/0/0");
        Assert.False((await AppliedAsync(Recorded("again").GetAsync(erased))).Exists);
        var again = await AppliedAsync(Recorded("again").CreateAsync(erased, Bytes("again")));
        Assert.InRange(again.ETag.Version, 5, 10); // Erased at version 4, or one higher if a retry was finalized.
        Assert.Equal(["counter"], (await Client.ListAsync("counter")).Registers.Select(register => register.Key.Text));

        await Servers[0].KillAsync();
        await UseAsync("without a database");
        await Eventually.HoldsAsync(async () => (await ServingAsync()).SequenceEqual([false, true, true]));
        var listing = await Record.ExceptionAsync(() => Client.ListAsync("counter"));
        await Servers[0].RestartAsync();
        await Eventually.HoldsAsync(async () => (await ServingAsync()).All(serves => serves));

        await Servers[1].KillAsync();
        await UseAsync("without the storage");
        await Cluster.AddSiloAsync();
        await Eventually.HoldsAsync(async () => (await ServingAsync()).SequenceEqual([true, false, true]));
        var listed = await Client.ListAsync("counter");
        await Servers[1].RestartAsync();
        await Eventually.HoldsAsync(async () => (await ServingAsync()).All(serves => serves));

        // The storage cannot list its registers, but a verification asks it for those of the others.
        var registers = Cluster.Silo.Get<SiloRegisters>().Client;
        await Eventually.HoldsAsync(async () => await new Verifier(registers, new Pace(registers.Time), repair: true)
            .RunAsync(new VerificationReport { Prefix = "counter" }, default)
            .SingleAsync() is [] or [{ Repaired: true }]
            && (await Inspection.TakeAsync(registers, new RegisterKey("counter"), default)).AllAgree);

        await Servers[2].KillAsync();
        await UseAsync("without the other database");

        // Only one database can list now, and a listing needs both. An incomplete listing must not look like a complete
        // one.
        Assert.Contains("Only 1 of the 2", listing?.Message, StringComparison.Ordinal);
        Assert.Contains("cannot list", listing?.Message, StringComparison.Ordinal);
        Assert.Equal(["counter"], listed.Registers.Select(register => register.Key.Text));
        var verdict = _history.Check();
        Assert.True(verdict is CheckResult.Linearizable, verdict.ToString());
    }

    protected override void Configure(ISiloBuilder silo, int number)
    {
        silo.AddCasPaxosAdoNetSlot("slot 1", options =>
        {
            options.Invariant = "Npgsql";
            options.ConnectionString = Servers[1].ConnectionString();
        });
        silo.AddCasPaxos(options =>
        {
            options.Slots.Add(new CasPaxosSlotOptions { ConnectionString = Servers[0].ConnectionString() });
            options.Slots.Add(new CasPaxosSlotOptions { GrainStorage = "slot 1", Incarnation = _incarnation });
            options.Slots.Add(new CasPaxosSlotOptions { ConnectionString = Servers[2].ConnectionString() });
            options.Slot = number < 3 ? number : null;
            options.TombstoneAge = TimeSpan.FromMilliseconds(1);
            options.EraseInterval = TimeSpan.FromMilliseconds(250);
        });
    }

    /// <summary>
    /// Two clients create, read, swap, count and delete at the same time, on their own registers and on a common one.
    /// </summary>
    private async Task UseAsync(string name)
    {
        await Task.WhenAll(Enumerable.Range(0, 2).Select(async worker =>
        {
            var client = Recorded($"{name}/{worker}");
            for (var i = 0; i < 5; i++)
            {
                var key = new RegisterKey($"{name}/{worker}/{i}");
                var created = await AppliedAsync(client.CreateAsync(key, Bytes("41")));
                var swapped = await AppliedAsync(client.CompareAndSwapAsync(key, created.ETag, Bytes("5")));
                var stale = await client.CompareAndSwapAsync(key, created.ETag, Bytes("x"));
                await AppliedAsync(client.IncrementAsync(key, 2));
                var read = await AppliedAsync(client.GetAsync(key));
                await AppliedAsync(client.DeleteAsync(key));
                await client.IncrementAsync(new RegisterKey("counter"), 1);

                Assert.IsType<Outcome.Refused>(stale);
                Assert.Equal("5", Text(swapped));
                Assert.Equal("7", Text(read));
            }
        }));
        await AppliedAsync(Recorded(name).GetAsync(new RegisterKey("counter")));
    }

    private IRegisterClient Recorded(string name) => _history.Of(Client, name);

    private async Task<IEnumerable<bool>> ServingAsync() =>
        (await Client.StatusAsync()).Slots.Select(slot => slot.Serves);

    /// <summary>Leaves out the records in which silos describe their grain classes, which stay.</summary>
    private async Task<long> RowsAsync(int slot)
    {
        await using var source = Npgsql.NpgsqlDataSource.Create(Servers[slot].ConnectionString());
        await using var command = source.CreateCommand(
            "SELECT count(*) FROM caspaxos.register WHERE position('/grain-'::bytea IN key) = 0");
        return (long)(await command.ExecuteScalarAsync())!;
    }

    private static async Task<Snapshot> AppliedAsync(Task<Outcome> operation)
    {
        var outcome = await operation;
        return outcome is Outcome.Applied applied ? applied.Current : throw new InvalidOperationException($"{outcome}");
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static string Text(Snapshot snapshot) => Encoding.UTF8.GetString(snapshot.Payload.Span);
}

/// <summary>One silo with a database and two grain storages, so most of its slots cannot list registers.</summary>
[Collection(StorageServer.Collection)]
[Trait("Category", "Slow")]
public sealed class MostlyStorageTests(StorageServer shared)
{
    [Fact]
    public async Task Registers_work_and_what_needs_a_listing_says_that_there_is_none()
    {
        StorageServer.Need();
        var database = await shared.NewDatabaseAsync();
        StorageSlotDouble[] storages = [new(), new()];
        Guid[] incarnations = [Guid.NewGuid(), Guid.NewGuid()];
        void Configure(ISiloBuilder silo)
        {
            for (var i = 0; i < storages.Length; i++)
            {
                var storage = storages[i];
                silo.Services.AddGrainStorage($"{i}", (_, _) => new StartedStorage(storage));
            }

            silo.AddCasPaxos(options =>
            {
                options.Slots.Add(new CasPaxosSlotOptions { GrainStorage = "0", Incarnation = incarnations[0] });
                options.Slots.Add(new CasPaxosSlotOptions { ConnectionString = database });
                options.Slots.Add(new CasPaxosSlotOptions { GrainStorage = "1", Incarnation = incarnations[1] });
                options.TombstoneAge = TimeSpan.FromMilliseconds(1);
                options.EraseInterval = TimeSpan.FromMilliseconds(50);
                options.StartTimeout = TimeSpan.FromSeconds(10);
            });
        }

        await using var cluster = await StorageSlotHost.DeployAsync(1, (silo, _) => Configure(silo));
        var client = (GrainRegisterClient)cluster.Client.GetRegisterClient();
        var key = new RegisterKey("a");
        Assert.IsType<Outcome.Applied>(await client.IncrementAsync(key, 1));
        storages[0].BeforeRead = static _ => throw new IOException("The wire is cut.");
        Assert.IsType<Outcome.Applied>(await client.IncrementAsync(key, 1));
        var status = await Eventually.ReachedAsync(() => client.StatusAsync(), seen => seen.HasQuorum);
        storages[0].BeforeRead = static _ => Task.CompletedTask;
        Assert.IsType<Outcome.Applied>(await client.DeleteAsync(key));
        var listing = await Record.ExceptionAsync(() => client.ListAsync(""));

        Assert.Equal([false, true, true], status.Slots.Select(slot => slot.Serves));
        Assert.Contains("leave-grain-storage.md", listing?.Message, StringComparison.Ordinal);
        Assert.Contains("cannot list", listing?.Message, StringComparison.Ordinal);
        Assert.False(cluster.Silo.Get<RegisterHost>().View.CanList);
    }

    /// <summary>Like most providers, it works only after its silo, or the init, has started it.</summary>
    private sealed class StartedStorage(StorageSlotDouble storage)
        : IGrainStorage, ILifecycleParticipant<ISiloLifecycle>
    {
        private bool _started;

        public void Participate(ISiloLifecycle observer) =>
            observer.Subscribe<StartedStorage>(ServiceLifecycleStage.ApplicationServices, _ =>
            {
                _started = true;
                return Task.CompletedTask;
            });

        public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            Started().ReadStateAsync(stateName, grainId, grainState);

        public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            Started().WriteStateAsync(stateName, grainId, grainState);

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            Started().ClearStateAsync(stateName, grainId, grainState);

        private StorageSlotDouble Started() =>
            _started ? storage : throw new InvalidOperationException("The storage is not started.");
    }
}
