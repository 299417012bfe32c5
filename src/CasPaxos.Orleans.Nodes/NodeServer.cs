using CasPaxos.Grpc.Serving;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite;
using CasPaxos.Sqlite.Storage;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans;

/// <summary>Serves the store of this node to the others. Only one call at a time may start, stop or empty it.</summary>
/// <param name="options">The store.</param>
/// <param name="host">Makes the slot. A slot knows only one store, so an emptied node needs a new one.</param>
/// <param name="listen">The options of the server.</param>
/// <param name="loggers">For the server.</param>
internal sealed class NodeServer(
    SqliteAcceptorOptions options, Func<HostedSlot> host, AcceptorServerOptions listen, ILoggerFactory loggers)
    : IAsyncDisposable
{
    private AcceptorServer? _server;
    private SharedStore? _store = SharedStore.Rent(options);

    /// <summary>The slot of this node, from the start on.</summary>
    public HostedSlot Slot { get; private set; } = null!;

    /// <summary>False while the node is being emptied, and if it could not listen again afterwards.</summary>
    public bool IsRunning => _server is not null;

    public SetAsideStores SetAside { get; } = new(Path.GetFullPath(options.Path));

    /// <summary>Returns the ceiling of the store's ballots; null if the store is not open.</summary>
    public async Task<long?> FindCeilingAsync() =>
        StoreFiles.Exist(options.Path) && _store!.OpenAsync() is { IsCompletedSuccessfully: true } opened
            ? (await opened).Recent.Ceiling
            : null;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        SetAside.Finish();
        Slot = host();
        _server = new AcceptorServer(Slot, listen, loggers);
        try
        {
            await _server.StartAsync(cancellationToken);
        }
        catch
        {
            await CloseAsync();
            throw;
        }
    }

    /// <inheritdoc cref="HostedSlot.StatusAsync"/>
    public async Task<SlotStatus> StatusAsync(CancellationToken cancellationToken)
    {
        const string Closed = "The node does not serve, because it is setting the files of its former store aside.";
        try
        {
            return IsRunning ? await Slot.StatusAsync(cancellationToken) : new(Closed);
        }
        catch (ObjectDisposedException)
        {
            return new(Closed);
        }
    }

    /// <summary>Answers the requests that have arrived, and takes no more.</summary>
    public Task StopAsync(CancellationToken cancellationToken) =>
        _server?.StopAsync(cancellationToken) ?? Task.CompletedTask;

    /// <summary>Sets the files of the store aside, and then serves an empty store.</summary>
    /// <returns>The folder with the files.</returns>
    public async Task<string> EmptyAsync(StoredIdentity identity, CancellationToken cancellationToken)
    {
        await StopAsync(cancellationToken);
        await CloseAsync();
        var folder = "";
        await _store!.CloseForAsync(() => folder = SetAside.Move(identity.ClusterId, identity.Incarnation));
        await StartAsync(CancellationToken.None);
        return folder;
    }

    public async ValueTask DisposeAsync()
    {
        await CloseAsync();
        await (Interlocked.Exchange(ref _store, null)?.ReleaseAsync() ?? Task.CompletedTask);
    }

    private async Task CloseAsync()
    {
        if (Interlocked.Exchange(ref _server, null) is { } server)
        {
            await server.DisposeAsync();
            await Slot.DisposeAsync();
        }
    }
}
