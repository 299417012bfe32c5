using System.Transactions;
using CasPaxos.Acceptors;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Testing;
using CasPaxos.Testing.Acceptors;
using Npgsql;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Orleans.Tests;

/// <summary>No command of a replica joins the <see cref="TransactionScope"/> of a caller (T-O9).</summary>
[Collection(StorageServer.Collection)]
public sealed class AmbientTransactionTests(StorageServer shared)
{
    [Fact]
    public async Task A_grain_that_rolls_back_its_scope_undoes_no_acknowledged_write()
    {
        StorageServer.Need();
        var databases = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => shared.NewStorageDatabaseAsync()));
        var slots = StorageSlotHost.Options("0", "1", "2").Slots;
        await using var cluster = await StorageSlotHost.DeployAsync(1, (silo, _) =>
        {
            foreach (var (slot, database) in slots.Zip(databases))
            {
                silo.AddCasPaxosAdoNetSlot(
                    slot.GrainStorage!, ado => (ado.Invariant, ado.ConnectionString) = ("Npgsql", database));
            }

            silo.AddCasPaxosGrainStorageAsDefault().AddCasPaxos(options =>
            {
                (options.AllowSharedServer, options.AcceptorTimeout) = (true, StorageSlotHost.Patience);
                slots.ToList().ForEach(options.Slots.Add);
            });
        });
        var notes = Enumerable.Range(0, 20).Select(key => cluster.Client.GetGrain<INoteGrain>(key)).ToList();

        foreach (var group in notes.Chunk(5))
        {
            await Task.WhenAll(group.Select(note => note.ExistsAsync()));
            await Task.WhenAll(group[1..].Select(note => note.WriteAsync()).Prepend(group[0].WriteAndRollBackAsync()));
        }

        Assert.All(await Task.WhenAll(notes.Select(note => note.ExistsAsync())), Assert.True);
    }

    [Theory]
    [InlineData(TransactionScopeAsyncFlowOption.Enabled)]
    [InlineData(TransactionScopeAsyncFlowOption.Suppress)]
    public async Task A_replica_in_grain_storage_keeps_what_it_accepted_inside_a_scope(
        TransactionScopeAsyncFlowOption flow)
    {
        StorageServer.Need();
        var database = await shared.NewStorageDatabaseAsync();
        using var host = StorageSlotHost.Build(silo => silo.AddCasPaxosAdoNetSlot(
            StorageSlotHost.Name, options => (options.Invariant, options.ConnectionString) = ("Npgsql", database)));
        var options = StorageSlotHost.Options(StorageSlotHost.Name);
        await StorageSlotHost.InitializeAsync(host.Services, options);
        var acceptor = await StorageSlotHost.OpenAcceptorAsync(host.Services, options);
        await acceptor.ReadAsync("admitted");

        var accepted = await RollBackAsync(flow, () => acceptor.AcceptAsync("key", B(1), "kept"));

        Assert.IsType<AcceptorReply.Accepted>(accepted);
        Assert.Equal(B(1), Assert.IsType<AcceptorReply.Report>(await acceptor.ReadAsync("key")).AcceptedBallot);
    }

    [Theory]
    [InlineData(TransactionScopeAsyncFlowOption.Enabled)]
    [InlineData(TransactionScopeAsyncFlowOption.Suppress)]
    public async Task Connections_of_an_applications_data_source_do_not_enlist(TransactionScopeAsyncFlowOption flow)
    {
        StorageServer.Need();
        var database = await shared.NewDatabaseAsync();
        await PostgresCluster.InitializeAsync([database]);
        await using var source = NpgsqlDataSource.Create(database);
        await (await source.OpenConnectionAsync()).DisposeAsync(); // An idle connection opens on the caller's thread.
        var key = new RegisterKey("key");

        await using var cluster = await RollBackAsync(flow, async () =>
        {
            var opened = await PostgresCluster.OpenAsync([source], PatientOptions.Acceptors);
            Assert.IsType<Outcome.Applied>(await ClientOf(opened).PutAsync(key, "kept"u8.ToArray()));
            return opened;
        });

        await using var other = await PostgresCluster.OpenAsync([database], PatientOptions.Acceptors);
        Assert.True(Assert.IsType<Outcome.Applied>(await ClientOf(other).GetAsync(key)).Current.Exists);
    }

    private static RegisterClient ClientOf(PostgresCluster cluster) =>
        new(cluster.Configuration, cluster.Acceptors, options: PatientOptions.Client);

    /// <summary>Blocks a thread of its own, because a scope without flow must end on its first thread.</summary>
    private static Task<T> RollBackAsync<T>(TransactionScopeAsyncFlowOption flow, Func<Task<T>> work) =>
        Task.Factory.StartNew(
            () =>
            {
                using var scope = NoteGrain.BeginScope(flow);
                return work().GetAwaiter().GetResult();
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default);
}

public interface INoteGrain : IGrainWithIntegerKey
{
    Task WriteAsync();

    Task WriteAndRollBackAsync();

    Task<bool> ExistsAsync();
}

public sealed class NoteGrain([PersistentState("note")] IPersistentState<List<string>> note) : Grain, INoteGrain
{
    private static readonly TransactionOptions ReadCommitted = new() { IsolationLevel = IsolationLevel.ReadCommitted };

    public static TransactionScope BeginScope(TransactionScopeAsyncFlowOption flow) =>
        new(TransactionScopeOption.Required, ReadCommitted, flow);

    public Task WriteAsync() => note.WriteStateAsync();

    public async Task WriteAndRollBackAsync()
    {
        using var scope = BeginScope(TransactionScopeAsyncFlowOption.Enabled);
        await note.WriteStateAsync();
    }

    public async Task<bool> ExistsAsync()
    {
        await note.ReadStateAsync();
        return note.RecordExists;
    }
}
