using CasPaxos.Changes;
using CasPaxos.Orleans.Health;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// A register client that accesses the databases directly. The first operation opens them. Its exceptions can be sent
/// between silos.
/// </summary>
/// <param name="name">
/// The purpose of the client, such as "clustering": its name in the data of the health check.
/// </param>
/// <param name="options">The databases and the timeouts.</param>
/// <param name="services">Contains the connection strings and data sources that the options name.</param>
/// <param name="logger">Gets entries about databases that do not serve.</param>
/// <param name="wrap">Wraps the acceptor of each database; null for no wrapper.</param>
/// <param name="valueBytesMax">The largest value, in bytes; null for the default.</param>
/// <param name="limits">Changes the other limits; null for the defaults.</param>
internal sealed partial class DirectRegisterClient(
    string name,
    DirectRegisterOptions options,
    IServiceProvider services,
    ILogger logger,
    Func<IAcceptor, IAcceptor>? wrap = null,
    int? valueBytesMax = null,
    Func<RegisterClientOptions, RegisterClientOptions>? limits = null)
    : IRegisterClient, IHealthSource, IDisposable, IAsyncDisposable
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);

    private readonly HealthSources? _health = services.GetService<HealthSources>();
    private readonly LoggedErasure _erasure = new(logger);
    private readonly SemaphoreSlim _opening = new(1);
    private OpenedCluster? _cluster;
    private RegisterClient? _client;
    private IDisposable? _following;
    private volatile bool _disposed;

    public TimeProvider Time => TimeProvider.System;

    string IHealthSource.Name => name;

    async Task<RegisterHealth> IHealthSource.AskAsync(CancellationToken cancellationToken)
    {
        await OpenAsync(cancellationToken);
        var configuration = _client!.Configuration;
        return await SlotLooks.AskAsync(configuration, _cluster!.Open(configuration), cancellationToken);
    }

    /// <summary>Waits until a quorum of the databases agrees on the configuration.</summary>
    /// <exception cref="RegisterGrainUnavailableException">
    /// No quorum agreed within <see cref="DirectRegisterOptions.StartTimeout"/>.
    /// </exception>
    /// <exception cref="ArgumentException">A connection string, a name or a key cannot be used.</exception>
    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        _health?.Add(this);
        await OpenWithinAsync(options.StartTimeout, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        // Opening the databases is not part of the operation's timeout.
        var client = await OpenForCallAsync(timeout ?? options.Timeout, cancellationToken);
        return await client.ExecuteAsync(key, operation, timeout, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default)
    {
        var client = await OpenForCallAsync(options.Timeout, cancellationToken);
        return await client.ReadPossiblyStaleAsync(key, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default)
    {
        var client = await OpenForCallAsync(options.Timeout, cancellationToken);
        return await GrainOutcomes.ListAsync(client, query, hint: "", cancellationToken);
    }

    public Exception ToException(RegisterKey key, Outcome outcome) => GrainOutcomes.ToException(key, outcome);

    /// <summary>
    /// Erases the registers of a prefix that were deleted long ago. Registers that cannot be erased now remain for the
    /// next call. Does not throw.
    /// </summary>
    public Task EraseDeletedAsync(
        string prefix, TimeSpan tombstoneAge, CancellationToken cancellationToken = default) =>
        _erasure.RunAsync(
            async () =>
            {
                var client = await OpenAsync(cancellationToken);
                return await client.EraseDeletedAsync(prefix, tombstoneAge, cancellationToken);
            },
            cancellationToken);

    /// <summary>
    /// Closes the connections that no other provider of this process shares. Further calls have no effect.
    /// </summary>
    public void Dispose()
    {
        _disposed = true;
        _health?.Remove(this);
        _following?.Dispose();
        _cluster?.Dispose(); // If OpenAsync is running, it closes the cluster itself.
    }

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// Opens the databases for an operation. Its exceptions may be sent to a client, so the details go only to the log.
    /// </summary>
    private async ValueTask<RegisterClient> OpenForCallAsync(TimeSpan patience, CancellationToken cancellationToken)
    {
        try
        {
            return await OpenWithinAsync(patience, cancellationToken);
        }
        catch (RegisterGrainUnavailableException failure)
        {
            LogNotOpen(failure.Message);
            throw new RegisterGrainUnavailableException(
                $"The registers' databases cannot be used. {PublicProblems.NoQuorum}");
        }
    }

    /// <summary>Opens the databases. Retries until a quorum of them answers, or the time is over.</summary>
    /// <exception cref="RegisterGrainUnavailableException">No quorum answered. No operation was sent.</exception>
    private async ValueTask<RegisterClient> OpenWithinAsync(TimeSpan patience, CancellationToken cancellationToken)
    {
        var began = Time.GetTimestamp();
        while (true)
        {
            try
            {
                return await OpenAsync(cancellationToken);
            }
            catch (RegisterGrainUnavailableException failure)
                when (Time.GetElapsedTime(began) + RetryAfter < patience)
            {
                LogNotOpen(failure.Message);
                await Task.Delay(RetryAfter, cancellationToken);
            }
        }
    }

    private async ValueTask<RegisterClient> OpenAsync(CancellationToken cancellationToken)
    {
        if (Volatile.Read(ref _client) is { } open)
        {
            return open;
        }

        await _opening.WaitAsync(cancellationToken);
        try
        {
            if (_client is null)
            {
                var cluster = await options.OpenAsync(services, cancellationToken);
                _cluster = cluster;
                if (_disposed)
                {
                    _cluster.Dispose();
                    throw new ObjectDisposedException(nameof(DirectRegisterClient));
                }

                foreach (var warning in _cluster.Warnings)
                {
                    LogWarning(warning);
                }

                var defaults = new RegisterClientOptions { Timeout = options.Timeout };
                var client = new RegisterClient(
                    cluster.Configuration,
                    shards: 1,
                    (configuration, _) => [.. cluster.Open(configuration).Select((opened, slot) => opened is null
                        ? null
                        : new RedactingAcceptor(
                            slot, wrap?.Invoke(opened.Acceptor) ?? opened.Acceptor, logger, Time))],
                    static _ => 0,
                    valueBytesMax is { } bytes ? new ChangeCatalog(bytes) : null,
                    limits?.Invoke(defaults) ?? defaults);
                logger.LogAlarmsOf(client);
                Volatile.Write(ref _client, client);
                Interlocked.Exchange(ref _following, client.Configurations.Follow());
                if (_disposed)
                {
                    _following.Dispose();
                }
            }

            return _client;
        }
        catch (ClusterException failure)
        {
            throw new RegisterGrainUnavailableException($"The registers' databases cannot be used: {failure.Message}");
        }
        finally
        {
            _opening.Release();
        }
    }

    [LoggerMessage(3001, LogLevel.Warning, "The databases cannot be opened yet: {Reason}")]
    private partial void LogNotOpen(string reason);

    [LoggerMessage(3002, LogLevel.Warning, "{Warning}")]
    private partial void LogWarning(string warning);
}
