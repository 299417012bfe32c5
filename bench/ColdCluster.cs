using CasPaxos.Acceptors;
using CasPaxos.Records;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Bench;

/// <summary>
/// The stores of a cluster in this process, with many states of 1 KiB. The states are numbered in the order of their
/// creation, which is unrelated to the order of their keys.
/// </summary>
internal sealed class ColdCluster : IAsyncDisposable
{
    public const int ValueBytes = 1024;

    private const int RowsAtOnce = 100_000;

    private static readonly ProposerId Proposer = new(Guid.NewGuid());

    private readonly SqliteAcceptor[] _acceptors;

    private ColdCluster(Configuration configuration, SqliteAcceptor[] acceptors, Store[] stores) =>
        (_acceptors, Stores, Client) = (acceptors, stores, new RegisterClient(configuration, acceptors));

    public Store[] Stores { get; }

    public RegisterClient Client { get; }

    public long FileBytes => Stores.Sum(static store => new FileInfo(store.Path).Length) / Stores.Length;

    public static string[] FoldersIn(string parent, int replicas) =>
        [.. Enumerable.Range(0, replicas).Select(slot => Path.Combine(parent, $"replica-{slot}"))];

    public static RegisterKey KeyOf(int number) => new($"state/{unchecked((uint)number * 2654435761):x8}");

    /// <summary>Writes the rows straight into the tables, which is many times faster than to propose them.</summary>
    public static async Task FillAsync(string[] folders, int states)
    {
        await ClusterSlots.InitializeAsync(
            [.. folders.Select(static (folder, slot) => new SqliteSlotStore(OptionsIn(folder), slot))],
            new ClusterInit(null, null, Resume: false, AllowSharedServer: true),
            default);
        await using var cluster = await OpenAsync(folders);
        await cluster.WriteAsync(Enumerable.Range(0, states), static key => RowOf(key, new Ballot(2, Proposer)));
    }

    public static async Task<ColdCluster> OpenAsync(string[] folders)
    {
        var configuration = await SharedStore.UseAsync(
            OptionsIn(folders[0]), static store => Task.FromResult(store.Identity.Configuration!));
        var servers = new SlotServers(sharingAllowed: true);
        SqliteAcceptor[] acceptors =
            [.. folders.Select((folder, slot) => new SqliteAcceptor(OptionsIn(folder), configuration, slot, servers))];
        var stores = await Task.WhenAll(acceptors.Select(static one => one.RunAsync(Task.FromResult, default)));
        return new ColdCluster(configuration, acceptors, stores);
    }

    /// <summary>Leaves the tables as an expiry and its garbage collection do.</summary>
    public Task EraseAsync(IEnumerable<int> numbers) => WriteAsync(numbers, static _ => null);

    /// <summary>Changes states by accepts, so that a snapshot saves their old rows.</summary>
    public async Task ChangeAsync(IEnumerable<int> numbers)
    {
        foreach (var keys in numbers.Select(KeyOf).Chunk(500))
        {
            var ballot = new Ballot(Ballot.CounterAt(TimeProvider.System.GetUtcNow()), Proposer);
            var batch = Array.ConvertAll(keys, key => new AcceptorCall(
                key, new AcceptorRequest.Accept(1, ballot, RowOf(key, ballot).Value, Ballot.Zero)));
            await Task.WhenAll(Stores.Select(store => store.DecideAsync(new BatchJob(batch))));
        }
    }

    public async ValueTask DisposeAsync() =>
        await Task.WhenAll(_acceptors.Select(static acceptor => acceptor.DisposeAsync().AsTask()));

    private static SqliteAcceptorOptions OptionsIn(string folder) =>
        new() { Path = Path.Combine(folder, "registers.db"), AllowAnyFileSystem = true, ShrinksByItself = false };

    private static AcceptorRow RowOf(RegisterKey key, Ballot ballot)
    {
        var (bytes, _) = RecordCodec.Encode(
            new RegisterRecord(1, Proposer.Value, 1, IsTombstone: false, new byte[ValueBytes], RecentOperations.None));
        new ValueChecksum(key).Write(bytes.Span, ballot);
        return new AcceptorRow(ballot, ballot, bytes);
    }

    private async Task WriteAsync(IEnumerable<int> numbers, Func<RegisterKey, AcceptorRow?> rowOf)
    {
        foreach (var keys in numbers.Select(KeyOf).Chunk(RowsAtOnce))
        {
            await Task.WhenAll(Stores.Select(store => store.WriteAsync(transaction =>
            {
                Array.ForEach(keys, key => transaction.Registers.Write(key, rowOf(key)));
                return true;
            })));
        }
    }
}
