using System.Runtime.CompilerServices;

namespace CasPaxos.Testing;

/// <summary>
/// Owns what a test or a fixture starts, and ends it in this order: clients, silos, servers, folders, ports. Within
/// one kind, the last one ends first. Safe for concurrent use.
/// </summary>
/// <remarks>
/// The folders and their logs stay if something could not be ended, or if an assertion or an
/// <see cref="Eventually"/> has failed in the test that created the scope. The standard error then names them. A scope
/// that an <c>async</c> helper has created does not see the failures of the helper's caller.
/// </remarks>
/// <param name="name">Begins the names of its folders. The default is the name of the caller's file.</param>
public sealed class TestScope([CallerFilePath] string name = "") : IAsyncDisposable, IDisposable
{
    /// <summary>The path of a Unix socket in a folder may have only 107 bytes.</summary>
    private const int NameLengthMax = 16;

    private readonly Lock _gate = new();
    private readonly List<(Stage Stage, Func<Task> End)> _owned = [];
    private readonly List<TemporaryFolder> _folders = [];
    private readonly List<(int First, int Count)> _ports = [];
    private readonly FailureWatch _watch = new();
    private string? _root;
    private Task? _ended;

    private enum Stage
    {
        Client,
        Silo,
        Server,
    }

    /// <summary>Ports that no scope gets, for a program that chooses its own.</summary>
    public static (int First, int Last) SparePorts => FreePorts.Spare;

    internal PortAllocator Allocator { private get => field ?? FreePorts.Allocator; init; }

    /// <summary>Returns a free port on the loopback interface. It stays reserved while its server restarts.</summary>
    /// <exception cref="InvalidOperationException">The process has no port left.</exception>
    public int NextPort() => NextPorts(1);

    /// <summary>Returns the first of so many free ports in a row. It is a multiple of their count.</summary>
    /// <exception cref="InvalidOperationException">The process has no such block left.</exception>
    public int NextPorts(int count)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_ended is not null, this);
            _ports.Add((Allocator.Take(count), count));
            return _ports[^1].First;
        }
    }

    /// <summary>Returns the full path of something in the scope's main folder. The first call creates that.</summary>
    public string PathOf(params string[] parts)
    {
        lock (_gate)
        {
            return Path.Combine([_root ??= NewFolder(), .. parts]);
        }
    }

    /// <summary>Creates a further empty folder, and returns its full path.</summary>
    public string NewFolder()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_ended is not null, this);
            var stem = Path.GetFileNameWithoutExtension(name).ToLowerInvariant();
            _folders.Add(new TemporaryFolder($"caspaxos-{stem[..Math.Min(stem.Length, NameLengthMax)]}-"));
            return _folders[^1].PathOf();
        }
    }

    /// <summary>Takes over something that calls silos or servers, and returns it.</summary>
    /// <param name="client">It is disposed at the end. A <see cref="LoggedProcess"/> is killed and awaited.</param>
    /// <param name="stop">Runs before that, such as <c>host => host.StopAsync()</c>.</param>
    /// <exception cref="ArgumentException">It is not disposable, and there is no <paramref name="stop"/>.</exception>
    public T AddClient<T>(T client, Func<T, Task>? stop = null) => Add(Stage.Client, client, stop);

    /// <summary>The same as <see cref="AddClient"/> for a silo, a node or a cluster of them.</summary>
    public T AddSilo<T>(T silo, Func<T, Task>? stop = null) => Add(Stage.Silo, silo, stop);

    /// <summary>The same as <see cref="AddClient"/> for what silos use, such as a database or a proxy.</summary>
    public T AddServer<T>(T server, Func<T, Task>? stop = null) => Add(Stage.Server, server, stop);

    /// <summary>Ends everything, also if a part fails. A second call waits for the first.</summary>
    /// <exception cref="AggregateException">These parts have failed.</exception>
    public ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            return new(_ended ??= Task.Run(EndAsync));
        }
    }

    /// <summary>The same for an owner that is disposed synchronously.</summary>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    private static Task DisposeOfAsync(object? owned)
    {
        if (owned is IAsyncDisposable disposable)
        {
            return disposable.DisposeAsync().AsTask();
        }

        (owned as IDisposable)?.Dispose();
        return Task.CompletedTask;
    }

    private T Add<T>(Stage stage, T owned, Func<T, Task>? stop)
    {
        if (stop is null && owned is not (IAsyncDisposable or IDisposable))
        {
            throw new ArgumentException($"{typeof(T).Name} is not disposable. Say how to stop it.", nameof(stop));
        }

        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_ended is not null, this);
            _owned.Add((stage, () => DisposeOfAsync(owned)));
            if (stop is not null)
            {
                _owned.Add((stage, () => stop(owned))); // The last one runs first.
            }
        }

        return owned;
    }

    private async Task EndAsync()
    {
        var failures = new List<Exception>();
        foreach (var (_, end) in Enumerable.Reverse(_owned).OrderBy(static one => one.Stage))
        {
            try
            {
                await end();
            }
            catch (Exception failure)
            {
                failures.Add(failure);
            }
        }

        var hasFailed = failures.Count > 0 || _watch.HasFailed;
        _folders.ForEach(hasFailed ? static folder => folder.Keep() : static folder => folder.Dispose());
        _ports.ForEach(block => Allocator.Return(block.First, block.Count));
        if (failures.Count > 0)
        {
            throw new AggregateException("The scope of a test could not end all that it owns.", failures);
        }
    }
}
