using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite;

namespace CasPaxos.Bench;

/// <summary>A cluster of embedded stores in this process, in a folder that is deleted at the end.</summary>
internal sealed class EmbeddedStores : IAsyncDisposable
{
    private readonly SqliteAcceptorOptions[] _options;

    private EmbeddedStores(string folder, SqliteAcceptorOptions[] options, Configuration configuration)
    {
        (Folder, _options, Configuration) = (folder, options, configuration);
        Acceptors = Open();
    }

    /// <summary>The folder with the files of the stores.</summary>
    public string Folder { get; }

    public Configuration Configuration { get; }

    public SqliteAcceptor[] Acceptors { get; private set; }

    /// <summary>The size of the first store's file. Its log takes 64 MiB besides.</summary>
    public long FileBytes => new FileInfo(_options[0].Path).Length;

    /// <param name="parent">Where to make the folder.</param>
    /// <param name="slots">The number of stores.</param>
    public static async Task<EmbeddedStores> CreateAsync(string parent, int slots = 1)
    {
        var folder = Path.Combine(parent, $"caspaxos-bench-{Guid.NewGuid():n}");
        SqliteAcceptorOptions[] options =
        [
            .. Enumerable.Range(0, slots).Select(slot => new SqliteAcceptorOptions
            {
                Path = Path.Combine(folder, $"registers-{slot}.db"), AllowAnyFileSystem = true,
            }),
        ];
        var (configuration, _) = await ClusterSlots.InitializeAsync(
            [.. options.Select((store, slot) => new SqliteSlotStore(store, slot))],
            new ClusterInit(null, null, Resume: false, AllowSharedServer: true),
            default);
        return new EmbeddedStores(folder, options, configuration);
    }

    /// <summary>Closes the stores and opens them again.</summary>
    public async Task ReopenAsync()
    {
        await CloseAsync();
        Acceptors = Open();
    }

    /// <summary>Sends one batch to the first store, and fails unless it promises, accepts or reports.</summary>
    public async Task AskAsync(IReadOnlyList<AcceptorCall> batch)
    {
        var replies = await Acceptors[0].AskAsync(batch, default);
        var refusal = replies.FirstOrDefault(
            static reply => reply is not (AcceptorReply.Promised or AcceptorReply.Accepted or AcceptorReply.Report));
        if (refusal is not null)
        {
            throw new InvalidOperationException($"The store answered {refusal}.");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await CloseAsync();
        Directory.Delete(Folder, recursive: true);
    }

    private Task CloseAsync() => Task.WhenAll(Acceptors.Select(acceptor => acceptor.DisposeAsync().AsTask()));

    private SqliteAcceptor[] Open()
    {
        var servers = new SlotServers(sharingAllowed: true);
        return [.. _options.Select((store, slot) => new SqliteAcceptor(store, Configuration, slot, servers))];
    }
}
