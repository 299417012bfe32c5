using System.Collections.Concurrent;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Console.Tests;

/// <summary>A silo with a class of transactional grains for each format. A test can hold their messages.</summary>
public sealed class PurseSilo : IAsyncLifetime
{
    private static readonly TimeSpan Ample = TimeSpan.FromMinutes(3);

    private readonly TestScope _scope = new();
    private readonly ConcurrentDictionary<(string Method, GrainId Target), Held> _holds = [];
    private TestSilo _silo = null!;

    public IServiceProvider Services => _silo.Services;

    public CasPaxosAdmin Admin => Services.GetRequiredService<CasPaxosAdmin>();

    /// <summary>The destination of a continuous backup; null for none.</summary>
    public string? Place { get; init; }

    /// <summary>True while the application's own serializer cannot read, as if it could not get its keys.</summary>
    public bool LacksKeys { get; set; }

    public async ValueTask InitializeAsync() => _silo = await _scope.StartSiloAsync(silo =>
    {
        silo.UseTransactions()
            .Configure<SiloMessagingOptions>(static options => options.ResponseTimeout = Ample)
            .Configure<TransactionalStateOptions>(static options =>
                options.LockTimeout = options.LockAcquireTimeout = options.PrepareTimeout = Ample)
            .AddCasPaxosGrainStorage("binary", static options =>
                (options.KeyPrefix, options.Serializer) = ("binary", StateSerializer.Binary))
            .AddCasPaxosGrainStorage("system").AddCasPaxosGrainStorage("own")
            .AddMemoryGrainStorage("memory")
            .AddCasPaxosStateUpgrade<OldPurse, Purse>(static old => new() { Numbers = [old.Number] })
            .AddCasPaxosView<PurseDb>("purses", version: 1, static map => map
                .State<JsonPurseGrain, Purse, PurseRow>("purse", static (id, purse) => [RowOf(id, "", purse)])
                .State<BinaryPurseGrain, TransactionalStateRecord<Purse>, PurseRow>(
                    "purse", static (id, record) => [RowOf(id, "record of ", record.CommittedState)]))
            .AddOutgoingGrainCallFilter(async call =>
            {
                await (_holds.GetValueOrDefault((call.MethodName, call.TargetId))?.PassAsync() ?? Task.CompletedTask);
                await call.Invoke();
            });
        if (Place is not null)
        {
            silo.Configure<CasPaxosOptions>(options =>
                (options.ContinuousBackup, options.ContinuousBackupInterval, options.BackupInterval) =
                (Place, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1)));
        }

        silo.Services.AddOptions<CasPaxosGrainStorageOptions>("own").Configure<Serializer>(
            (options, binary) => options.GrainStorageSerializer = new Reversing(binary, this));
        silo.Services.AddOptions<CasPaxosGrainStorageOptions>("system").Configure<IServiceProvider>(
            static (options, services) => options.GrainStorageSerializer =
                ActivatorUtilities.CreateInstance<SystemTextJsonGrainStorageSerializer>(services));
    });

    public ValueTask DisposeAsync() => _scope.DisposeAsync();

    public IPurseGrain NewPurse(Type grain, int keyLength = 0) => Services.GetRequiredService<IGrainFactory>()
        .GetGrain<IPurseGrain>($"{Guid.NewGuid():N}{new string('k', keyLength)}", grain.FullName);

    /// <summary>Holds these messages to a grain until the result is disposed.</summary>
    public Held Hold(string method, IPurseGrain target) => _holds[(method, target.GetGrainId())] = new();

    /// <summary>Books a number in some purses. The first one coordinates.</summary>
    public Task TransferAsync(int number, IPurseGrain[] purses, string note = "") => Services
        .GetRequiredService<ITransactionClient>().RunTransaction(TransactionOption.Create, async () =>
        {
            foreach (var purse in purses)
            {
                await purse.BookAsync(number, note);
            }
        });

    public async Task<BackupSource> BackUpAsync() => new((await Admin.BackupAsync(
        _scope.PathOf($"{Guid.NewGuid():N}.jsonl"), new BackupRequest { RequireOneMoment = true })).Path);

    public Task<UndoResult> UndoAsync(BackupSource backup, IPurseGrain purse, bool acceptLoss = false) =>
        Admin.UndoAsync(
            backup, new() { Grain = purse.GetGrainId(), SaveTo = _scope.PathOf(), AcceptLoss = acceptLoss });

    public Task<UndoResult> UndoTypeAsync(BackupSource backup, IPurseGrain any) =>
        Admin.UndoAsync(backup, new() { GrainType = any.GetGrainId().Type, SaveTo = _scope.PathOf() });

    private static PurseRow RowOf(GrainId grain, string kind, Purse purse) =>
        new($"{grain.Key}", kind + string.Join(' ', purse.Numbers));

    public sealed class Held : IDisposable
    {
        private readonly TaskCompletionSource _reached = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task ReachedAsync() => _reached.Task.WaitAsync(Ample);

        public Task PassAsync()
        {
            _reached.TrySetResult();
            return _opened.Task;
        }

        public void Dispose() => _opened.TrySetResult();
    }

    /// <summary>No command can read what it writes.</summary>
    private sealed class Reversing(Serializer binary, PurseSilo silo) : IGrainStorageSerializer
    {
        public BinaryData Serialize<T>(T? input) => new(Enumerable.Reverse(binary.SerializeToArray(input)).ToArray());

        public T? Deserialize<T>(BinaryData input) => silo.LacksKeys
            ? throw new IOException("The service of the keys is down.")
            : binary.Deserialize<T>(Enumerable.Reverse(input.ToArray()).ToArray());
    }
}

public sealed record PurseRow(string Id, string Numbers);

public sealed class PurseDb(DbContextOptions<PurseDb> options) : DbContext(options)
{
    public DbSet<PurseRow> Purses => Set<PurseRow>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddCasPaxos(typeof(PurseRow));
}

[GenerateSerializer]
public sealed class OldPurse
{
    [Id(0)]
    public int Number { get; set; }
}

[GenerateSerializer]
[StateVersion(2)]
public sealed class Purse
{
    [Id(0)]
    public List<int> Numbers { get; set; } = [];

    [Id(1)]
    public string Note { get; set; } = "";
}

public interface IPurseGrain : IGrainWithStringKey
{
    [Transaction(TransactionOption.Join)]
    Task BookAsync(int number, string note);

    [Transaction(TransactionOption.Create)]
    Task<List<int>> ReadAsync();
}

public abstract class PurseGrain(ITransactionalState<Purse> purse) : Grain, IPurseGrain
{
    public Task BookAsync(int number, string note) =>
        purse.PerformUpdate(state => { (state.Numbers, state.Note) = ([.. state.Numbers, number], note); });

    public Task<List<int>> ReadAsync() => purse.PerformRead(static state => state.Numbers.ToList());
}

[Reentrant]
public sealed class JsonPurseGrain([TransactionalState("purse")] ITransactionalState<Purse> purse) : PurseGrain(purse);

[Reentrant]
public sealed class BinaryPurseGrain([TransactionalState("purse", "binary")] ITransactionalState<Purse> purse)
    : PurseGrain(purse);

[Reentrant]
public sealed class SystemPurseGrain([TransactionalState("purse", "system")] ITransactionalState<Purse> purse)
    : PurseGrain(purse);

[Reentrant]
public sealed class OwnPurseGrain([TransactionalState("purse", "own")] ITransactionalState<Purse> purse)
    : PurseGrain(purse);

[Reentrant]
public sealed class MemoryPurseGrain([TransactionalState("purse", "memory")] ITransactionalState<Purse> purse)
    : PurseGrain(purse);
